/**
 * Full comparison by anti-entropy: an agent with an empty journal sends all its services and checks, and the catalog takes them
 * over. Events of corrections have the cause `sync`, which shows operators that a change had been missed.
 */

import {
  checkRowError,
  isLivenessCheckId,
  isReservedServiceId,
} from '../../../proto/schema/built-in-checks.ts';
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import type { AgentIdentity } from '../../../proto/schema/journal.ts';
import type { Change } from '../change.ts';
import type { EnrollmentState } from '../enrollment-state.ts';
import type { ApplyResult } from '../outcome.ts';
import type { EventMeta } from './checks.ts';
import { checkInput, putCheck, removeCheck } from './checks.ts';
import { upsertAgentNode } from './nodes.ts';
import { putService, removeService } from './services.ts';

export interface SyncBody {
  readonly identity: AgentIdentity;
  readonly journalId: string;
  /** Last journal revision when the rows were read. The command has no effect if the catalog has a later one. */
  readonly revision: number;
  readonly services: readonly OwnService[];
  readonly checks: readonly OwnCheck[];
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
  const repairs = repairServices(change, row.name, body) + repairChecks(change, row.name, body);
  if (row.journalId !== body.journalId || row.revision !== body.revision) {
    change.catalog.advanceJournal(row.name, body.journalId, body.revision);
  }
  return { repairs, revision: body.revision };
}

const meta: EventMeta = { Cause: 'sync' };

function repairServices(change: Change, node: string, body: SyncBody): number {
  const own = body.services.filter((service) => !isReservedServiceId(service.id));
  const ids = new Set(own.map((service) => service.id));
  let repairs = 0;
  for (const { id } of change.catalog.servicesOf(node)) {
    if (!ids.has(id) && !isReservedServiceId(id) && removeService(change, node, id, meta)) repairs += 1;
  }
  for (const service of own) if (putService(change, node, service, meta)) repairs += 1;
  return repairs;
}

function repairChecks(change: Change, node: string, body: SyncBody): number {
  const own = body.checks.filter((check) => checkRowError('agent', check) === null);
  const ids = new Set(own.map((check) => check.id));
  let repairs = 0;
  for (const { id } of change.catalog.checksOf(node)) {
    if (!ids.has(id) && !isLivenessCheckId(id) && removeCheck(change, node, id, meta)) repairs += 1;
  }
  for (const check of own) {
    if (putCheck(change, checkInput(change, node, check), meta, 'ofStatus')) repairs += 1;
  }
  return repairs;
}
