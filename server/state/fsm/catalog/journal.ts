/**
 * Applies an agent's journal to the catalog. The journal is the agent's log of changes to its services and
 * checks, and each record in it has a consecutive number, the revision, and names the run of the agent that
 * wrote it. To apply each record exactly once, the node's row stores the last applied revision of each recent
 * run. Records that were already applied are skipped. A record of a new run is applied even if an earlier run
 * has used its revision, which happens when the agent's disk has lost records. A record that comes after a
 * missing revision is not applied, and the agent then sends the missing records first.
 */

import * as z from 'zod';
import { insideRegistrations } from '../../../../proto/schema/batch-ends.ts';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import {
  checkRowError,
  isMaintenanceId,
  isReservedCheckId,
  isReservedServiceId,
  mayWriteCheckId,
} from '../../../../proto/schema/built-in-checks.ts';
import { isRemoteHost, type NodeRow } from '../../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import { agentIdentity, type JournalRecord, journalRecord } from '../../../../proto/schema/journal.ts';
import { revisionBefore } from '../../../../proto/schema/journal-revision.ts';
import { withOutput } from '../../../../proto/schema/with-output.ts';
import { setIn } from '../../catalog/by-node.ts';
import type { AclState } from '../acl/state.ts';
import { maintenanceAuthor } from '../acl/user-name.ts';
import type { AppliedSelectors } from '../applied-selection.ts';
import { type RecordChange, recordNode } from '../availability/record.ts';
import type { Change } from '../change.ts';
import { ruleOf } from '../former-rules.ts';
import type { ApplyResult } from '../outcome.ts';
import { startsAnew } from '../problems/checks.ts';
import type { ProblemsState } from '../problems/state.ts';
import { commandList } from '../table.ts';
import { type AllowedServices, mayRegisterCheck } from './allowed-services.ts';
import type { EventMeta } from './checks.ts';
import { checkInput, emitCheckEvent, removeCheck } from './checks.ts';
import { admitTimeLimit, type MaintenanceLimitsState } from './maintenance-limits.ts';
import type { RevokedNames } from './nodes.ts';
import { upsertAgentNode } from './nodes.ts';
import { withCatalogStatus } from './outdated-status.ts';
import { removeService } from './services.ts';
import { LimitedRows, sizeLimit, warnOfServices, warnOfSize } from './size-limit.ts';

export const journalBody = z.object({
  identity: agentIdentity,
  journalId: boundedName,
  /** The changes that the agent has recorded in its journal, in the order of their revision numbers. */
  records: commandList(journalRecord),
  /** Size limit for the node's services and checks. Default: no limit. */
  limit: sizeLimit.optional(),
});
export type JournalBody = z.infer<typeof journalBody>;

/**
 * Number of an agent's runs whose last applied record the catalog remembers. Only runs that wrote a record
 * count. If a data directory is restored from an image that is older than these runs, the records that were
 * unacknowledged in the image are applied again.
 */
const runsMax = 8;

/**
 * Number of rows that one batch may read again before it ends early. Some records make the servers read the
 * health of the whole node, or all checks of a service, and a full batch of such records would block them on
 * a node with thousands of rows. The agent sends the remaining records again.
 */
export const rereadRowsMax = 2_000;

/**
 * Applies a batch of changes from an agent's journal. Returns the revision number of the last change of this
 * journal that the catalog has applied. If the whole batch was applied before, that is the last change of the
 * run in which the batch ends.
 */
