/** Default settings, with the keys of a configuration file. Files override them, and flags override files. */
import { fromPlain, type SourceObject } from './sources/source-tree.ts';

const defaults = {
  datacenter: 'dc1',
  // All addresses of the host. `advertise.ts` chooses the one that other members use.
  bind_addr: '0.0.0.0',
  client_addr: '127.0.0.1',
  ports: { http: 8500, https: -1, read_only: -1, status_page: -1, serf_lan: 8301, server: 8300, dns: 8600 },
  domain: 'consul',
  dns_config: {
    node_ttl: '0s',
    only_passing: false,
    allow_stale: true,
    // Ten years, as in Consul.
    max_stale: '87600h',
    // Consul's default is 3. HAProxy does not repeat a truncated answer over TCP and would use only three servers.
    udp_answer_limit: 0,
    a_record_limit: 0,
    // Consul's default is false, so that its clients do not notice missing records.
    enable_truncate: true,
    enable_additional_node_meta_txt: true,
    recursor_timeout: '2s',
    soa: { refresh: 3600, retry: 600, expire: 86_400, min_ttl: 0 },
  },
  limits: { http_max_conns_per_client: 0 },
  disable_keyring_file: false,
  // As in Consul.
  acl: { token_ttl: '30s' },
  server: false,
  bootstrap_expect: 0,
  // Consul waits 30 s. A shorter interval makes the first start of a cluster faster.
  retry_interval: '5s',
  log_level: 'info',
  log_json: false,
  auto_reload_config: false,
  enable_script_checks: false,
  enable_local_script_checks: false,
  // Bytes, as in Consul.
  check_output_max_size: 4096,
  discard_check_output: false,
  pending_status: 'critical',
  // Consul's default is 5, for small machines; it recommends 1 for production.
  performance: { raft_multiplier: 1 },
  reconnect_timeout: '72h',
  leave_on_terminate: true,
  gossip_profile: 'lan',
  gossip_label: '',
  gossip_crash_detection: true,
  // 30 days.
  event_log: { max_events: 1_000_000, max_age: '720h' },
  // 64 MiB.
  journal: { max_records: 100_000, max_bytes: 67_108_864 },
};

/** A cluster of one server on this machine, for trying things out. */
const devDefaults = {
  bind_addr: '127.0.0.1',
  server: true,
  bootstrap_expect: 1,
  gossip_profile: 'local',
};

export const defaultPlace = { file: 'default', line: 0, column: 0 } as const;
const devPlace = { file: '--dev', line: 0, column: 0 } as const;

export function defaultLayer(): SourceObject {
  return fromPlain(defaults, defaultPlace) as SourceObject;
}

export function devLayer(): SourceObject {
  return fromPlain(devDefaults, devPlace) as SourceObject;
}
