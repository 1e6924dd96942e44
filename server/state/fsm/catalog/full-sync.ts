/**
 * The full sync of anti-entropy: an agent that has no unacknowledged changes left sends all its services and
 * checks, and the catalog is corrected to match. The events for these corrections have the cause `sync`,
 * which shows operators that a change had been missed.
 */

import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import {
  builtInChecks,
  checkRowError,
  isLivenessCheckId,
  isReservedServiceId,
} from '../../../../proto/schema/built-in-checks.ts';
import { ownCheck, ownService } from '../../../../proto/schema/catalog.ts';
import { discoveryStatus } from '../../../../proto/schema/consul-status.ts';
import {
  agentIdentity,
  type ComparisonPart,
  comparisonPart,
  type IdRange,
  refusedServicesMax,
  type WorstChecks,
} from '../../../../proto/schema/journal.ts';
import { comparedRowsMax } from '../../../../proto/schema/limits.ts';
import type { AppliedSelectors } from '../applied-selection.ts';
import type { Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';
import type { ProblemsState } from '../problems/state.ts';
import { commandList, count } from '../table.ts';
import type { AllowedServices } from './allowed-services.ts';
import type { EventMeta } from './checks.ts';
import { checkInput, removeCheck } from './checks.ts';
import { admitTimeLimit, type MaintenanceLimitsState } from './maintenance-limits.ts';
import type { RevokedNames } from './nodes.ts';
import { upsertAgentNode } from './nodes.ts';
import { removeService } from './services.ts';
import { LimitedRows, setWarning, sizeLimit, warnOfServices, warnOfSize } from './size-limit.ts';

export const syncBody = z.object({
  identity: agentIdentity,
  journalId: boundedName,
  /**
   * Number of the last change in the agent's journal (its log of changes for the servers) when the agent read
   * these services and checks. The command has no effect if the catalog has already applied a later change.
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
  /**
   * Set if more rows are obsolete than one command may remove. The leader then proposes the same command
   * again.
   */
  isUnfinished?: true;
  /** For a part that is not the last: what was refused in this part and the earlier parts. */
  refusals?: ComparisonPart['refusals'];
  worstChecks?: WorstChecks;
}

/**
 * Applies an agent's full list of services and checks. Returns the number of catalog rows that were
 * corrected, and the number (`revision`) of the agent's last change that the catalog has applied.
 */
export function applySync(
  change: Change<RevokedNames & ProblemsState & AppliedSelectors & AllowedServices & MaintenanceLimitsState>,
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
 * Makes the node's services and checks match the agent's, and returns the number of corrections. Obsolete
 * rows are removed first, to make room for new rows under the size limit. But the worst check of a service is
 * removed only by the command that writes the service's new checks.
 */
function repairRows(
  change: Change<AppliedSelectors & AllowedServices & MaintenanceLimitsState>,
  node: string,
  body: SyncBody,
): Repairs {
  const services = body.services.filter((service) => !isReservedServiceId(service.id));
  const checks = body.checks.filter((check) => checkRowError('agent', check) === null);
  const part: ComparisonPart = body.part ?? {
    serviceIds: { ids: services.map(idOf) },
    checkIds: { ids: checks.map(idOf) },
    isLast: true,
  };
  const rows = new LimitedRows(change, node, body.limit);
  const worstChecks = part.checkIds && worstChecksOf(change, node);
  const worstIds = new Set(worstChecks?.map(([, id]) => id));
  let repairs = removeObsolete(change, node, part, worstIds);
  if (repairs === comparedRowsMax) return { repairs, isUnfinished: true };
  const replacedIds = body.part ? part.replacedCheckIds : obsoleteIds([...worstIds], part.checkIds!);
  for (const id of replacedIds ?? []) if (isOfAgent(id) && removeCheck(change, node, id, meta)) repairs += 1;
  // Write each service only once, because that also rewrites all its checks.
  for (const service of new Map(services.map((each) => [each.id, each])).values())
    if (rows.putService(service, meta)) repairs += 1;
  for (const check of checks)
    if (admitTimeLimit(change, node, check) && rows.putCheck(checkInput(change, node, check), meta))
      repairs += 1;
  if (rows.refused > 0 && body.limit !== undefined) warnOfSize(change, node, body.limit);
  const forbidden = new Set([...(part.refusals?.services ?? []), ...rows.forbidden]);
  const refusals = {
    isFull: (rows.refused > 0 && body.limit !== undefined) || part.refusals?.isFull === true,
    services: [...forbidden].sort().slice(0, refusedServicesMax),
  };
  if (!part.isLast) return { repairs, refusals, ...(worstChecks && { worstChecks }) };
  if (!refusals.isFull) setWarning(change, node, builtInChecks.sizeLimit, '');
  warnOfServices(change, node, refusals.services);
  return { repairs };
}

const idOf = ({ id }: { id: string }) => id;

/** Whether a comparison may remove the check. */
function isOfAgent(id: string): boolean {
  return (
    id !== builtInChecks.sizeLimit.id && id !== builtInChecks.serviceRefused.id && !isLivenessCheckId(id)
  );
}

/**
 * Among equally bad checks the lowest id is chosen, so that all servers and all parts of a comparison choose
 * the same check.
 */
function worstChecksOf({ catalog }: Change, node: string): WorstChecks {
  const pending = catalog.node(node)?.settings?.pendingStatus ?? 'critical';
  const statuses = ['passing', 'warning', 'critical'];
  const worst = new Map<string, { id: string; rank: number }>();
  for (const check of catalog.nodeHealth.notPassing(node)) {
    const { id, serviceId } = check;
    if (!isOfAgent(id) || isReservedServiceId(serviceId)) continue;
    if (serviceId !== '' && catalog.service(node, serviceId) === undefined) continue;
    const rank = statuses.indexOf(discoveryStatus(check, pending));
    const known = worst.get(serviceId);
    if (known === undefined || rank > known.rank || (rank === known.rank && id < known.id))
      worst.set(serviceId, { id, rank });
  }
  return [...worst.keys()].sort().map((serviceId) => [serviceId, worst.get(serviceId)!.id]);
}

/**
 * Removes up to `comparedRowsMax` services and checks that the agent does not have, and returns their number.
 */
function removeObsolete(
  change: Change,
  node: string,
  { serviceIds, checkIds }: ComparisonPart,
  keptCheckIds: ReadonlySet<string>,
): number {
  const { catalog } = change;
  let repairs = 0;
  for (const id of serviceIds ? obsoleteIds(catalog.servicesOf(node).map(idOf), serviceIds) : []) {
    if (!isReservedServiceId(id) && removeService(change, node, id, meta)) repairs += 1;
    if (repairs === comparedRowsMax) return repairs;
  }
  for (const id of checkIds ? obsoleteIds(catalog.checksOf(node).map(idOf), checkIds) : []) {
    if (isOfAgent(id) && !keptCheckIds.has(id) && removeCheck(change, node, id, meta)) repairs += 1;
    if (repairs === comparedRowsMax) break;
  }
  return repairs;
}

function obsoleteIds(stored: readonly string[], { ids, from = '', before }: IdRange): string[] {
  const kept = new Set(ids);
  return stored.filter((id) => !kept.has(id) && id >= from && (before === undefined || id < before));
}
