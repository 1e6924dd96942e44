/**
 * The command `definitions.store`. Besides storing and removing definitions, it keeps what `--prune` removes,
 * and gives that back to the definitions that the leader has recognized.
 */

import * as z from 'zod';
import { nodeMaintenance } from '../../../../proto/schema/constants.ts';
import type { Silence } from '../../../../proto/schema/rpc/silences.ts';
import { maintenanceEndWallMs } from '../catalog/maintenance-limits.ts';
import type { Change } from '../change.ts';
import type { EnrollmentState } from '../enrollment/state.ts';
import type { ApplyResult } from '../outcome.ts';
import { namesFleetCheck, orphansOfNode } from '../silences/removed.ts';
import { putSilenceBack, type SilencesState } from '../silences/table.ts';
import { commandList, count } from '../table.ts';
import {
  applyDefinitions,
  applyMaintenance,
  type MaintenanceState,
  type Named,
  storeBody,
} from './commands.ts';
import { type JobChange, prunedJobOf, putJobBack } from './pruned-job.ts';
import {
  destinationsIn,
  keepWithinLimits,
  type PrunedRow,
  type PrunedState,
  prunedKeptMs,
  prunedKey,
  prunedName,
  unfinishedOf,
} from './pruned-table.ts';
import { type ChoicesState, choiceRows } from './receiver-choices.ts';

type StoreChange = Change<
  MaintenanceState & EnrollmentState & SilencesState & PrunedState & ChoicesState & JobChange['state']
>;
type Leaving = Omit<PrunedRow, 'silences' | 'untilClusterMs'>;

export const storeCommandBody = storeBody.extend({
  /** Set if what this command removes is kept. Without it, the removal is final. */
  prune: z.object({ prunedBy: z.string().max(64).exactOptional() }).exactOptional(),
  /** The definitions in `put` that get back what was pruned with them. A cron job has its `graceMs`. */
  returned: commandList(prunedName.extend({ graceMs: count.exactOptional() })).exactOptional(),
  /** The pruned definitions that `rollcall remove` erases. */
  erase: commandList(prunedName).exactOptional(),
  /** The new value of `receiverChoices`. */
  choices: choiceRows.exactOptional(),
});
export type StoreCommand = z.infer<typeof storeCommandBody>;

/** Returns the field of the command for `--prune`. `editor` is null for an operator. */
export function pruneField(editor: string | null): Pick<StoreCommand, 'prune'> {
  return { prune: editor === null ? {} : { prunedBy: editor } };
}

export function applyStore(change: StoreChange, body: StoreCommand): ApplyResult<{ event: number }> {
  const result = storeAndPrune(change, body);
  if (body.choices && !('error' in result)) change.state.receiverChoices = body.choices;
  return result;
}

function storeAndPrune(change: StoreChange, body: StoreCommand): ApplyResult<{ event: number }> {
  const { state } = change;
  const { prune, returned = [], erase = [] } = body;
  if (prune === undefined && returned.length + erase.length === 0) return applyDefinitions(change, body);
  const leaving = prune
    ? [...body.remove.flatMap((each) => rowOf(change, each)), ...lostFrom(change, body)]
    : [];
  const returning = returned.flatMap(({ graceMs = 0, ...named }) => {
    const row = state.pruned.get(prunedKey(named));
    return row ? { row, graceMs } : [];
  });
  const silencesBefore = [...state.silences.values()];
  const result = applyDefinitions(change, body);
  if ('error' in result) return result;
  // The table of silences ends those of a removed node when it gets the event.
  change.informTables();
  // A host's own silences are left out, because its right to them may be revoked before they would return.
  const ended = silencesBefore.filter(({ id, host }) => host === undefined && !state.silences.has(id));
  const untilClusterMs = state.clusterMs + prunedKeptMs;
  for (const row of leaving)
    state.pruned.set(prunedKey(row), { ...row, ...prune, silences: silencesOf(row, ended), untilClusterMs });
  for (const each of erase) state.pruned.delete(prunedKey(each));
  for (const { row, graceMs } of returning) giveBack(change, row, graceMs);
  keepWithinLimits(state);
  change.markChanged('pruned');
  return result;
}

/** Returns what must be kept of a stored definition, or nothing if it is not stored. */
function rowOf(change: StoreChange, { kind, name }: Named): Leaving[] {
  const { state, catalog } = change;
  const stored = state.applied[kind].get(name);
  if (stored === undefined) return [];
  const { source, isRestricted, creator, predatesSecrecy } = stored;
  const marks = { ...(isRestricted && { isRestricted }), ...(creator && { creator }) };
  const row = { kind, name, source, ...marks, ...(predatesSecrecy && { predatesSecrecy }) };
  if (kind === 'fleet_checks') return [row];
  const run = state.cronRuns.get(name);
  const reason = catalog.check(name, nodeMaintenance)?.notes;
  const endWallMs = maintenanceEndWallMs(state.maintenanceLimits.get(name), nodeMaintenance);
  return [
    {
      ...row,
      ...(run && { job: prunedJobOf(change, run) }),
      ...(reason !== undefined && { maintenance: { reason, endWallMs } }),
    },
  ];
}

/** Returns the receivers and the heartbeat that the command removes. */
function lostFrom({ state }: StoreChange, { notify }: StoreCommand): Leaving[] {
  if (notify === undefined) return [];
  const staying = new Set(destinationsIn(notify).map(prunedKey));
  return destinationsIn(state.appliedNotify).filter((each) => !staying.has(prunedKey(each)));
}

function silencesOf({ kind, name }: Leaving, ended: readonly Silence[]): Silence[] {
  if (kind === 'receivers' || kind === 'notify') return [];
  return ended.filter(({ match }) =>
    kind === 'fleet_checks' ? namesFleetCheck(match, name) : orphansOfNode(name)(match),
  );
}

function giveBack(change: StoreChange, row: PrunedRow, graceMs: number): void {
  const { state, wallMs } = change;
  const { kind, name, job, predatesSecrecy } = row;
  // An unchanged definition runs again on the remote hosts that had it.
  if (predatesSecrecy && (kind === 'fleet_checks' || kind === 'targets')) {
    const stored = state.applied[kind].get(name);
    if (stored?.source === row.source) state.applied[kind].set(name, { ...stored, predatesSecrecy });
  }
  const { silences, maintenance } = unfinishedOf(row, wallMs);
  for (const each of silences) putSilenceBack(change, each);
  if (maintenance !== undefined) {
    const { reason, endWallMs } = maintenance;
    const durationMs = endWallMs === null ? undefined : endWallMs - wallMs;
    applyMaintenance(change, { node: name, enable: true, reason, durationMs });
  }
  if (job !== undefined) putJobBack(change, job, graceMs);
}
