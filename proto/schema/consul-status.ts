/** Consul's clients, over HTTP and DNS, know neither `pending` nor `stale`. */

/** The status that they see for a check without a result (`pending_status`). */
export type PendingStatus = 'passing' | 'warning' | 'critical';

export function consulStatus(status: string, pending: PendingStatus): string {
  if (status === 'pending') return pending;
  return status === 'stale' ? 'critical' : status;
}
