/**
 * Full comparison by anti-entropy: an agent with an empty journal sends all its services and checks, and the catalog takes them
 * over. Events of corrections have the cause `sync`, which shows operators that a change had been missed.
 */

import {
  builtInChecks,
  checkRowError,
  isLivenessCheckId,
  isReservedServiceId,
} from '../../../proto/schema/built-in-checks.ts';
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import type { AgentIdentity } from '../../../proto/schema/journal.ts';
import type { Change } from '../change.ts';
import type { EnrollmentState } from '../enrollment/state.ts';
import type { ApplyResult } from '../outcome.ts';
import type { EventMeta } from './checks.ts';
import { checkInput, removeCheck } from './checks.ts';
import { upsertAgentNode } from './nodes.ts';
import { removeService } from './services.ts';
import { LimitedRows, type SizeLimit, setWarning, warnOfSize } from './size-limit.ts';

export interface SyncBody {
  readonly identity: AgentIdentity;
  readonly journalId: string;
  /** Last journal revision when the rows were read. The command has no effect if the catalog has a later one. */
  readonly revision: number;
  readonly services: readonly OwnService[];
  readonly checks: readonly OwnCheck[];
  /** Default: no limit. */
  readonly limit?: SizeLimit;
}

/** Returns the number of corrected rows, and the last revision of this journal in the catalog. */
export function applySync(
  change: Change<EnrollmentState>,
  body: SyncBody,
): ApplyResult<{ repairs: number; revision: number }> {
  const row = upsertAgentNode(change, body.identity);
  if ('error' in row) return row;
  const isStale = row.journalId === body.journalId && row.revision > body.revision;
  if (isStale || row.state === 'left') return { repairs: 0, revision: row.revision };
  const repairs = repairRows(change, row.name, body);
  if (row.journalId !== body.journalId || row.revision !== body.revision) {
    change.catalog.advanceJournal(row.name, body.journalId, body.revision);
  }
  return { repairs, revision: body.revision };
}

const meta: EventMeta = { Cause: 'sync' };

/** Removes first, so that the rows which the agent no longer has make room for its new ones. */
function repairRows(change: Change, node: string, body: SyncBody): number {
  const services = body.services.filter((service) => !isReservedServiceId(service.id));
  const checks = body.checks.filter((check) => checkRowError('agent', check) === null);
  const serviceIds = new Set(services.map(({ id }) => id));
  const checkIds = new Set(checks.map(({ id }) => id)).add(builtInChecks.sizeLimit.id);
  const rows = new LimitedRows(change, node, body.limit);
  let repairs = 0;
  for (const { id } of change.catalog.servicesOf(node)) {
    if (!serviceIds.has(id) && !isReservedServiceId(id) && removeService(change, node, id, meta))
      repairs += 1;
  }
  for (const { id } of change.catalog.checksOf(node)) {
    if (!checkIds.has(id) && !isLivenessCheckId(id) && removeCheck(change, node, id, meta)) repairs += 1;
  }
  for (const service of services) if (rows.putService(service, meta)) repairs += 1;
  for (const check of checks) if (rows.putCheck(checkInput(change, node, check), meta)) repairs += 1;
  if (rows.refused > 0 && body.limit !== undefined) warnOfSize(change, node, body.limit);
  else setWarning(change, node, builtInChecks.sizeLimit, '');
  return repairs;
}
