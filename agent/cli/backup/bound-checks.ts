/** Finds the checks that nobody runs after a restore on a new host. */
import { matchesPatterns } from '../../../proto/parse/glob.ts';
import { serverNamesOf } from '../../../server/raft/consensus/restore-cluster.ts';
import { agentNodes } from '../../../server/state/fsm/applied/definitions.ts';
import { parsedOrNull } from '../../../server/state/fsm/parsed-rows.ts';
import type { State } from '../../../server/state/fsm/state.ts';

/**
 * Lists the targets and fleet checks whose `select.node` fits a server of the backup, but neither another host
 * nor `newServer`. An example is a target on `localhost`.
 */
export function boundToOldServers(state: Readonly<State>, newServer: string): string[] {
  const lost = serverNamesOf(state);
  const remaining = agentNodes(state).flatMap(({ name }) => (lost.includes(name) ? [] : name));
  return (['targets', 'fleet_checks'] as const).flatMap((kind) =>
    [...state.applied[kind].values()].flatMap((row) => {
      const patterns = parsedOrNull(kind, row)?.select.node ?? [];
      const selects = (name: string) => matchesPatterns(patterns, [name]);
      const isBound = lost.some(selects) && !selects(newServer) && !remaining.some(selects);
      const label = `${kind === 'targets' ? 'target' : 'fleet check'} ${row.name}`;
      return isBound ? `${label} (${patterns.join(', ')})` : [];
    }),
  );
}
