/**
 * Warns of what has been failing for a day in maintenance without an end. The maintenance stays, because its
 * end would put a half-repaired host into DNS.
 */

import { nodeMaintenance, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import { generalReceivers } from '../../../proto/schema/notify/audience.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { forRoutes } from '../../notify/decide/routing/named-receivers.ts';
import { recipientsOf } from '../../notify/decide/routing/routing.ts';
import type { WarningDraft } from '../../state/fsm/cluster/server-warnings.ts';
import { listedProblem } from '../../state/fsm/problems/list.ts';
import type { ProblemRow } from '../../state/fsm/problems/state.ts';
import { activeUntil } from '../../state/fsm/silences/match.ts';
import { namedOf, silenceOf } from '../../state/fsm/silences/planned-suppression.ts';
import { siteOf } from '../../state/fsm/site-members.ts';
import type { LeaderContext } from '../context.ts';
import { draftOf } from './find-warnings.ts';

export const forgottenAfterMs = 24 * 3_600_000;

export function forgottenProblems({ state, clock, clusterMs, notify }: LeaderContext): Problem[] {
  const { catalog, absentNodes, maintenanceLimits, problemIndex } = state();
  const now = { wallMs: clock.wallMs(), clusterMs: clusterMs() };
  const isEndless = (node: string, id: string) =>
    (catalog.check(node, id) ?? absentNodes.get(node)?.maintenance[id]) !== undefined &&
    maintenanceLimits.get(node)?.get(id)?.isOver !== false;
  const isForgotten = ({ subject: { node, service }, criticalSinceWallMs, status }: ProblemRow) =>
    status !== 'warning' &&
    now.wallMs - (criticalSinceWallMs ?? now.wallMs) >= forgottenAfterMs &&
    (isEndless(node, nodeMaintenance) ||
      isEndless(node, serviceMaintenancePrefix + service) ||
      isEndless(siteOf(state(), node), nodeMaintenance));
  // A silence, and a route to nobody, are choices of their own.
  const isWanted = (problem: Problem) =>
    silenceOf(state(), namedOf(problem), (silence) => activeUntil(silence, now.wallMs)) === null &&
    recipientsOf(notify.config()?.routes ?? [], forRoutes(state(), problem), 'critical').length > 0;
  return [...problemIndex.open]
    .filter(isForgotten)
    .map((row) => listedProblem(state(), row, now))
    .filter(isWanted);
}

export function findMaintenanceWarning(leader: LeaderContext): WarningDraft[] {
  if (forgottenProblems(leader).length === 0) return [];
  const { isOpen: _, ...draft } = draftOf(leader, 'maintenance', '', leader.id);
  const output =
    'Something has been failing for more than a day in maintenance without an end. Repair or remove it, or give the maintenance an end with `rollcall maint --enable --for`.';
  const config = leader.notify.config()!;
  const general = config.receivers.filter(({ name }) => generalReceivers(config).has(name));
  const told = [general.filter(({ type }) => type !== 'pagerduty'), general].find((list) => list.length > 0);
  return [{ ...draft, output, receivers: (told ?? config.receivers).map(({ name }) => name) }];
}
