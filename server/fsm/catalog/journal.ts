/**
 * Applies the records of an agent's journal, each exactly once. The node's row stores the journal id and the last revision.
 * Records that were applied before are skipped. A record that skips a revision is not applied; the agent sends the missing ones
 * first.
 */

import {
  checkRowError,
  isMaintenanceId,
  isReservedServiceId,
  mayWriteCheckId,
} from '../../../proto/schema/built-in-checks.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { AgentIdentity, JournalRecord } from '../../../proto/schema/journal.ts';
import { revisionBefore } from '../../../proto/schema/journal-revision.ts';
import { type RecordChange, recordNode } from '../availability/record.ts';
import type { Change } from '../change.ts';
import type { EnrollmentState } from '../enrollment/state.ts';
import type { ApplyResult } from '../outcome.ts';
import { startsAnew } from '../problems/checks.ts';
import { type ProblemsState, setIn } from '../problems/state.ts';
import type { EventMeta } from './checks.ts';
import { checkInput, emitCheckEvent, removeCheck } from './checks.ts';
import { upsertAgentNode } from './nodes.ts';
import { removeService } from './services.ts';
import { LimitedRows, type SizeLimit, warnOfSize } from './size-limit.ts';

export interface JournalBody {
  readonly identity: AgentIdentity;
  readonly journalId: string;
  /** In order. */
  readonly records: readonly JournalRecord[];
  /** Default: no limit. */
  readonly limit?: SizeLimit;
}

/** Returns the last revision of this journal in the catalog. */
export function applyJournal(
  change: Change<ProblemsState & EnrollmentState> & RecordChange,
  body: JournalBody,
): ApplyResult<{ revision: number }> {
  const row = upsertAgentNode(change, body.identity);
  if ('error' in row) return row;
  // The node has joined or returned now, whenever its records were observed.
  if (change.events.length > 0) recordNode(change, row.name, change.wallMs);
  const beforeRecord = availabilityRecorder(change, row.name);
  const rows = new LimitedRows(change, row.name, body.limit);
  let firstRefused: JournalRecord | undefined;
  let revision = startOf(row, body);
  for (const record of body.records) {
    if (record.revision <= revision || revisionBefore(record) > revision) continue;
    revision = record.revision;
    beforeRecord(record);
    applyRecord(change, row.name, record, rows);
    if (rows.refused > 0) firstRefused ??= record;
  }
  // A row that does not fit cannot wait in the journal: the failures and removals behind it would wait too.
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
  if (row.journalId !== body.journalId || row.revision !== revision) {
    if (revision === 0) return { revision };
    change.catalog.advanceJournal(row.name, body.journalId, revision);
  }
  return { revision };
}

/** Records that are closer in time count as one change of availability, such as a service and its checks. */
const togetherMs = 500;

/**
 * One delivery can have a failure and its recovery. Call the result before each record: it records the state that the earlier ones have
 * left. The state after the last is recorded as for any command.
 */
function availabilityRecorder(change: RecordChange, node: string): (record: JournalRecord) => void {
  const checks = new Set<string>();
  let firstMs: number | null = null;
  return (record) => {
    const observedWallMs = observedWallMsOf(change, record);
    const isRepeated = record.kind === 'check.status' && checks.has(record.check);
    if (firstMs !== null && (isRepeated || observedWallMs - firstMs > togetherMs)) {
      recordNode(change, node, firstMs);
      checks.clear();
      firstMs = null;
    }
    firstMs ??= observedWallMs;
    if (record.kind === 'check.status') checks.add(record.check);
  };
}

/**
 * Revision after which this delivery continues. For a node without a journal (a new cluster, a reaped node) the agent's own
 * number is used; a new journal of a known node starts at 1.
 */
function startOf(row: NodeRow, body: JournalBody): number {
  if (row.journalId === body.journalId) return row.revision;
  const first = body.records[0];
  return row.journalId === '' && first !== undefined ? revisionBefore(first) : 0;
}

/**
 * Largest difference between the agent's and the leader's clock, including the delivery, before the agent's clock counts as
 * wrong. A duration between two events can be wrong by this much.
 */
const clockToleranceMs = 1_000;

/**
 * When the agent observed the change, in Unix milliseconds. Uses the agent's clock only when it agrees with the leader's.
 * Otherwise it is the leader's time minus the age of the record, so that a wrong clock cannot date events into the future or
 * the past.
 */
function observedWallMsOf({ wallMs }: Change, { observedAtWallMs, ageMs }: JournalRecord): number {
  const byLeaderWallMs = Math.max(0, wallMs - (ageMs ?? Math.max(0, wallMs - observedAtWallMs)));
  return Math.abs(observedAtWallMs - byLeaderWallMs) <= clockToleranceMs
    ? Math.min(observedAtWallMs, wallMs)
    : byLeaderWallMs;
}

function applyRecord(
  change: Change<ProblemsState>,
  node: string,
  record: JournalRecord,
  rows: LimitedRows,
): void {
  const { revision } = record;
  const observedWallMs = observedWallMsOf(change, record);
  const marks = { Revision: revision, ObservedAt: new Date(observedWallMs).toISOString() };
  const byAgent: EventMeta = { Cause: 'check', ...marks };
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
    case 'check.put':
      if (checkRowError('agent', record.check) !== null) return;
      if (startsAnew(change, node, record.check)) startedAgo(record.check.id, 0);
      if (keepsRows(change, node)) rows.putCheck(checkInput(change, node, record.check), byAgent);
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
    case 'event':
      change.emit({
        Kind: record.event,
        Node: node,
        Cause: record.event.startsWith('agent.') ? 'check' : 'security',
        Life: lifeOf(change, node),
        Output: record.output,
        Evidence: record.evidence,
        ...marks,
      });
      return;
  }
}

/**
 * A status change that the agent observed. The row can be missing when the node left or an operator removed the check. The
 * event is written in any case, so that subscribers miss no change, and the row is created again.
 */
function applyStatus(
  change: Change,
  node: string,
  record: Extract<JournalRecord, { kind: 'check.status' }>,
  marks: EventMeta,
  rows: LimitedRows,
): void {
  // Maintenance checks are added and removed, and are always critical.
  if (!mayWriteCheckId('agent', record.check) || isMaintenanceId(record.check)) return;
  const before = change.catalog.check(node, record.check);
  const { status, output } = record;
  if (before !== undefined) {
    rows.putCheck({ ...before, status, output }, marks);
    return;
  }
  const found = checkInput(change, node, {
    id: record.check,
    name: record.check,
    notes: '',
    status,
    output,
    serviceId: record.service?.id ?? '',
    type: '',
    definition: record.definition ?? {},
  });
  const input = { ...found, serviceName: record.service?.name ?? '' };
  if (keepsRows(change, node)) rows.putCheck(input, marks);
  else emitCheckEvent(change, input, 'changed', '', status, marks);
}

/** A node that has left can still emit events but gets no rows, because they would never be removed. */
function keepsRows(change: Change, node: string): boolean {
  return change.catalog.node(node)?.state !== 'left';
}

function lifeOf(change: Change, node: string): number {
  return change.catalog.node(node)?.life ?? 0;
}
