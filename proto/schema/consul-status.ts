/**
 * Maps rollcall's check statuses to Consul's, because Consul's HTTP and DNS clients know neither `pending`
 * nor `stale`.
 */
import { builtInChecks } from './built-in-checks.ts';
import type { CheckRow } from './catalog.ts';
import { affectsDiscovery } from './check-labels.ts';
import { nodeMaintenance } from './constants.ts';

/** The status that Consul's clients see for a check that has no result yet (the setting `pending_status`). */
export type PendingStatus = 'passing' | 'warning' | 'critical';

type Check = Pick<CheckRow, 'status'> & Partial<Pick<CheckRow, 'id' | 'definition'>>;

export function consulStatus({ id, status, definition }: Check, pending: PendingStatus): string {
  // Report the reachability check as passing. It only warns that some members cannot reach the gossip port of
  // a healthy host, and many API clients would skip the host's service instances because of any warning.
  if (id === builtInChecks.reachability.id) return 'passing';
  // A pending cron check counts as passing, because its first run can be days away.
  if (status === 'pending') return definition?.Scheduled === true ? 'passing' : pending;
  return status === 'stale' ? 'critical' : status;
}

/**
 * Returns the status that a check contributes to the health of an instance. A check that does not affect
 * discovery always counts as passing.
 */
export function discoveryStatus(check: Check, pending: PendingStatus): string {
  return affectsDiscovery(check) ? consulStatus(check, pending) : 'passing';
}

/** The labels of the maintenance check that `rollcall maint -- COMMAND` gives a host. */
export const commandLabels = { source: 'command' };

/** Whether this is the maintenance of a whole host for a command. */
export function isForCommand({ id, definition }: Check): boolean {
  return id === nodeMaintenance && definition?.Labels?.source === commandLabels.source;
}

/**
 * Leaves out the instances whose host is in maintenance for a command, unless no other is left. That
 * maintenance moves clients to other instances, and must not take the last working one away.
 */
export function preferred<Instance>(
  all: readonly Instance[],
  isInCommand: (instance: Instance) => boolean,
): readonly Instance[] {
  return all.every(isInCommand) ? all : all.filter((instance) => !isInCommand(instance));
}

/**
 * Whether a check is pending because its host shuts down or has rebooted. Its agent ends that state, with
 * a pass or a failure. A new check is pending too, but has no output.
 */
export function isInReboot({ status, output }: Pick<CheckRow, 'status' | 'output'>): boolean {
  return status === 'pending' && output !== '';
}
