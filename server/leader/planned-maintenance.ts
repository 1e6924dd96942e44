/**
 * Keeps sites and nodes in maintenance while a silence with `isMaintenance` is active, as in the closing hours of
 * a shop. The state machine cannot do that by itself, because the time zone data may differ between servers.
 */

import { matchesGlob } from '../../proto/parse/glob.ts';
import { isSite } from '../../proto/schema/catalog.ts';
import { nodeMaintenance } from '../../proto/schema/constants.ts';
import type { Silence } from '../../proto/schema/rpc/silences.ts';
import { isClosed, maintenanceEndWallMs } from '../state/fsm/catalog/maintenance-limits.ts';
import type { CommandBody } from '../state/fsm/command.ts';
import { plannedLimit, runningPlan } from '../state/fsm/silences/maintenance.ts';
import { activeUntil } from '../state/fsm/silences/match.ts';
import { maintainedPattern } from '../state/fsm/silences/table.ts';
import type { State } from '../state/fsm/state.ts';

/** Maximum number of nodes whose maintenance one command changes. The others follow a second later. */
const nodesPerCommandMax = 500;

const notPlanned = { untilWallMs: 0, reason: '', by: '' };

/** Returns the sites and nodes that a planned maintenance names, including the hosts that are expected back. */
export function maintainedNodes({ catalog, absentNodes }: Readonly<State>, silence: Silence): string[] {
  const pattern = maintainedPattern(silence);
  const isForSites = silence.match.node === '';
  // Each shop may have its own hours, so only a wildcard is compared with all names.
  const names = /[*?]/.test(pattern)
    ? (isForSites
        ? catalog.lookups.nodeSite.counts().map(([site]) => site)
        : [...catalog.names(), ...absentNodes.keys()]
      ).filter((name) => matchesGlob(pattern, name))
    : [pattern, ...catalog.lookups.nodeName.nodes(pattern.toLowerCase()).keys()];
  return [...new Set(names)].filter((name) =>
    isForSites ? isSite(catalog.node(name)) : catalog.node(name) !== undefined || absentNodes.has(name),
  );
}

/** Returns the commands that begin, move or end planned maintenance at `nowWallMs`. */
export function plannedMaintenanceCommands(state: Readonly<State>, nowWallMs: number): CommandBody[] {
  const { catalog, silences, maintenanceLimits } = state;
  const planned = new Map<string, typeof notPlanned>();
  for (const node of maintenanceLimits.keys())
    if ((isClosed(state, node) && isSite(catalog.node(node))) || runningPlan(state, node))
      planned.set(node, notPlanned);
  for (const silence of silences.values()) {
    const untilWallMs = silence.isMaintenance ? activeUntil(silence, nowWallMs) : null;
    if (untilWallMs === null) continue;
    for (const node of maintainedNodes(state, silence))
      if (untilWallMs > (planned.get(node)?.untilWallMs ?? 0))
        planned.set(node, { untilWallMs, reason: silence.reason, by: silence.by });
  }
  const commands: CommandBody[] = [];
  const nodes: Array<typeof notPlanned & { node: string }> = [];
  for (const [node, { untilWallMs, reason, by }] of planned) {
    const endOf = (key: string) => maintenanceEndWallMs(maintenanceLimits.get(node), key);
    if (runningPlan(state, node) || !isSite(catalog.node(node))) {
      if (Math.abs(untilWallMs - (endOf(plannedLimit) ?? 0)) >= 1)
        nodes.push({ node, reason, by, untilWallMs });
      continue;
    }
    const endWallMs =
      catalog.check(node, nodeMaintenance) === undefined ? 0 : (endOf(nodeMaintenance) ?? Infinity);
    // Maintenance that an operator has started is only ever extended.
    const isDue = isClosed(state, node) ? Math.abs(untilWallMs - endWallMs) >= 1 : untilWallMs > endWallMs;
    if (isDue) commands.push({ kind: 'site.closed', site: node, reason, untilWallMs });
  }
  if (nodes.length > 0)
    commands.push({ kind: 'maintenance.setPlanned', nodes: nodes.slice(0, nodesPerCommandMax) });
  return commands;
}
