/** Consul's clients, over HTTP and DNS, know neither `pending` nor `stale`. */
import { builtInChecks } from './built-in-checks.ts';
import type { CheckRow } from './catalog.ts';
import { affectsDiscovery } from './check-labels.ts';

/** The status that they see for a check without a result (`pending_status`). */
export type PendingStatus = 'passing' | 'warning' | 'critical';

type Check = Pick<CheckRow, 'status'> & Partial<Pick<CheckRow, 'id' | 'definition'>>;

export function consulStatus({ id, status, definition }: Check, pending: PendingStatus): string {
  // The host is healthy, and many clients leave out an instance with any warning.
  if (id === builtInChecks.reachability.id) return 'passing';
  // The first run of a cron check can be days away.
  if (status === 'pending') return definition?.Scheduled === true ? 'passing' : pending;
  return status === 'stale' ? 'critical' : status;
}

/** The status with which a check counts for the health of an instance. */
export function discoveryStatus(check: Check, pending: PendingStatus): string {
  return affectsDiscovery(check) ? consulStatus(check, pending) : 'passing';
}
