/**
 * The commands of the table `applied`, which holds what `rollcall apply` has stored: fleet checks, targets
 * (hosts or URLs without an agent) and cron jobs. Targets and cron jobs are nodes in the catalog, and only
 * these commands change those nodes.
 */

import * as z from 'zod';
import {
  boundedCheckId,
  boundedName,
  boundedTexts,
  shortenedText,
} from '../../../../proto/schema/bounded.ts';
import { builtInChecks, builtInRow, isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { isSite, ownCheck } from '../../../../proto/schema/catalog.ts';
import { definitionKinds } from '../../../../proto/schema/constants.ts';
import { appliedNotifyMax } from '../../../../proto/schema/notify/applied.ts';
import { resultCause, votes } from '../../../../proto/schema/result-cause.ts';
import { maintenanceDuration } from '../../../../proto/schema/rpc/agents.ts';
import { targetChange } from '../../../../proto/schema/rpc/applied.ts';
import { appliedPageLengthMax } from '../../../../proto/schema/status-page-settings.ts';
import { withoutEntries } from '../../../../proto/status-page/published-nodes.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import type { AclState } from '../acl/state.ts';
import { maintenanceAuthor } from '../acl/user-name.ts';
import { fleetCheckOf, isRemovedFleetCheck } from '../applied-selection.ts';
import { placeInAbsence } from '../availability/absences.ts';
import type { RecordChange } from '../availability/record.ts';
import { registerNode } from '../catalog/catalog-register.ts';
import { checkInput, type EventMeta, putCheck, removeCheck } from '../catalog/checks.ts';
import { closingLimitId, type MaintenanceLimitsState, setTimeLimit } from '../catalog/maintenance-limits.ts';
import { deleteNode } from '../catalog/nodes.ts';
import type { Change } from '../change.ts';
import type { CoreState } from '../core-state.ts';
import type { EnrollmentState } from '../enrollment/state.ts';
import { ruleOf } from '../former-rules.ts';
import { type ApplyResult, reject } from '../outcome.ts';
import { startTarget } from '../problems/checks.ts';
import type { ProblemsState } from '../problems/state.ts';
import { orphansOfFleetCheck } from '../silences/removed.ts';
import { endOrphans, removePlansOf, type SilencesState } from '../silences/table.ts';
import { siteOf } from '../site-members.ts';
import { commandList, count, eventEvidence } from '../table.ts';
import { newCronRun, rescheduled, resumed } from './cron-commands.ts';
import {
  type AppliedRow,
  type AppliedState,
  appliedSelector,
  detectionTimes,
  editorMarks,
  setAgents,
  setCronRun,
  storedPage,
  workTopics,
} from './state.ts';

type AppliedChange = Change<AppliedState>;

const definedCheck = ownCheck.pick({ id: true, name: true, notes: true, type: true, definition: true });
const named = z.object({ kind: z.enum(definitionKinds), name: boundedCheckId });
export type Named = z.infer<typeof named>;

/**
 * One definition from `rollcall apply`, together with the fields that the leader has parsed from it. The
 * state machine does no parsing itself, because servers could get different results.
 */
const putDefinition = named.extend({
  source: z.string().max(8 * 1024 * 1024),
  /** Set for a fleet check. */
  select: appliedSelector.exactOptional(),
  /** Set for a target. */
  detection: detectionTimes.exactOptional(),
  /** See `AppliedRow.clusterZone`. */
  clusterZone: boundedName.exactOptional(),
  /** The catalog node to create. Set for a cron job and for a target (a host or URL without an agent). */
  node: z
    .object({
      address: boundedName,
      meta: boundedTexts,
      checks: commandList(definedCheck),
      title: boundedName.exactOptional(),
    })
    .exactOptional(),
  /**
   * Set for a cron job that is new or whose schedule has changed. `secret` is used only for a new job; an
   * existing job keeps its secret.
   */
  schedule: z.object({ secret: boundedName }).exactOptional(),
});
export type PutDefinition = z.infer<typeof putDefinition>;

export const definitionsBody = z.object({
  /**
   * Version of the stored definitions (`appliedRevision`) from which these changes were computed. The command
   * is rejected if the definitions have changed since.
   */
  after: count,
  datacenter: boundedName,
  put: commandList(putDefinition),
  remove: commandList(named),
  /** The new value of `appliedNotify`, if it changes. */
  notify: z.string().max(appliedNotifyMax.length).exactOptional(),
  event: z.object({ Output: shortenedText, Evidence: eventEvidence }),
});
export type Definitions = z.infer<typeof definitionsBody>;

export const storedAuthor = z.object({
  by: z.string().max(256),
  /** For the targets and cron jobs that have any, by name. */
  marks: commandList(z.tuple([boundedName, editorMarks]).readonly()),
});

export const statusKeys = z.array(boundedName).max(64).readonly();

export const storeBody = definitionsBody.extend({
  /** Missing in a command that only removes. */
  author: storedAuthor.exactOptional(),
  /** The new value of `appliedStatusPage`, if it changes. */
  statusPage: z.string().max(appliedPageLengthMax).exactOptional(),
  /** The new value of `statusKeysOfPage`, if it changes. */
  statusKeys: statusKeys.exactOptional(),
  /** The receivers that the page no longer has, because they are removed or a file takes them over. */
  fromPage: commandList(boundedName).exactOptional(),
  /** The receivers that this command stores for the page. */
  toPage: commandList(boundedName).exactOptional(),
  /** Whether the targets and cron jobs in `put` belong to the page. */
  isForPage: z.boolean().exactOptional(),
});

type Origin = (definition: Named) => Pick<AppliedRow, 'isFromPage' | 'isRestricted' | 'creator' | 'changed'>;

export function authorFields(
  { by, marks }: z.infer<typeof storedAuthor>,
  atWallMs: number,
  isFromPage: boolean,
): Origin {
  const byName = new Map(marks);
  return ({ kind, name }) => ({
    ...(kind !== 'fleet_checks' && byName.get(name)),
    changed: { by, atWallMs },
    ...(kind !== 'fleet_checks' && isFromPage && { isFromPage }),
  });
}

const changedMeanwhile = reject(
  'INDEX_CHANGED',
  'somebody else changed the definitions at the same time, so this command changed nothing: run it again',
);

const byOperator: EventMeta = { Cause: 'operator' };

/**
 * Stores and removes the definitions of one `rollcall apply`. Returns the offset of the `definitions.applied`
 * event.
 */
export function applyDefinitions(
  change: Change<AppliedState & EnrollmentState & SilencesState>,
  body: z.infer<typeof storeBody>,
): ApplyResult<{ event: number }> {
  const { state, index: revision, wallMs } = change;
  const { author, fromPage = [], toPage = [], isForPage = false } = body;
  if (state.appliedRevision !== body.after) return changedMeanwhile;
  const result = storeDefinitions(
    change,
    body,
    author ? authorFields(author, wallMs, isForPage) : () => ({}),
  );
  if (!('event' in result) || author === undefined) return result;
  const changed = { by: author.by, atWallMs: wallMs };
  for (const name of fromPage) state.pageReceivers.delete(name);
  for (const name of toPage) state.pageReceivers.set(name, { name, revision, changed });
  return result;
}

/** Stores and removes definitions. The caller has verified that they are the ones that the leader has seen. */
export function storeDefinitions(
  change: Change<AppliedState & EnrollmentState & SilencesState>,
  body: Omit<Definitions, 'after'> & { statusPage?: string; statusKeys?: readonly string[] },
  origin: Origin,
): ApplyResult<{ event: number }> {
  const { state, catalog, index, wallMs } = change;
  const taken = takenName(state, body);
  if (taken !== null) return reject('BAD_REQUEST', taken);
  const event = change.emit({ Kind: 'definitions.applied', Cause: 'operator', ...body.event });
  for (const { kind, name } of body.remove) {
    wakeAgents(change, { kind, name });
    state.applied[kind].delete(name);
    if (kind === 'fleet_checks') {
      endOrphans(change, ruleOf(state, orphansOfFleetCheck)(change, name));
      continue;
    }
    setAgents(state, name, []);
    setCronRun(state, name, null);
    removePlansOf(change, name);
    deleteNode(change, catalog.node(name)!, 'operator');
  }
  for (const definition of body.put) {
    const { kind, name, source, select, detection, clusterZone, schedule } = definition;
    wakeAgents(change, definition);
    // A definition that only gets another owner keeps running where it runs.
    const before = state.applied[kind].get(name);
    const predatesSecrecy = before?.source === source && before.predatesSecrecy;
    state.applied[kind].set(name, {
      kind,
      name,
      source,
      revision: index,
      ...(select && { select }),
      ...(detection && { detection }),
      ...(clusterZone && { clusterZone }),
      ...(predatesSecrecy && { predatesSecrecy }),
      ...origin(definition),
    });
    putNode(change, definition, body.datacenter);
    if (schedule === undefined) continue;
    const run = state.cronRuns.get(name) ?? newCronRun(name, schedule.secret, wallMs);
    setCronRun(state, name, rescheduled(run, wallMs));
  }
  state.appliedNotify = body.notify ?? state.appliedNotify;
  state.appliedStatusPage = body.statusPage ?? state.appliedStatusPage;
  state.statusKeysOfPage = body.statusKeys ?? state.statusKeysOfPage;
  unpublish(change, body.remove);
  state.appliedRevision = index;
  if ([...body.put, ...body.remove].some(({ kind }) => kind === 'fleet_checks'))
    dropRemovedFleetChecks(change);
  return { event };
}

/** Takes removed nodes off the status page, unless a file owns its entries. */
function unpublish({ state, catalog }: AppliedChange, removed: readonly Named[]): void {
  if (removed.length === 0 || !state.statusKeysOfPage.includes('groups')) return;
  const gone = new Set(
    removed.flatMap(({ kind, name }) => (kind === 'fleet_checks' || catalog.node(name) ? [] : name)),
  );
  const page = storedPage(state);
  const groups = withoutEntries(page.groups ?? [], ({ node = '' }) => gone.has(node));
  state.appliedStatusPage = JSON.stringify({ ...page, groups });
}

/**
 * Deletes the catalog rows of the fleet checks that no longer apply to their hosts. The passing checks of
 * running hosts are left to their agents, so that one command does not write an event for every host.
 */
export function dropRemovedFleetChecks(change: AppliedChange): void {
  for (const node of change.catalog.nodes()) {
    for (const check of change.catalog.checksOf(node.name)) {
      if (node.state === 'alive' && check.status === 'passing') continue;
      if (isRemovedFleetCheck(change.state, fleetCheckOf(check), node))
        removeCheck(change, node.name, check.id, byOperator);
    }
  }
}

/**
 * Returns an error message for the first cron job or target (a host or URL without an agent) whose name is
 * already used by another node. Returns null if all names are free.
 */
export function takenName(
  { catalog, enrolledNodes, applied }: Readonly<CoreState & AppliedState & EnrollmentState>,
  { put, remove }: Pick<Definitions, 'put' | 'remove'>,
): string | null {
  const freed = new Set(remove.flatMap(({ kind, name }) => (kind === 'fleet_checks' ? [] : [name])));
  // Also check the enrolled hosts, because a host whose agent has never started is not in the catalog.
  const enrolled = new Map([...enrolledNodes.keys()].map((node) => [node.toLowerCase(), node]));
  const sites = new Set([...enrolledNodes.values()].map(({ site }) => site?.toLowerCase()));
  for (const { kind, name } of put) {
    if (kind === 'fleet_checks') continue;
    if (sites.has(name.toLowerCase()))
      return `${kind}: the name "${name}" is taken by a site: choose another name`;
    const row = catalog.nodeIgnoringCase(name);
    const host = enrolled.get(name.toLowerCase());
    if (row === undefined && host !== undefined)
      return `${kind}: the name "${name}" is taken by an enrolled host, ${host}: choose another name`;
    if (row === undefined || freed.has(row.name) || (row.name === name && row.appliedAs === kind)) continue;
    const owner = row.appliedAs === undefined ? 'a node' : `one of the ${row.appliedAs}`;
    const isFromPage = (applied.targets.get(row.name) ?? applied.cron_jobs.get(row.name))?.isFromPage;
    const where = isFromPage ? ' of the web page' : '';
    return `${kind}: the name "${name}" is taken by ${owner}${where}, ${row.name}: choose another name`;
  }
  return null;
}

/**
 * Writes the catalog node and the checks of a cron job or a target (a host or URL without an agent). Checks
 * that already exist keep their status.
 */
export function putNode(
  change: AppliedChange,
  { kind, name, node }: Omit<PutDefinition, 'source'>,
  datacenter: string,
): void {
  if (node === undefined || kind === 'fleet_checks') return;
  const { catalog } = change;
  const { address, meta, checks, title } = node;
  const host = { name, id: '', address, datacenter, taggedAddresses: null, meta, appliedAs: kind };
  registerNode(change, { ...host, skipUpdate: false });
  const { title: before, ...row } = catalog.node(name)!;
  if (title !== before) catalog.putNode({ ...row, ...(title && { title }), modifyIndex: change.index });
  for (const { id } of catalog.checksOf(name)) {
    if (!isReservedCheckId(id) && !checks.some((check) => check.id === id))
      removeCheck(change, name, id, byOperator);
  }
  for (const check of checks) {
    const known = catalog.check(name, check.id);
    const { status = 'pending', output = '', hasAnswered, isPrediction, votes, resultCause } = known ?? {};
    const result = { status, output, hasAnswered, isPrediction, votes, resultCause };
    const row = checkInput(change, name, { ...check, ...result, serviceId: '' });
    putCheck(change, row, byOperator, 'newest');
  }
}

export function wakeAgents({ state, catalog, index }: AppliedChange, { kind, name }: Named): void {
  if (kind === 'fleet_checks') catalog.indexes.change(workTopics('')[0], index);
  if (kind !== 'targets') return;
  for (const node of state.targetAgents.get(name) ?? []) catalog.indexes.change(workTopics(node)[1], index);
}

export const targetAgentsBody = z.object({
  /** Pairs of a target and the agents that check it. */
  moves: commandList(z.tuple([boundedName, commandList(boundedName)]).readonly()),
});

export function applyTargetAgents(
  change: Change<AppliedState & EnrollmentState>,
  { moves }: z.infer<typeof targetAgentsBody>,
): ApplyResult {
  const { state, catalog, index } = change;
  for (const [target, agents] of moves) {
    if (!state.applied.targets.has(target)) continue;
    const before = state.targetAgents.get(target) ?? [];
    const site = siteOf(state, target);
    setAgents(state, target, agents);
    // The uptime history and the notifications look at a node again when its row is written.
    if (siteOf(state, target) !== site) catalog.putNode({ ...catalog.node(target)!, modifyIndex: index });
    for (const node of [...before, ...agents]) {
      if (before.includes(node) && agents.includes(node)) continue;
      catalog.indexes.change(workTopics(node)[1], index, state.agentTargets.has(node));
    }
  }
  return {};
}

const targetUpdate = z.object({
  target: boundedName,
  /**
   * Version of the target's definition with which the agents ran the check. The update is ignored if the
   * definition has changed since.
   */
  revision: count,
  /**
   * Id of the check to update: a check from the target's definition, or a built-in check that rollcall adds
   * to the target.
   */
  check: boundedCheckId,
  /** New status of the check. '' removes a built-in check. */
  status: boundedName,
  output: shortenedText,
  evidence: eventEvidence,
  hasAnswered: z.boolean().optional(),
  isPrediction: z.boolean().optional(),
  votes: votes.optional(),
  resultCause: resultCause.optional(),
  /** Set for a new status if the agents have seen the check get it. */
  change: targetChange.optional(),
});
export type TargetUpdate = z.infer<typeof targetUpdate>;

const targetChecks = [builtInChecks.disagreement, builtInChecks.nameConflict];

export const targetResultsBody = z.object({ updates: commandList(targetUpdate) });

export function applyTargetResults(
  change: AppliedChange & RecordChange,
  { updates }: z.infer<typeof targetResultsBody>,
): ApplyResult {
  const { state, catalog } = change;
  for (const { target, revision, check, evidence, ...result } of updates) {
    const { status, output, hasAnswered, isPrediction, votes, resultCause } = result;
    if ((state.applied.targets.get(target) ?? state.applied.cron_jobs.get(target))?.revision !== revision)
      continue;
    const meta: EventMeta = { Cause: status === 'stale' ? 'stale' : 'check', Evidence: evidence };
    const builtIn = targetChecks.find(({ id }) => id === check);
    if (builtIn === undefined && status !== catalog.check(target, check)?.status) {
      const observedWallMs = placeInAbsence(change, { node: target, check }, status, result.change);
      if (observedWallMs !== undefined) meta.ObservedAt = isoTime(observedWallMs);
    }
    if (builtIn === undefined)
      putCheck(
        change,
        { ...catalog.check(target, check)!, status, output, hasAnswered, isPrediction, votes, resultCause },
        meta,
        'newest',
      );
    else if (status === '') removeCheck(change, target, check, meta);
    else
      putCheck(
        change,
        checkInput(change, target, { ...builtInRow(builtIn, status, output), resultCause }),
        meta,
        'newest',
      );
  }
  return {};
}

/** A check of a target whose agents have all started at most `agoMs` ago. */
const targetStart = z.object({ target: boundedName, check: boundedCheckId, agoMs: count });
export type TargetStart = z.infer<typeof targetStart>;

export const targetStartsBody = z.object({ checks: commandList(targetStart) });

export function applyTargetStarts(
  change: Change<AppliedState & ProblemsState>,
  { checks }: z.infer<typeof targetStartsBody>,
): ApplyResult {
  for (const { target, check, agoMs } of checks)
    if (change.catalog.check(target, check))
      startTarget(change, target, check, change.state.clusterMs - agoMs);
  return {};
}

export const maintenanceBody = z.object({
  node: boundedName,
  enable: z.boolean(),
  reason: shortenedText,
  durationMs: maintenanceDuration.optional(),
  /** The id of the author's token. */
  accessorId: boundedName.optional(),
});

export type MaintenanceState = AppliedState & MaintenanceLimitsState & { readonly acl: AclState };

export function applyMaintenance(
  change: Change<MaintenanceState>,
  { node, enable, reason, durationMs, accessorId }: z.infer<typeof maintenanceBody>,
  limitId = 0,
  endMeta = byOperator,
): ApplyResult {
  if (change.catalog.node(node)?.appliedAs === undefined) {
    return reject('NOT_FOUND', `there is no target or cron job ${JSON.stringify(node)}`);
  }
  const { nodeMaintenance } = builtInChecks;
  const row = builtInRow({ ...nodeMaintenance, notes: reason || nodeMaintenance.notes }, 'critical', '');
  // A cron job needs to know when its own maintenance, or that of its site, has ended.
  const { cronRuns } = change.state;
  const keepsEnd = cronRuns.has(node) || isSite(change.catalog.node(node));
  const current = change.catalog.check(node, row.id);
  if (enable)
    setTimeLimit(change, node, row.id, durationMs === undefined ? null : { id: limitId, durationMs });
  else if (!keepsEnd) setTimeLimit(change, node, row.id, null);
  else if (current !== undefined) {
    // A job also needs the start, because its own maintenance excuses only the runs that were due in it.
    const lastedMs = cronRuns.has(node) ? Math.max(0, change.wallMs - Date.parse(current.lastChange)) : 0;
    setTimeLimit(change, node, row.id, { id: 0, durationMs: lastedMs }, change.wallMs - lastedMs);
  }
  const author = maintenanceAuthor(change.state, accessorId);
  if (enable) putCheck(change, checkInput(change, node, row), { ...byOperator, ...author }, 'newest');
  else removeCheck(change, node, row.id, { ...endMeta, ...author });
  // A job must not stay paused after the maintenance that shows the pause.
  const run = cronRuns.get(node);
  if (run?.isPaused && (!enable || durationMs !== undefined))
    setCronRun(change.state, node, resumed(run, change.wallMs));
  return {};
}

export const siteClosedBody = z.object({ site: boundedName, reason: shortenedText, untilWallMs: z.number() });

/** Puts a site into maintenance for its closing hours. A time in the past ends that maintenance. */
export function applySiteClosed(
  change: Change<MaintenanceState>,
  { site, reason, untilWallMs }: z.infer<typeof siteClosedBody>,
): ApplyResult {
  const durationMs = untilWallMs - change.wallMs;
  return applyMaintenance(change, { node: site, enable: durationMs > 0, reason, durationMs }, closingLimitId);
}
