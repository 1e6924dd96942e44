/**
 * The time limits of maintenance mode (`rollcall maint --for`). An agent ends its maintenance itself, but the
 * servers measure the time too, because the host may never return, or may boot with a wrong clock. A limit is
 * kept after its end, so that an agent that returns late cannot start the same maintenance again.
 */
import * as z from 'zod';
import { boundedName, shortenedText } from '../../../../proto/schema/bounded.ts';
import { isMaintenanceId } from '../../../../proto/schema/built-in-checks.ts';
import type { OwnCheck } from '../../../../proto/schema/catalog.ts';
import { clockSetMs, nodeMaintenance, serviceMaintenancePrefix } from '../../../../proto/schema/constants.ts';
import { turnGroup } from '../../../../proto/schema/rpc/maintenance.ts';
import { type ByNode, deleteIn, setIn } from '../../catalog/by-node.ts';
import type { Change } from '../change.ts';
import type { ClockState } from '../cluster/clock.ts';
import type { ApplyResult } from '../outcome.ts';
import type { AbsentNode, ProblemsState } from '../problems/state.ts';
import { plannedLimit, runningPlan, turnLimit } from '../silences/maintenance.ts';
import { commandList, defineTable, type RestoreContext } from '../table.ts';
import { unconfirmedStop } from '../unconfirmed-stop.ts';
import { emitCheckEvent, removeCheck } from './checks.ts';

const timeLimit = z.object({
  node: z.string(),
  /** The id of the maintenance check, `plannedLimit` or `turnLimit`. */
  check: z.string(),
  /** The `ID` that the agent has given to the limit. Without an agent it is 0, or 1 for closing hours. */
  id: z.number(),
  startWallMs: z.number(),
  durationMs: z.number(),
  isOver: z.boolean(),
  /** Set for planned maintenance, which has no check that could hold the reason. */
  reason: z.string().optional(),
  /** Set for a turn: the groups whose other hosts must wait. */
  groups: z.array(turnGroup).optional(),
});
type TimeLimit = Readonly<z.infer<typeof timeLimit>>;

export interface MaintenanceLimitsState {
  /** By node, and by the id of the maintenance check. */
  maintenanceLimits: ByNode<TimeLimit>;
}
type TableChange = Change<MaintenanceLimitsState & ClockState & Pick<ProblemsState, 'absentNodes'>>;

/** Maximum number of limits that one command ends. */
const endedPerCommandMax = 500;
/**
 * A node may have this many limits in addition to two for each of its services and checks. Then the unused
 * limits are deleted.
 */
const spareLimits = 64;

const plannedNode = z.object({
  node: boundedName,
  reason: shortenedText,
  by: shortenedText,
  untilWallMs: z.number(),
});
const plannedNodesBody = z.object({ nodes: commandList(plannedNode) });

export const maintenanceLimitsTable = defineTable({
  name: 'maintenanceLimits',
  empty: (): MaintenanceLimitsState => ({ maintenanceLimits: new Map() }),
  records: { maintenanceLimit: { schema: timeLimit, save: allLimits, load: store } },
  /** As in the catalog, a node that the cluster knows keeps its present maintenance. */
  restore({ state }: TableChange, saved: MaintenanceLimitsState, { catalogBefore }: RestoreContext) {
    for (const [node, limits] of saved.maintenanceLimits)
      if (catalogBefore.node(node) === undefined && !state.maintenanceLimits.has(node))
        state.maintenanceLimits.set(node, limits);
    for (const node of state.maintenanceLimits.keys()) forgetIfGone(state, node);
  },
  onClockStep(state, { stepOf }) {
    for (const limit of allLimits(state))
      store(state, { ...limit, startWallMs: limit.startWallMs + stepOf(limit.startWallMs) });
  },
  onEvent: ({ state }, { Kind, Node }) =>
    (Kind === 'node.reaped' || Kind === 'node.retired') && forgetIfGone(state, Node),
  commands: {
    'maintenance.expire': { schema: z.object({}), apply: applyExpire },
    'maintenance.setPlanned': { schema: plannedNodesBody, apply: applyPlannedNodes },
  },
});

function allLimits({ maintenanceLimits }: MaintenanceLimitsState): TimeLimit[] {
  return [...maintenanceLimits.values()].flatMap((limits) => [...limits.values()]);
}

function store({ maintenanceLimits }: MaintenanceLimitsState, limit: TimeLimit): void {
  setIn(maintenanceLimits, limit.node, limit.check, limit);
}

function forgetIfGone(
  { catalog, absentNodes, maintenanceLimits }: TableChange['state'],
  node: string,
): boolean {
  return catalog.node(node) === undefined && !absentNodes.has(node) && maintenanceLimits.delete(node);
}

/** Gives a maintenance check a time limit that begins at `startWallMs`, or with null removes its limit. */
export function setTimeLimit(
  change: Change<MaintenanceLimitsState>,
  node: string,
  check: string,
  limit: Pick<TimeLimit, 'id' | 'durationMs'> | null,
  startWallMs = change.wallMs,
): void {
  const { state, catalog } = change;
  const known = state.maintenanceLimits.get(node);
  if (known !== undefined && known.size >= spareLimits + 2 * catalog.sizeOf(node).rows) {
    for (const id of known.keys())
      if (id !== plannedLimit && id !== turnLimit && catalog.check(node, id) === undefined) known.delete(id);
  }
  if (limit === null) deleteIn(state.maintenanceLimits, node, check);
  else store(state, { node, check, ...limit, startWallMs, isOver: false });
  change.markChanged('maintenanceLimits');
}

/**
 * Call this for each check that an agent sends, to store the time limit of a maintenance check. Returns false
 * if that time is over, and the check must not be written. `behindMs` is by how much the clock of the agent
 * was behind, if that is known.
 */
