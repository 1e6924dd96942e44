/** Consul's clients, over HTTP and DNS, know neither `pending` nor `stale`. */
import { builtInChecks } from './built-in-checks.ts';

/** The status that they see for a check without a result (`pending_status`). */
export type PendingStatus = 'passing' | 'warning' | 'critical';

export function consulStatus(status: string, pending: PendingStatus, checkId = ''): string {
  // The host is healthy, and many clients leave out an instance with any warning.
  if (checkId === builtInChecks.reachability.id) return 'passing';
  if (status === 'pending') return pending;
  return status === 'stale' ? 'critical' : status;
}
