/**
 * Compares two configurations: which definitions changed, which settings take effect on reload, and which
 * need a restart. Pure functions.
 */
import { isDeepStrictEqual } from 'node:util';
import type { CheckDefinition, ServiceDefinition } from '../../../proto/schema/definitions.ts';
import type { AgentConfig } from '../agent-config.ts';

export interface DefinitionChange {
  readonly item: 'check' | 'service';
  readonly id: string;
  readonly change: 'added' | 'changed' | 'removed';
}

export interface ConfigDifference {
  /** Services come before checks. A check of a service is a separate item. */
  readonly items: readonly DefinitionChange[];
  /** Configuration keys that took effect. */
  readonly live: readonly string[];
  /** Configuration keys that keep their old value until the agent restarts. */
  readonly restart: readonly string[];
}

type Setting = Exclude<keyof AgentConfig, 'checks' | 'services' | 'secrets' | 'configPaths'>;

/** A setting without a line here is a compile error. */
const settings: Readonly<Record<Setting, readonly [key: string, when: 'live' | 'restart']>> = {
  nodeName: ['node_name', 'restart'],
  nodeId: ['node_id', 'restart'],
  nodeMeta: ['node_meta', 'restart'],
  datacenter: ['datacenter', 'restart'],
  bind: ['bind_addr', 'restart'],
  advertise: ['advertise_addr', 'restart'],
  clientHosts: ['client_addr', 'restart'],
  httpsHosts: ['addresses.https', 'restart'],
  readOnlyHosts: ['addresses.read_only', 'restart'],
  statusPageHosts: ['addresses.status_page', 'restart'],
  statusPage: ['status_page', 'live'],
  dnsHosts: ['addresses.dns', 'restart'],
  dnsDomains: ['domain', 'live'],
  dns: ['dns_config', 'live'],
  recursors: ['recursors', 'live'],
  ports: ['ports', 'restart'],
  responseHeaders: ['http_config.response_headers', 'restart'],
  blockedEndpoints: ['http_config.block_endpoints', 'live'],
  writeNetworks: ['http_config.allow_write_http_from', 'live'],
  httpConnectionsPerClientMax: ['limits.http_max_conns_per_client', 'live'],
  dataDir: ['data_dir', 'restart'],
  dev: ['dev', 'restart'],
  server: ['server', 'restart'],
  bootstrapExpect: ['bootstrap_expect', 'restart'],
  retryJoin: ['retry_join', 'live'],
  retryIntervalMs: ['retry_interval', 'live'],
  startJoin: ['start_join', 'restart'],
  encrypt: ['encrypt', 'restart'],
  keepsKeyring: ['disable_keyring_file', 'restart'],
  tls: ['tls', 'live'],
  https: ['tls.https', 'live'],
  httpsVerifyIncoming: ['tls.https.verify_incoming', 'restart'],
  acl: ['acl', 'restart'],
  aclTokens: ['acl.tokens', 'live'],
  logLevel: ['log_level', 'live'],
  logJson: ['log_json', 'restart'],
  autoReload: ['auto_reload_config', 'live'],
  watches: ['watches', 'live'],
  notify: ['notify', 'live'],
  enableScriptChecks: ['enable_script_checks', 'live'],
  enableLocalScriptChecks: ['enable_local_script_checks', 'live'],
  checkOutputBytesMax: ['check_output_max_size', 'live'],
  pendingStatus: ['pending_status', 'live'],
  discardCheckOutput: ['discard_check_output', 'live'],
  raftMultiplier: ['performance.raft_multiplier', 'restart'],
  reconnectTimeoutMs: ['reconnect_timeout', 'restart'],
  leaveOnTerminate: ['leave_on_terminate', 'live'],
  gossipProfile: ['gossip_profile', 'restart'],
  gossipTiming: ['gossip_lan', 'restart'],
  gossipLabel: ['gossip_label', 'restart'],
  gossipCrashDetection: ['gossip_crash_detection', 'restart'],
  eventsKeptMax: ['event_log.max_events', 'restart'],
  eventsKeptMs: ['event_log.max_age', 'restart'],
  journalRecordsMax: ['journal.max_records', 'restart'],
  journalBytesMax: ['journal.max_bytes', 'restart'],
};

/** The changed configuration keys. */
export function compareSettings(
  before: AgentConfig,
  after: AgentConfig,
): Pick<ConfigDifference, 'live' | 'restart'> {
  const changed = (Object.keys(settings) as Setting[]).filter(
    (setting) => !isDeepStrictEqual(before[setting], after[setting]),
  );
  const keys = (when: 'live' | 'restart') =>
    changed.filter((setting) => settings[setting][1] === when).map((setting) => settings[setting][0]);
  return { live: keys('live'), restart: keys('restart') };
}

/** Registered services and checks; `checks` includes those of services. */
export type Registered = Pick<AgentConfig, 'services' | 'checks'>;

/**
 * Changes of services and checks. Compares what is registered, not the files: a reload restores a definition
 * that an API client has deregistered.
 */
export function diffDefinitions(before: Registered, after: Registered): DefinitionChange[] {
  return [
    ...comparedItems('service', before.services.map(withoutChecks), after.services.map(withoutChecks)),
    ...comparedItems('check', before.checks, after.checks),
  ];
}

/** `after`, but with the old values of settings that need a restart. */
export function applyReloadable(before: AgentConfig, after: AgentConfig): AgentConfig {
  const kept = (Object.keys(settings) as Setting[]).filter((setting) => settings[setting][1] === 'restart');
  return Object.freeze({
    ...after,
    ...Object.fromEntries(kept.map((setting) => [setting, before[setting]])),
  });
}

/** All checks of a configuration, including those of services. */
export function allChecks(config: Pick<AgentConfig, 'checks' | 'services'>): readonly CheckDefinition[] {
  return [...config.checks, ...config.services.flatMap((service) => service.checks)];
}

function withoutChecks({ checks: _, ...service }: ServiceDefinition): Omit<ServiceDefinition, 'checks'> {
  return service;
}

function comparedItems<Item extends { readonly id: string }>(
  item: DefinitionChange['item'],
  before: readonly Item[],
  after: readonly Item[],
): DefinitionChange[] {
  const earlierItems = new Map(before.map((one) => [one.id, one]));
  const later = new Map(after.map((one) => [one.id, one]));
  const changes: DefinitionChange[] = [];
  for (const id of earlierItems.keys()) if (!later.has(id)) changes.push({ item, id, change: 'removed' });
  for (const [id, one] of later) {
    const earlier = earlierItems.get(id);
    if (earlier === undefined) changes.push({ item, id, change: 'added' });
    else if (!isDeepStrictEqual(earlier, one)) changes.push({ item, id, change: 'changed' });
  }
  return changes;
}
