/**
 * Converts the merged tree to `AgentConfig`: milliseconds, absolute paths, typed lists. The tree contains all
 * defaults and is valid, so a missing value or a wrong type is a bug.
 */
import { resolve as resolvePath } from 'node:path';
import { assert } from '../../proto/assert.ts';
import { parseAddress } from '../../proto/text/address.ts';
import { parseDuration } from '../../proto/text/duration.ts';
import type { AgentConfig, DnsConfig, GossipProfile, LogLevel } from './agent-config.ts';
import { deepFreeze } from './deep-freeze.ts';
import type { Definitions } from './definitions/definitions.ts';
import { resolveAcl, resolveAclTokens } from './settings/acl.ts';
import { gossipTiming } from './settings/gossip-timing.ts';
import { resolveNotify } from './settings/notify.ts';
import { resolveStatusPage } from './settings/status-page.ts';
import { resolveHttps, resolveTls } from './settings/tls.ts';
import { resolveWatches } from './settings/watches.ts';
import { collectSecrets } from './sources/env-and-file-refs.ts';
import { type Path, type SourceObject, toPlain, valueAt } from './sources/source-tree.ts';

export interface ResolveOptions {
  readonly dev: boolean;
  /** Base folder for a relative `data_dir`. */
  readonly folder: string;
  readonly configPaths: readonly string[];
}

export function resolveConfig(
  tree: SourceObject,
  definitions: Definitions,
  options: ResolveOptions,
): AgentConfig {
  const read = reader(tree);
  const ports = {
    http: read.number('ports', 'http'),
    https: read.number('ports', 'https'),
    readOnly: read.number('ports', 'read_only'),
    statusPage: read.number('ports', 'status_page'),
    serf: read.number('ports', 'serf_lan'),
    server: read.number('ports', 'server'),
    dns: read.number('ports', 'dns'),
  };
  const config: AgentConfig = {
    nodeName: read.text('node_name'),
    nodeId: read.textOrNull('node_id')?.toLowerCase() ?? null,
    nodeMeta: read.texts('node_meta'),
    datacenter: read.text('datacenter').toLowerCase(),
    bind: { host: read.text('bind_addr'), port: ports.serf },
    advertise: { host: read.text('advertise_addr'), port: ports.serf },
    clientHosts: hostsOf(read, 'http'),
    httpsHosts: hostsOf(read, 'https'),
    readOnlyHosts: hostsOf(read, 'read_only'),
    statusPageHosts: hostsOf(read, 'status_page'),
    statusPage: resolveStatusPage(tree),
    dnsHosts: hostsOf(read, 'dns'),
    dnsDomains: [read.text('domain'), read.textOrNull('alt_domain') ?? ''].flatMap((domain) =>
      domain === '' ? [] : [domain.toLowerCase().replace(/\.$/, '')],
    ),
    dns: resolveDns(read),
    recursors: read.list('recursors').map((text) => parseAddress(text, 53)),
    ports,
    responseHeaders: read.texts('http_config', 'response_headers'),
    blockedEndpoints: read.list('http_config', 'block_endpoints'),
    writeNetworks: read.list('http_config', 'allow_write_http_from'),
    httpConnectionsPerClientMax: read.number('limits', 'http_max_conns_per_client'),
    dataDir: options.dev ? null : resolvePath(options.folder, read.text('data_dir')),
    dev: options.dev,
    server: read.boolean('server'),
    bootstrapExpect: read.number('bootstrap_expect'),
    retryJoin: read.list('retry_join'),
    retryIntervalMs: read.durationMs('retry_interval'),
    startJoin: read.list('start_join'),
    encrypt: read.textOrNull('encrypt'),
    keepsKeyring: !read.boolean('disable_keyring_file'),
    tls: resolveTls(tree, options.folder),
    ...resolveHttps(tree, options.folder, ports.https),
    acl: resolveAcl(tree, read.durationMs),
    aclTokens: resolveAclTokens(tree),
    logLevel: read.text('log_level').toLowerCase().replace(/^err$/, 'error') as LogLevel,
    logJson: read.boolean('log_json'),
    autoReload: read.boolean('auto_reload_config'),
    checks: definitions.checks,
    services: definitions.services,
    watches: resolveWatches(tree),
    notify: read.boolean('server') ? resolveNotify(tree) : null,
    enableScriptChecks: read.boolean('enable_script_checks'),
    enableLocalScriptChecks: read.boolean('enable_local_script_checks'),
    checkOutputBytesMax: read.number('check_output_max_size'),
    pendingStatus: read.text('pending_status') as AgentConfig['pendingStatus'],
    discardCheckOutput: read.boolean('discard_check_output'),
    raftMultiplier: read.number('performance', 'raft_multiplier'),
    reconnectTimeoutMs: read.durationMs('reconnect_timeout'),
    leaveOnTerminate: read.boolean('leave_on_terminate'),
    gossipProfile: read.text('gossip_profile') as GossipProfile,
    gossipTiming: gossipTiming(tree),
    gossipLabel: read.text('gossip_label'),
    gossipCrashDetection: read.boolean('gossip_crash_detection'),
    eventsKeptMax: read.number('event_log', 'max_events'),
    eventsKeptMs: read.durationMs('event_log', 'max_age'),
    journalRecordsMax: read.number('journal', 'max_records'),
    journalBytesMax: read.number('journal', 'max_bytes'),
    secrets: [...new Set(collectSecrets(tree))],
    configPaths: options.configPaths,
  };
  return deepFreeze(config);
}

