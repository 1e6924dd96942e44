/**
 * Keys of Consul's agent configuration that rollcall does not support, up to Consul 2.1. Most only cause a
 * warning. Keys that turn on a security feature are errors, because the agent would be less secure than its
 * configuration says. Listing a block covers all keys inside it.
 */

import type { Problems } from '../problems.ts';
import {
  formatPath,
  map,
  mapValues,
  type Path,
  pathInFile,
  placeOfKey,
  plainAt,
  type SourceNode,
  type SourceObject,
  toPlain,
  valueAt,
} from '../sources/source-tree.ts';

const groups: Readonly<Record<string, string>> = {
  '': `
    acl_agent_master_token acl_agent_token acl_datacenter acl_default_policy acl_down_policy
    acl_enable_key_list_policy acl_enforce_version_8 acl_ignored acl_master_token acl_replication_token acl_token acl_ttl
    advertise_addr_ipv4 advertise_addr_ipv6 advertise_addr_wan advertise_addr_wan_ipv4 advertise_addr_wan_ipv6
    advertise_reconnect_timeout audit auto_config auto_encrypt autopilot
    cache check_update_interval cloud config_entries connect default_intention_policy
    default_query_time disable_anonymous_signature disable_coordinates disable_host_node_id
    disable_http_unprintable_char_filter disable_kv_key_validation disable_remote_exec disable_update_check
    discovery_max_stale enable_acl_replication enable_agent_tls_for_checks
    enable_central_service_config enable_debug enable_syslog enable_xds_load_balancing encrypt_verify_incoming encrypt_verify_outgoing
    experiments feature_gates global_registry gossip_wan license_path locality log_file
    log_rotate_bytes log_rotate_duration log_rotate_max_files max_query_time non_voting_server partition
    peering pid_file primary_datacenter primary_gateways primary_gateways_interval protocol raft_boltdb
    raft_logstore raft_protocol raft_snapshot_interval raft_snapshot_threshold raft_trailing_logs read_replica
    reconnect_timeout_wan recursor rejoin_after_leave reporting retry_interval_wan retry_join_wan
    retry_max retry_max_wan rpc rpc_protocol segment segments serf_lan serf_lan_allowed_cidrs serf_wan
    serf_wan_allowed_cidrs server_name server_rejoin_age_max session_ttl_min skip_leave_on_interrupt
    snapshot_agent start_join_wan syslog_facility tagged_addresses telemetry
    tls_prefer_server_cipher_suites token translate_wan_addrs ui ui_config ui_content_path ui_dir unix_sockets
    use_streaming_backend version xds`,
  acl: 'disabled_ttl enable_key_list_policy enable_token_replication msp_disable_bootstrap policy_ttl role_ttl',
  'acl.tokens': 'config_file_service_registration managed_service_provider replication',
  addresses: 'grpc grpc_tls',
  dns_config: 'cache_max_age disable_compression prefer_namespace recursor_strategy use_cache',
  http_config: 'idle_timeout max_header_bytes read_header_timeout read_timeout use_cache write_timeout',
  limits: `https_handshake_timeout kv_max_value_size request_limits rpc_client_timeout rpc_handshake_timeout
    rpc_max_burst rpc_max_conns_per_client rpc_rate txn_max_req_len`,
  ports: `expose_max_port expose_min_port grpc grpc_tls proxy_max_port proxy_min_port rpc serf_wan
    sidecar_max_port sidecar_min_port`,
  tls: 'grpc',
  'tls.defaults': 'tls_ecdh_curves use_auto_cert',
  'tls.internal_rpc': 'tls_ecdh_curves use_auto_cert',
  'tls.https': 'tls_ecdh_curves use_auto_cert',
  performance:
    'enable_xds_load_balancing grpc_keepalive_interval grpc_keepalive_timeout leave_drain_time rpc_hold_timeout',
};

const known = new Map(
  Object.entries(groups).map(([group, words]) => [group, new Set(words.trim().split(/\s+/))] as const),
);

/** Whether Consul has this key in this block and rollcall does not. `''` is the top level. */
export function isConsulKey(block: string, key: string): boolean {
  return known.get(block)?.has(key) ?? false;
}

/** The keys in this block that only Consul has. */
export function consulKeysOf(block: string): readonly string[] {
  return [...(known.get(block) ?? [])];
}

interface Protection {
  readonly path: Path;
  /** Whether this value of the key turns on Consul's security feature. */
  readonly asks: (value: unknown) => boolean;
  /** What is missing in rollcall, and what the operator can do. */
  readonly message: string;
}

const isOn = (value: unknown) => value !== false && value !== 'false';
const isFilled = (value: unknown) => (Array.isArray(value) ? value.length > 0 : value !== '');
const isPositive = (value: unknown) => Number(value) > 0;

const noCertificates =
  'hosts get their certificates with `rollcall init` on the first server and `rollcall enroll TOKEN` on the others: use these, or name your own certificates in tls.defaults, and remove this key';
const noRateLimit =
  'rate limits for requests to servers are not supported: remove this key to start without them';
const noSegments =
  'network segments are not supported: use gossip_label or separate datacenters, and remove this key';