export function admitTimeLimit(
  change: Change<MaintenanceLimitsState>,
  node: string,
  check: OwnCheck,
  behindMs = 0,
): boolean {
  if (!isMaintenanceId(check.id)) return true;
  const stated = check.definition.TimeLimit;
  const known = change.state.maintenanceLimits.get(node)?.get(check.id);
  if (stated?.ID === known?.id) return known?.isOver !== true;
  const limit = stated && {
    id: stated.ID,
    durationMs: Math.max(0, Math.min(stated.DurationMs, stated.UntilMs + behindMs - change.wallMs)),
  };
  setTimeLimit(change, node, check.id, limit ?? null);
  return true;
}

/**
 * Returns the milliseconds that are left at `wallMs`. As for a silence, an unconfirmed stop of all servers
 * ends no maintenance.
 */
export function timeLeftMs(
  state: ClockState,
  { startWallMs, durationMs, isOver }: TimeLimit,
  wallMs: number,
): number {
  if (isOver) return 0;
  const endWallMs = startWallMs + durationMs;
  const stop = unconfirmedStop(state, wallMs);
  const heldWallMs =
    stop !== null && startWallMs <= stop.fromWallMs
      ? stop.untilWallMs + Math.min(endWallMs - stop.fromWallMs, clockSetMs)
      : 0;
  return Math.max(0, endWallMs - wallMs, heldWallMs - wallMs);
}

/** Returns the limits that the command `maintenance.expire` has to end at `wallMs`. */
export function dueLimits(state: MaintenanceLimitsState & ClockState, wallMs: number): TimeLimit[] {
  return allLimits(state).filter(
    (limit) => !limit.isOver && limit.check !== plannedLimit && timeLeftMs(state, limit, wallMs) === 0,
  );
}

/**
 * Returns when the maintenance with this check id ends, in Unix milliseconds, or null if it has no time
 * limit.
 */
export function maintenanceEndWallMs(
  limits: ReadonlyMap<string, TimeLimit> | undefined,
  check: string,
): number | null {
  const limit = limits?.get(check);
  return limit === undefined || limit.isOver ? null : limit.startWallMs + limit.durationMs;
}

/** The id of the time limit of maintenance that closing hours have started. */
export const closingLimitId = 1;

/** Whether a site is in maintenance because of its closing hours. */
export function isClosed({ maintenanceLimits }: MaintenanceLimitsState, site: string): boolean {
  const limit = maintenanceLimits.get(site)?.get(nodeMaintenance);
  return limit?.id === closingLimitId && !limit.isOver;
}

function applyExpire(change: TableChange, _body: object): ApplyResult {
  const { state } = change;
  const meta = { Cause: 'maintenance' } as const;
  // End the oldest limits first, so that a host that keeps adding limits cannot delay those of other hosts.
  const due = dueLimits(state, change.wallMs).sort((a, b) => a.startWallMs - b.startWallMs);
  for (const limit of due.slice(0, endedPerCommandMax)) {
    const { node, check: id } = limit;
    store(state, { ...limit, isOver: true });
    // The catalog keeps the checks of a failed host and of a server, but not those of a client host that was
    // shut down.
    const wasInCatalog = removeCheck(change, node, id, meta);
    const absent = state.absentNodes.get(node);
    if (absent?.maintenance[id] === undefined) continue;
    const { [id]: _, ...maintenance } = absent.maintenance;
    state.absentNodes.set(node, { ...absent, maintenance });
    change.markChanged('problems');
    const { serviceTags = [] } = state.keptMaintenance.get(node)?.get(id) ?? {};
    const check = { ...maintenanceOfAbsent(absent, id), node, output: '', serviceTags, definition: {} };
    if (!wasInCatalog) emitCheckEvent(change, check, 'removed', 'critical', '', meta);
  }
  return {};
}

/**
 * Begins or moves the planned maintenance of nodes, or with a time in the past ends it. The catalog stays as it
 * is, and so do DNS and the answers of Consul's API.
 */
function applyPlannedNodes(change: TableChange, { nodes }: z.infer<typeof plannedNodesBody>): ApplyResult {
  const { state, wallMs } = change;
  for (const { node, reason, by, untilWallMs } of nodes) {
    const row = state.catalog.node(node);
    const running = runningPlan(state, node);
    const isOver = untilWallMs <= wallMs;
    if (running === undefined && (isOver || (row === undefined && !state.absentNodes.has(node)))) continue;
    // The start and the end are kept, because they excuse the runs of a cron job.
    const startWallMs = running?.startWallMs ?? wallMs;
    const durationMs = Math.max(untilWallMs, wallMs) - startWallMs;
    store(state, { node, check: plannedLimit, id: 0, startWallMs, durationMs, isOver, reason });
    const common = { Node: node, Life: row?.life ?? 0, Cause: 'maintenance' } as const;
    if (isOver) change.emit({ Kind: 'maintenance.ended', From: 'maintenance', ...common });
    else if (running === undefined)
      change.emit({
        Kind: 'maintenance.started',
        To: 'maintenance',
        Output: reason,
        Evidence: { By: by },
        ...common,
      });
  }
  return {};
}

/** Describes a maintenance check that the catalog no longer has, because its host was shut down. */
export function maintenanceOfAbsent({ maintenance, instances }: AbsentNode, id: string) {
  const serviceId = id === nodeMaintenance ? '' : id.slice(serviceMaintenancePrefix.length);
  const serviceName = instances.find((each) => each.id === serviceId)?.subject.serviceName ?? '';
  return { id, serviceId, serviceName, notes: maintenance[id] ?? '' };
}