export function applyJournal(
  change: Change<ProblemsState & RevokedNames & AppliedSelectors & AllowedServices & MaintenanceLimitsState> &
    Change<{ readonly acl: AclState }> &
    RecordChange,
  body: JournalBody,
): ApplyResult<{ revision: number }> {
  const row = upsertAgentNode(change, body.identity);
  if ('error' in row) return row;
  // If this command made the node join or return, enter that in the uptime history with the current time,
  // even if the agent's changes in this batch are older.
  if (change.events.length > 0) recordNode(change, row.name, change.wallMs);
  const endedChangeOf = changeGrouper(change);
  const rows = new LimitedRows(change, row.name, body.limit);
  let firstRefused: JournalRecord | undefined;
  const runs = new Map(row.journalRuns);
  const runOf = ({ run }: JournalRecord) => run ?? body.journalId;
  const appliedInRun = (record: JournalRecord) => runs.get(runOf(record)) ?? 0;
  // Records are applied in order. So all records before a known one were applied too, even if their run is
  // forgotten.
  const lastKnown = body.records.findLastIndex((record) => record.revision <= appliedInRun(record));
  let revision = lastKnown === -1 ? startOf(row, body) : appliedInRun(body.records[lastKnown]!);
  // An agent uses the revision of an earlier run again only if its disk has lost what it had sent, or the
  // whole journal.
  const firstNew = body.records[lastKnown + 1];
  const isBehind = firstNew !== undefined && runs.values().some((applied) => applied >= firstNew.revision);
  let hasApplied = false;
  const endsBefore = batchLimiter(body.records);
  for (const record of body.records.slice(lastKnown + 1)) {
    if (record.revision <= appliedInRun(record) || revisionBefore(record) > revision) continue;
    const endedWallMs = endedChangeOf(record);
    const reread = rowsReadBy(change, row.name, record, endedWallMs !== null);
    if (endsBefore(record, reread) && hasApplied) break;
    revision = record.revision;
    runs.set(runOf(record), revision);
    hasApplied = true;
    if (endedWallMs !== null) recordNode(change, row.name, endedWallMs);
    // An agent that could reach no leader sends the failure of an instance, its removal and its replacement
    // in one batch. The down time of the service depends on the states in between, so the other tables must
    // see them.
    const isRemoval = removesFailingInstance(change, row.name, record);
    if (isRemoval) change.informTables();
    applyRecord(change, row.name, record, rows, isBehind);
    if (isRemoval || mayEndDownTime(change, row.name, record)) change.informTables();
    if (rows.refused > 0) firstRefused ??= record;
  }
  // Report the changes that did not fit within the node's size limit as lost, and acknowledge them anyway. If
  // they stayed in the agent's journal, they would block the status changes and removals queued behind them.
  if (firstRefused !== undefined && body.limit !== undefined) {
    change.emit({
      Kind: 'journal.lost',
      Node: row.name,
      Cause: 'limit',
      Life: lifeOf(change, row.name),
      Evidence: {
        Count: rows.refused,
        Since: new Date(observedWallMsOf(change, firstRefused)).toISOString(),
      },
    });
    warnOfSize(change, row.name, body.limit);
  }
  if (rows.forbidden.size > 0) warnOfServices(change, row.name, rows.forbidden);
  if (hasApplied)
    change.catalog.advanceJournal(row.name, body.journalId, revision, [...runs].slice(-runsMax));
  return { revision };
}

/**
 * Returns a function to call with each record and the number of rows that it reads again. The function tells
 * whether the batch ends before that record. A registration that has begun gets its own `rereadRowsMax`, so
 * that it is completed.
 */
function batchLimiter(records: readonly JournalRecord[]): (record: JournalRecord, rows: number) => boolean {
  const inside = insideRegistrations(records);
  let ofBatch = 0;
  let ofRegistration = 0;
  return (record, rows) => {
    ofBatch += rows;
    if (!inside.has(record)) {
      ofRegistration = 0;
      return ofBatch > rereadRowsMax && (rows > 0 || record.kind === 'service.put');
    }
    const isUsedUp = ofRegistration > rereadRowsMax;
    ofRegistration += rows;
    return isUsedUp && rows > 0;
  };
}

/**
 * Estimates how many other rows of the node are read for this record. `endsChange` is the result of
 * `changeGrouper`.
 */
function rowsReadBy(
  change: Change<ProblemsState>,
  node: string,
  record: JournalRecord,
  endsChange: boolean,
): number {
  const { catalog } = change;
  const readsNode = endsChange || record.kind === 'service.remove' || mayEndDownTime(change, node, record);
  const checks =
    record.kind === 'service.put' ? [...catalog.unsortedChecksOf(node, record.service.id)].length : 0;
  return checks + (readsNode ? catalog.healthRowCount(node) : 0);
}

/**
 * Whether the record deregisters a service instance that is critical or stale, by its own check or by a check
 * of its node.
 */
function removesFailingInstance({ catalog }: Change, node: string, record: JournalRecord): boolean {
  if (record.kind !== 'service.remove') return false;
  return [...catalog.nodeHealth.notPassing(node)].some(
    (check) =>
      ['', record.service].includes(check.serviceId) &&
      ['critical', 'stale'].includes(check.status) &&
      affectsDiscovery(check),
  );
}

