/** Reads the maintenance of one node. */

import { canReadService } from '../../../../proto/acl/event-access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ResultOf } from '../../../../proto/rpc/rpc.ts';
import { isMaintenanceId } from '../../../../proto/schema/built-in-checks.ts';
import { nodeMaintenance } from '../../../../proto/schema/constants.ts';
import { maintenanceRpc } from '../../../../proto/schema/rpc/maintenance.ts';
import { maintainedNodes } from '../../../leader/planned-maintenance.ts';
import {
  maintenanceEndWallMs,
  maintenanceOfAbsent,
  timeLeftMs,
} from '../../../state/fsm/catalog/maintenance-limits.ts';
import { plannedLimit, runningPlan, siteMaintenanceReason } from '../../../state/fsm/silences/maintenance.ts';
import { activeUntil } from '../../../state/fsm/silences/match.ts';
import { siteOf } from '../../../state/fsm/site-members.ts';
import type { State } from '../../../state/fsm/state.ts';
import { defineMethods, idempotentWrite, leaderRead, type MethodRequest } from '../method.ts';
import { affectedEntries, announcementsOf } from './announcements.ts';
import { beginTurn, endTurn, listTurns } from './turns.ts';

const ofOwnNode = ({ node }: { node: string }, { caller }: MethodRequest) =>
  caller.access().require('node:write', node);

export const maintenanceMethods = defineMethods(maintenanceRpc, {
  'maintenance.beginTurn': {
    access: ofOwnNode,
    ...idempotentWrite,
    readBarrier: 'default',
    handle: beginTurn,
  },
  'maintenance.endTurn': { access: ofOwnNode, ...idempotentWrite, readBarrier: 'default', handle: endTurn },
  'maintenance.turns': { access: 'filtered', ...leaderRead, handle: listTurns },
  'maintenance.affected': {
    access: ({ node }, { caller }) => caller.access().require('node:read', node),
    ...leaderRead,
    handle: ({ node, entries }, { caller, consensus }) => ({
      names: affectedEntries(consensus.fsm.state, [node], entries, caller.access()),
    }),
  },
  'maintenance.announced': {
    access: 'filtered',
    ...leaderRead,
    handle: (params, { caller, consensus, context }) =>
      announcementsOf(consensus.fsm.state, params, caller.access(), context.clock.wallMs()),
  },
  'maintenance.list': {
    access: 'filtered',
    ...leaderRead,
    handle: ({ node }, { caller, consensus, context }) => {
      const { catalog, absentNodes, maintenanceLimits } = consensus.fsm.state;
      const access = caller.access();
      access.require('node:read', node);
      const absent = absentNodes.get(node);
      if (absent === undefined && catalog.node(node) === undefined)
        throw new ExpectedError('NOT_FOUND', `No node ${node}`);
      const checks =
        absent === undefined
          ? catalog.checksOf(node).filter(({ id }) => isMaintenanceId(id))
          : Object.keys(absent.maintenance).map((id) => maintenanceOfAbsent(absent, id));
      const rows: Array<ResultOf<'maintenance.list'>['rows'][number]> = checks
        .filter(({ serviceId, serviceName }) => canReadService(access, serviceId, serviceName))
        .map(({ id, serviceId, notes }) => ({
          service: serviceId,
          reason: notes,
          untilWallMs: maintenanceEndWallMs(maintenanceLimits.get(node), id),
        }));
      const plan = runningPlan(consensus.fsm.state, node);
      if (plan !== undefined) {
        const untilWallMs = maintenanceEndWallMs(maintenanceLimits.get(node), plannedLimit);
        rows.push({
          service: '',
          reason: `${plan.reason} (${planText(consensus.fsm.state, node, context.clock.wallMs())})`,
          untilWallMs,
          isPlanned: true,
        });
      }
      const site = siteOf(consensus.fsm.state, node);
      const reason = site === node ? undefined : siteMaintenanceReason(consensus.fsm.state, site);
      if (reason !== undefined) {
        const untilWallMs = maintenanceEndWallMs(maintenanceLimits.get(site), nodeMaintenance);
        rows.push({ service: '', reason: `site ${site} is in maintenance`, untilWallMs, isPlanned: true });
      }
      return { rows };
    },
  },
  'maintenance.timeLeft': {
    access: ofOwnNode,
    ...leaderRead,
    handle: ({ node }, { context, consensus }) => {
      const { state } = consensus.fsm;
      // The time of the last command is used until a new leader has written one, because only that command
      // records a stop of all servers.
      const wallMs = consensus.raftNode.wallClock.isAfterBoot ? state.events.wallMs : context.clock.wallMs();
      const limits = [...(state.maintenanceLimits.get(node)?.values() ?? [])];
      return {
        limits: limits.map((limit) => ({
          check: limit.check,
          id: limit.id,
          leftMs: timeLeftMs(state, limit, wallMs),
        })),
      };
    },
  },
});

/** Says how to end the planned maintenance that a node is in. Several plans may overlap. */
function planText(state: Readonly<State>, node: string, wallMs: number): string {
  const plans = [...state.silences.values()].filter(
    (each) =>
      each.isMaintenance && activeUntil(each, wallMs) !== null && maintainedNodes(state, each).includes(node),
  );
  if (plans.length === 0) return 'planned';
  const commands = plans
    .slice(0, 3)
    .map(({ id }) => `rollcall silence remove ${id}`)
    .join('; ');
  return `planned; to end it${plans.some(({ recurring }) => recurring) ? ' and all its repetitions' : ''}, run \`${commands}\` on a server`;
}
