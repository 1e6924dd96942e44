/**
 * Stores the checks with `once_per_site`, and their items, on the node of the site.
 *
 * Another agent takes such a check over within 15 s after a stop, or 50 s after a failure. Without a report,
 * the check becomes `stale` after two minutes, or after twice `remote.failed_after` if that is longer.
 */
import * as z from 'zod';
import { boundedCheckId, boundedName } from '../../../../proto/schema/bounded.ts';
import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { isSite, ownCheck } from '../../../../proto/schema/catalog.ts';
import { checkInput, putCheck, removeCheck } from '../catalog/checks.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { commandList } from '../table.ts';

export const siteChecksBody = z.object({
  site: boundedName,
  put: commandList(ownCheck),
  /** An item that has recovered is in both lists, so that its problem ends as a recovery. */
  remove: commandList(boundedCheckId),
});

export function applySiteChecks(
  change: Change,
  { site, put, remove }: z.infer<typeof siteChecksBody>,
): ApplyResult {
  if (!isSite(change.catalog.node(site))) return unchanged;
  for (const check of put) {
    if (isReservedCheckId(check.id) || check.type === 'maintenance') continue;
    const Cause = check.status === 'stale' ? 'stale' : 'check';
    putCheck(change, checkInput(change, site, { ...check, serviceId: '' }), { Cause }, 'newest');
  }
  for (const id of remove) if (!isReservedCheckId(id)) removeCheck(change, site, id, { Cause: 'check' });
  return {};
}