/**
 * Whether the record is a good result for a service that counts as down because its failed instances were
 * deregistered.
 */
function mayEndDownTime(
  { state, catalog }: Change<ProblemsState>,
  node: string,
  record: JournalRecord,
): boolean {
  if (record.kind !== 'check.status' || !['passing', 'warning'].includes(record.status)) return false;
  return state.removedInstances.has(catalog.check(node, record.check)?.serviceName ?? '');
}

/**
 * Changes that an agent observed at most this far apart count as one change in the uptime history, for
 * example the registration of a service and of its checks.
 */
const togetherMs = 500;

/**
 * Returns a function to call before each change from the agent's journal is applied. If the record begins a
 * new change in the uptime history, the function returns the time of the previous one, at which the node's
 * health so far must be entered. Otherwise a failure and its recovery in the same batch would leave no down
 * time. The health after the last change is entered at the end of the command, as usual.
 */
function changeGrouper(change: Change): (record: JournalRecord) => number | null {
  const checks = new Set<string>();
  let firstMs: number | null = null;
  return (record) => {
    const observedWallMs = observedWallMsOf(change, record);
    const isRepeated = record.kind === 'check.status' && checks.has(record.check);
    let endedWallMs: number | null = null;
    if (firstMs !== null && (isRepeated || observedWallMs - firstMs > togetherMs)) {
      endedWallMs = firstMs;
      checks.clear();
      firstMs = null;
    }
    firstMs ??= observedWallMs;
    if (record.kind === 'check.status') checks.add(record.check);
    return endedWallMs;
  };
}

/**
 * Returns the revision number after which this batch of the agent's changes must begin at the latest. If the
 * catalog knows no journal of the node (in a new cluster, or after the node was reaped), the batch may start
 * at any revision. If the catalog knows a different journal of the node, the new journal must start at
 * revision 1.
 */
function startOf(row: NodeRow, body: JournalBody): number {
  if (row.journalId === body.journalId) return row.revision;
  const first = body.records[0];
  return row.journalId === '' && first !== undefined ? revisionBefore(first) : 0;
}

/**
 * The agent's timestamp of a change is trusted if the agent's and the leader's clocks differ by at most this
 * much, including the delivery time. The time between two events can therefore be wrong by this much.
 */
const clockToleranceMs = 1_000;

/**
 * Returns when the agent observed the change, in Unix milliseconds. The agent's timestamp is used only if its
 * clock agrees with the leader's. Otherwise the result is the leader's time minus the age of the record, so
 * that a wrong clock cannot move events into the future or the past.
 */
function observedWallMsOf({ wallMs }: Change, { observedAtWallMs, ageMs }: JournalRecord): number {
  const byLeaderWallMs = Math.max(0, wallMs - (ageMs ?? Math.max(0, wallMs - observedAtWallMs)));
  return Math.abs(observedAtWallMs - byLeaderWallMs) <= clockToleranceMs
    ? Math.min(observedAtWallMs, wallMs)
    : byLeaderWallMs;
}

/** A remote host does not gossip, so it cannot write these. */
const gossipEvents: ReadonlySet<string> = new Set(['security.rejected', 'security.keyring_changed']);

