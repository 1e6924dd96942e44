/**
 * Finds keys that have no effect in the check in which they are set. Such a key is an error if it exists only
 * in rollcall. A key that Consul also knows is accepted, because Consul's files and API clients often set
 * keys without effect.
 */
import type { CheckSpec } from './check-types.ts';

/** The type-specific check keys that also exist in Consul. */
export const consulTypeKeys: ReadonlySet<string> = new Set([
  'alias_node',
  'alias_service',
  'args',
  'body',
  'disable_redirects',
  'docker_container_id',
  'grpc',
  'grpc_use_tls',
  'h2ping',
  'h2ping_use_tls',
  'header',
  'http',
  'method',
  'os_service',
  'shell',
  'tcp',
  'tcp_use_tls',
  'tls_server_name',
  'tls_skip_verify',
  'ttl',
  'udp',
]);

/** Keys that change the interval after a bad result. */
export const intervalKeys = ['retry_interval', 'recovery_interval', 'recovery_interval_max'] as const;
const scheduleKeys = ['cron', 'timezone', 'stale_after', ...intervalKeys];
const tlsOnlyKeys = ['tls_allow_legacy', 'tls_ca_file', 'tls_cert_file', 'tls_key_file'];

/**
 * Returns the rollcall-only keys that would have no effect on this check, each with its error message. For
 * example, `timezone` has no effect without `cron`.
 */
export function unusedKeys(spec: CheckSpec, hasCron: boolean): ReadonlyMap<string, string> {
  const unused = new Map<string, string>();
  const add = (keys: readonly string[], reason: string) => {
    for (const key of keys) unused.set(key, `has no effect ${reason}`);
  };
  if (spec.type === 'ttl')
    add(
      scheduleKeys,
      'with ttl: a report is due within ttl after the previous one, at any time of day. For a schedule, define the job in cron_jobs with `rollcall apply`',
    );
  else if (spec.type === 'alias' && spec.node === '')
    add(scheduleKeys, 'for an alias of this node, which follows each change at once');
  else if (hasCron) add(intervalKeys, 'with cron: the check runs only at those times');
  else add(['timezone'], 'without cron');
  if ('tls' in spec && spec.tls === null) add(tlsOnlyKeys, `without TLS: set ${spec.type}_use_tls: true`);
  return unused;
}
