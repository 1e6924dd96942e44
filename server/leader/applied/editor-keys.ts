/**
 * The keys of a check that an editor may use. A key that is not listed here is refused and hidden, so a new
 * key or check type is closed to editors until somebody adds it.
 */
import { isRecord } from '../../../proto/encoding/type-guards.ts';

/**
 *     neutral   changes neither the request nor what the result reveals of the response
 *     public    part of the request, and no secret
 *     secret    part of the request, and can contain a secret
 */
type KeyClass = 'neutral' | 'public' | 'secret';

const keysByClass: Readonly<Record<KeyClass, string>> = {
  neutral: `id name notes labels depends_on interval timeout retry_interval recovery_interval
    recovery_interval_max cron timezone success_before_passing failures_before_warning
    failures_before_critical stale_after start_period warning critical`,
  public: `method disable_redirects cache_bust assert tcp tcp_use_tls udp grpc grpc_use_tls h2ping icmp dns
    h2ping_use_tls dns_type dns_server dns_expect tls starttls tls_server_name tls_skip_verify tls_allow_legacy
    snmp snmp_user snmp_auth_protocol snmp_priv_protocol snmp_context snmp_oid snmp_row snmp_expect
    snmp_percent_of snmp_rate snmp_decimal_comma snmp_lower_is_worse`,
  secret: 'http header body snmp_community snmp_auth_password snmp_priv_password',
};

/** Gives all spellings of a key the same form, such as `TLSSkipVerify` and `tls_skip_verify`. */
export function folded(key: string): string {
  return key.toLowerCase().replaceAll('_', '');
}

const classes = new Map(
  Object.entries(keysByClass).flatMap(([name, keys]) =>
    keys.split(/\s+/).map((key) => [folded(key), name as KeyClass] as const),
  ),
);

/** Returns undefined if only an operator may use the key with this value. */
export function classOf(key: string, value: unknown): KeyClass | undefined {
  return folded(key) === 'proxy' && value === 'none' ? 'public' : classes.get(folded(key));
}

/** Returns the entries of an object without those that are null, which the parser ignores too. */
export function entriesOf(value: unknown): Array<[key: string, value: unknown]> {
  return isRecord(value) ? Object.entries(value).filter(([, item]) => item !== null) : [];
}

/** Finds the key `name` in any spelling. */
export function entryOf(value: unknown, name: string): [key: string, value: unknown] {
  return entriesOf(value).find(([key]) => folded(key) === folded(name)) ?? [name, undefined];
}

/** Returns the checks of a target as they were written, and the spelling of their key. */
export function checksOf(target: unknown): [key: string, checks: unknown[]] {
  const [key, checks] = entryOf(target, 'checks');
  return [key, Array.isArray(checks) ? checks : []];
}