function applyRecord(
  change: Change<ProblemsState & AllowedServices & MaintenanceLimitsState & { readonly acl: AclState }>,
  node: string,
  record: JournalRecord,
  rows: LimitedRows,
  isBehind: boolean,
): void {
  const { revision } = record;
  const observedWallMs = observedWallMsOf(change, record);
  const marks = { Revision: revision, ObservedAt: new Date(observedWallMs).toISOString() };
  const author = 'accessorId' in record && maintenanceAuthor(change.state, record.accessorId);
  const byAgent: EventMeta = { Cause: 'check', ...marks, ...author };
  const observedClusterMs = change.state.clusterMs - (change.wallMs - observedWallMs);
  const startedAgo = (check: string, agoMs: number) =>
    setIn(change.state.checkStarts, node, check, observedClusterMs - agoMs);
  switch (record.kind) {
    case 'check.status':
      if (record.sinceRestartMs !== undefined && change.catalog.check(node, record.check) !== undefined) {
        startedAgo(record.check, record.sinceRestartMs);
      }
      applyStatus(change, node, record, { Cause: record.cause, ...marks }, rows);
      return;
    case 'check.output':
      if (!isReservedCheckId(record.check)) rows.putOutput(record.check, record);
      if (record.repair) ruleOf(change.state, emitRepair)(change, node, record.check, record.repair, marks);
      return;
    case 'check.put':
      if (checkRowError('agent', record.check) !== null) return;
      if (startsAnew(change, node, record.check)) startedAgo(record.check.id, 0);
      // Store the time limit even if the node has left, because its later full sync does not tell how wrong
      // its clock is.
      if (
        admitTimeLimit(change, node, record.check, observedWallMs - record.observedAtWallMs) &&
        keepsRows(change, node)
      ) {
        const sent = checkInput(change, node, record.check);
        rows.putCheck(isBehind ? ruleOf(change.state, withCatalogStatus)(change, sent) : sent, byAgent);
      }
      return;
    case 'check.remove':
      if (mayWriteCheckId('agent', record.check)) removeCheck(change, node, record.check, byAgent);
      return;
    case 'service.put':
      if (isReservedServiceId(record.service.id)) return;
      if (keepsRows(change, node)) rows.putService(record.service, { Cause: '', ...marks });
      return;
    case 'service.remove':
      if (!isReservedServiceId(record.service))
        removeService(change, node, record.service, { Cause: '', ...marks });
      return;
    case 'lost':
      change.emit({
        Kind: 'journal.lost',
        Node: node,
        Cause: 'overflow',
        Life: lifeOf(change, node),
        Evidence: {
          Count: record.count,
          Since: new Date(
            Math.max(0, observedWallMs - Math.max(0, record.observedAtWallMs - record.sinceWallMs)),
          ).toISOString(),
        },
        ...marks,
      });
      return;
    case 'event': {
      const isRemote = isRemoteHost(change.catalog.node(node));
      if (isRemote && gossipEvents.has(record.event)) return;
      change.emit({
        Kind: record.event,
        Node: node,
        Cause: record.event.startsWith('agent.') ? 'check' : 'security',
        Life: lifeOf(change, node),
        Output: isRemote ? `the host reports: ${record.output}` : record.output,
        Evidence: record.evidence,
        ...marks,
      });
      return;
    }
  }
}

export function emitRepair(
  change: Change,
  Node: string,
  Check: string,
  { step, text }: { step: 'started' | 'ended'; text: string },
  marks: Pick<EventMeta, 'ObservedAt' | 'Revision'>,
): void {
  const { serviceId: Service = '', serviceName: ServiceName = '' } = change.catalog.check(Node, Check) ?? {};
  change.emit({
    Kind: `repair.${step}`,
    Node,
    Service,
    ServiceName,
    Check,
    Output: text,
    Cause: 'check',
    Life: lifeOf(change, Node),
    ...marks,
  });
}

/**
 * Applies a status change that the agent observed. The check can be missing from the catalog if the node has
 * left or an operator removed the check. The event is written anyway, so that subscribers miss no change, and
 * the check is created again unless the node has left.
 */
function applyStatus(
  change: Change<AllowedServices>,
  node: string,
  record: Extract<JournalRecord, { kind: 'check.status' }>,
  marks: EventMeta,
  rows: LimitedRows,
): void {
  // Ignore status changes of maintenance checks, which are always critical and are only ever added and
  // removed.
  if (!mayWriteCheckId('agent', record.check) || isMaintenanceId(record.check)) return;
  const before = change.catalog.check(node, record.check);
  const { status, output, resultCause } = record;
  if (before !== undefined) {
    rows.putCheck(withOutput({ ...before, status }, record), marks);
    return;
  }
  const found = checkInput(change, node, {
    id: record.check,
    name: record.check,
    notes: '',
    status,
    output,
    resultCause,
    serviceId: record.service?.id ?? '',
    type: '',
    definition: record.definition ?? {},
  });
  const input = { ...found, serviceName: record.service?.name ?? '' };
  if (keepsRows(change, node)) rows.putCheck(input, marks);
  else if (mayRegisterCheck(change.state, input)) emitCheckEvent(change, input, 'changed', '', status, marks);
}

/**
 * Whether the catalog stores services and checks for this node. A node that has left can still emit events,
 * but its rows are not stored, because nothing would ever remove them.
 */
function keepsRows(change: Change, node: string): boolean {
  return change.catalog.node(node)?.state !== 'left';
}

function lifeOf(change: Change, node: string): number {
  return change.catalog.node(node)?.life ?? 0;
}