function resolveDns(read: ReturnType<typeof reader>): DnsConfig {
  const seconds = (...path: string[]) => Math.floor(read.durationMs('dns_config', ...path) / 1000);
  const soa = (key: string) => read.number('dns_config', 'soa', key);
  return {
    nodeTtl: seconds('node_ttl'),
    serviceTtl: Object.fromEntries(
      Object.keys(read.texts('dns_config', 'service_ttl')).map((name) => [
        name.toLowerCase(),
        seconds('service_ttl', name),
      ]),
    ),
    onlyPassing: read.boolean('dns_config', 'only_passing'),
    allowStale: read.boolean('dns_config', 'allow_stale'),
    maxStaleMs: read.durationMs('dns_config', 'max_stale'),
    udpAnswerLimit: read.number('dns_config', 'udp_answer_limit'),
    aRecordLimit: read.number('dns_config', 'a_record_limit'),
    truncate: read.boolean('dns_config', 'enable_truncate'),
    nodeMetaTxt: read.boolean('dns_config', 'enable_additional_node_meta_txt'),
    recursorTimeoutMs: read.durationMs('dns_config', 'recursor_timeout'),
    soa: { refresh: soa('refresh'), retry: soa('retry'), expire: soa('expire'), minTtl: soa('min_ttl') },
  };
}

/** Typed access to the tree. */
function reader(tree: SourceObject) {
  function value<T>(path: Path, fits: (found: unknown) => found is T): T {
    const found = valueAt(tree, path);
    const plain = found === undefined ? undefined : toPlain(found);
    assert(fits(plain), `the configuration has no usable ${path.join('.')}`);
    return plain;
  }
  const isText = (found: unknown) => typeof found === 'string';
  return {
    text: (...path: string[]): string => value(path, isText),
    textOrNull: (...path: string[]): string | null => (valueAt(tree, path) ? value(path, isText) : null),
    number: (...path: string[]): number => value(path, (found) => typeof found === 'number'),
    boolean: (...path: string[]): boolean => value(path, (found) => typeof found === 'boolean'),
    list: (...path: string[]): readonly string[] =>
      valueAt(tree, path) ? value(path, (found): found is string[] => Array.isArray(found)) : [],
    texts: (...path: string[]): Readonly<Record<string, string>> =>
      valueAt(tree, path)
        ? { ...value(path, (found): found is Record<string, string> => typeof found === 'object') }
        : {},
    durationMs: (...path: string[]): number => {
      const parsed = parseDuration(value(path, isText));
      assert(parsed.ok, `${path.join('.')} is not a duration`);
      return parsed.ms;
    },
  };
}

/** Of one of the `addresses`; default: `client_addr`. */
function hostsOf(read: ReturnType<typeof reader>, listener: string): readonly string[] {
  const text = read.textOrNull('addresses', listener) ?? read.text('client_addr');
  const words = text.split(/\s+/).filter((word) => word !== '');
  return [...new Set(words.map((word) => (word === 'localhost' ? '127.0.0.1' : word)))];
}