const protections: readonly Protection[] = [
  {
    path: ['audit', 'enabled'],
    asks: isOn,
    message: 'audit logs are not supported: remove this key to start without one',
  },
  { path: ['auto_config', 'enabled'], asks: isOn, message: noCertificates },
  { path: ['auto_config', 'authorization', 'enabled'], asks: isOn, message: noCertificates },
  { path: ['auto_encrypt', 'tls'], asks: isOn, message: noCertificates },
  { path: ['auto_encrypt', 'allow_tls'], asks: isOn, message: noCertificates },
  {
    path: ['enable_agent_tls_for_checks'],
    asks: isOn,
    message:
      'checks do not use the certificates of the agent: set tls_ca_file, tls_cert_file and tls_key_file in the checks, and remove this key',
  },
  {
    path: ['limits', 'request_limits', 'mode'],
    asks: (value) => value !== 'disabled' && value !== '',
    message: noRateLimit,
  },
  { path: ['limits', 'rpc_rate'], asks: isPositive, message: noRateLimit },
  {
    path: ['limits', 'rpc_max_conns_per_client'],
    asks: isPositive,
    message:
      'only connections that have not authenticated are limited by address here, and that limit is fixed; remove this key',
  },
  { path: ['partition'], asks: (value) => value !== '' && value !== 'default', message: noSegments },
  { path: ['segment'], asks: isFilled, message: noSegments },
  { path: ['segments'], asks: isFilled, message: noSegments },
  {
    path: ['serf_lan'],
    asks: isFilled,
    message: 'gossip and server RPC use the same address: set bind_addr instead',
  },
  {
    path: ['serf_lan_allowed_cidrs'],
    asks: isFilled,
    message:
      'gossip takes members from every network here; set encrypt, filter ports.serf_lan in a firewall, and remove this key',
  },
  {
    path: ['tls', 'grpc', 'verify_incoming'],
    asks: isOn,
    message: 'there is no gRPC API: remove this key',
  },
];

/** Consul settings that describe what rollcall always does. With these values they cause no warning. */
const always: ReadonlyArray<readonly [key: string, value: unknown]> = [
  ['disable_anonymous_signature', true],
  ['disable_remote_exec', true],
  ['disable_update_check', true],
  ['encrypt_verify_incoming', true],
  ['encrypt_verify_outgoing', true],
];

/** Returns the part of one file's settings that consists of keys that only Consul has. */
export function consulPart(settings: SourceObject): SourceObject {
  const visit = (tree: SourceObject, path: Path): SourceObject =>
    mapValues(tree, (value, key) => {
      if (isConsulKey(formatPath(path), key)) return lowered(value);
      if (value.kind !== 'map' || !known.has(formatPath([...path, key]))) return null;
      return visit(value, [...path, key]);
    });
  return visit(settings, []);
}

/** Converts all keys of a map to lower case, because Consul ignores the case of keys in its blocks. */
function lowered(value: SourceNode): SourceNode {
  if (value.kind !== 'map') return value;
  const entries = [...value.entries].map(
    ([key, entry]) => [key.toLowerCase(), { ...entry, value: lowered(entry.value) }] as const,
  );
  return map(entries, value.at);
}

/**
 * Reports each unsupported Consul key once, at the file that sets it. `part` is the merged result of
 * `consulPart`.
 */
export function reportConsulKeys(part: SourceObject, problems: Problems): void {
  const reported = new Set<string>();
  for (const { path, asks, message } of protections) {
    const value = valueAt(part, path);
    if (value === undefined || !asks(toPlain(value))) continue;
    problems.error(placeOfKey(part, path), pathInFile(value, path), message);
    reported.add(formatPath(path.slice(0, isConsulKey('', String(path[0])) ? 1 : 2)));
  }
  reportOldAclKeys(part, problems, reported);
  const visit = (tree: SourceObject, path: Path) => {
    for (const [key, { keyAt, value }] of tree.entries) {
      const inner = [...path, key];
      if (!isConsulKey(formatPath(path), key)) visit(value as SourceObject, inner);
      else if (!reported.has(formatPath(inner)) && !holdsAnyway(inner, value)) {
        problems.warning(keyAt, inner, 'is a key of Consul that rollcall does not support; it has no effect');
      }
    }
  };
  visit(part, []);
}

function holdsAnyway(path: Path, value: SourceNode): boolean {
  return always.some(([key, wanted]) => formatPath(path) === key && toPlain(value) === wanted);
}

/**
 * Reports Consul's old top-level ACL keys, such as `acl_default_policy`, as errors. Ignoring them would give
 * the agent different access control than its configuration says.
 */
function reportOldAclKeys(part: SourceObject, problems: Problems, reported: Set<string>): void {
  for (const key of part.entries.keys()) {
    const value = plainAt(part, [key]);
    if (
      !/^(acl_.*|token)$/.test(key) ||
      (key !== 'acl_ignored' && [false, '', 'allow'].includes(value as string))
    )
      continue;
    reported.add(key);
    const message =
      key === 'acl_ignored'
        ? 'no longer exists, because access control works now: remove this key, and check what `acl` says, since it takes effect'
        : 'is an old key of Consul for access control: use `acl` with enabled, default_policy and tokens';
    problems.error(placeOfKey(part, [key]), [key], message);
  }
}
