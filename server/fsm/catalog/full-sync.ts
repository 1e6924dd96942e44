/**
 * The full sync of anti-entropy: an agent that has no unacknowledged changes left sends all its services and checks,
 * and the catalog is corrected to match. The events for these corrections have the cause `sync`, which shows operators
 * that a change had been missed.
 */

import { z } from 'zod';
import { boundedName } from '../../../proto/schema/bounded.ts';
import {
  builtInChecks,
  checkRowError,
  isLivenessCheckId,
  isReservedServiceId,
} from '../../../proto/schema/built-in-checks.ts';
import { ownCheck, ownService } from '../../../proto/schema/catalog.ts';
import { agentIdentity, comparisonPart } from '../../../proto/schema/journal.ts';
import { comparedRowsMax } from '../../../proto/schema/limits.ts';
import type { Change } from '../change.ts';
import type { FleetSelectors } from '../fleet-selection.ts';
import type { ApplyResult } from '../outcome.ts';
import { commandList, count } from '../table.ts';
import type { AllowedServices } from './allowed-services.ts';
import type { EventMeta } from './checks.ts';
import { checkInput, removeCheck } from './checks.ts';
import type { RevokedNames } from './nodes.ts';
import { upsertAgentNode } from './nodes.ts';
import { removeService } from './services.ts';
import { LimitedRows, setWarning, sizeLimit, warnOfServices, warnOfSize } from './size-limit.ts';

export const syncBody = z.object({
  identity: agentIdentity,
  journalId: boundedName,
  /**
   * Number of the last change in the agent's journal (its log of changes for the servers) when the agent read these
   * services and checks. The command has no effect if the catalog has already applied a later change.
   */
  revision: count,
  services: commandList(ownService),
  checks: commandList(ownCheck),
  part: comparisonPart.optional(),
  /** Size limit for the node's services and checks. Default: no limit. */
  limit: sizeLimit.optional(),
});
export type SyncBody = z.infer<typeof syncBody>;

interface Repairs {
  repairs: number;
  /** Set if more rows are obsolete than one command may remove. The leader then proposes the same command again. */
  isUnfinished?: true;
  /** For a part that is not the last: the warnings that this part and the earlier parts have caused. */
  warnings?: string[];
}

/**
 * Applies an agent's full list of services and checks. Returns the number of catalog rows that were corrected, and the
 * number (`revision`) of the agent's last change that the catalog has applied.
 */
export function applySync(
  change: Change<RevokedNames & FleetSelectors & AllowedServices>,
  body: SyncBody,
): ApplyResult<Repairs & { revision: number }> {
  const row = upsertAgentNode(change, body.identity);
  if ('error' in row) return row;
  const isStale = row.journalId === body.journalId && row.revision > body.revision;
  if (isStale || row.state === 'left') return { repairs: 0, revision: row.revision };
  const repaired = repairRows(change, row.name, body);
  const isComplete = !repaired.isUnfinished && body.part?.isLast !== false;
  if (isComplete && (row.journalId !== body.journalId || row.revision !== body.revision)) {
    change.catalog.advanceJournal(row.name, body.journalId, body.revision);
  }
  return { ...repaired, revision: body.revision };
}

const meta: EventMeta = { Cause: 'sync' };

/**
 * Makes the node's services and checks match the agent's, and returns the number of corrections. Obsolete rows are
 * removed first, to make room for new rows under the size limit.
 */
function repairRows(change: Change<FleetSelectors & AllowedServices>, node: string, body: SyncBody): Repairs {
  const services = body.services.filter((service) => !isReservedServiceId(service.id));
  const checks = body.checks.filter((check) => checkRowError('agent', check) === null);
  const { part } = body;
  const ids = part === undefined ? { services: services.map(idOf), checks: checks.map(idOf) } : part.ids;
  const rows = new LimitedRows(change, node, body.limit);
  let repairs = ids === undefined ? 0 : removeObsolete(change, node, ids);
  if (repairs === comparedRowsMax) return { repairs, isUnfinished: true };
  // Write each service only once, because that also rewrites all its checks.
  for (const service of new Map(services.map((each) => [each.id, each])).values())
    if (rows.putService(service, meta)) repairs += 1;
  for (const check of checks) if (rows.putCheck(checkInput(change, node, check), meta)) repairs += 1;
  const warnings = new Set(part?.warnings);
  if (rows.refused > 0 && body.limit !== undefined) {
    warnOfSize(change, node, body.limit);
    warnings.add(builtInChecks.sizeLimit.id);
  }
  if (rows.forbidden.size > 0) {
    warnOfServices(change, node, rows.forbidden);
    warnings.add(builtInChecks.serviceRefused.id);
  }
  if (part?.isLast === false) return { repairs, warnings: [...warnings] };
  if (!warnings.has(builtInChecks.sizeLimit.id)) setWarning(change, node, builtInChecks.sizeLimit, '');
  if (!warnings.has(builtInChecks.serviceRefused.id)) warnOfServices(change, node, []);
  return { repairs };
}

const idOf = ({ id }: { id: string }) => id;

/** Removes up to `comparedRowsMax` services and checks that the agent does not have, and returns their number. */
function removeObsolete(change: Change, node: string, ids: Record<'services' | 'checks', string[]>): number {
  const serviceIds = new Set(ids.services);
  const checkIds = new Set(ids.checks).add(builtInChecks.sizeLimit.id).add(builtInChecks.serviceRefused.id);
  let repairs = 0;
  for (const { id } of change.catalog.servicesOf(node)) {
    if (!serviceIds.has(id) && !isReservedServiceId(id) && removeService(change, node, id, meta))
      repairs += 1;
    if (repairs === comparedRowsMax) return repairs;
  }
  for (const { id } of change.catalog.checksOf(node)) {
    if (!checkIds.has(id) && !isLivenessCheckId(id) && removeCheck(change, node, id, meta)) repairs += 1;
    if (repairs === comparedRowsMax) break;
  }
  return repairs;
}
