/**
 * The checked, frozen configuration that an agent runs with. It is made from files, flags and defaults; no
 * other part of the agent reads configuration files.
 */
import type { DefaultPolicy } from '../../proto/acl/authorizer.ts';
import type { Endpoint } from '../../proto/host.ts';
import type { CheckDefinition, ServiceDefinition } from '../../proto/schema/definitions.ts';
import type { NotifyConfig } from '../../proto/schema/notify/settings.ts';
import type { GossipConfig } from '../gossip/config.ts';

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error';

/** Gossip timing: `lan` within a site, `wan` between sites, `local` for many agents on one machine. */
export type GossipProfile = 'lan' | 'wan' | 'local';

export type GossipTiming = Partial<
  Pick<
    GossipConfig,
    | 'gossipNodes'
    | 'gossipIntervalMs'
    | 'probeIntervalMs'
    | 'probeTimeoutMs'
    | 'suspicionMultiplier'
    | 'retransmitMultiplier'
  >
>;

export interface StatusPageConfig {
  readonly title: string;
  readonly groups: ReadonlyArray<{
    readonly name: string;
    /** `service` is the name in the catalog, `name` the published one. */
    readonly services: ReadonlyArray<{ readonly service: string; readonly name: string }>;
  }>;
  /** Newest first. Times are RFC 3339; `end` is '' if it is not known. */
  readonly incidents: ReadonlyArray<Readonly<Record<'title' | 'text' | 'start' | 'end', string>>>;
}

/** Ports that this agent opens. 0 lets the system choose a port; -1 disables the listener. */
export interface AgentPorts {
  /** HTTP API and page. */
  readonly http: number;
  /** The same over TLS. */
  readonly https: number;
  /** The page and the reads that it needs, without TLS; changes are refused. */
  readonly readOnly: number;
  /** Only the public status page, without TLS. */
  readonly statusPage: number;
  /** Gossip, UDP and TCP. */
  readonly serf: number;
  /** Server RPC. Client agents only connect to it. */
  readonly server: number;
  /** DNS, UDP and TCP. */
  readonly dns: number;
}

/** Certificates for RPC. Paths are absolute; '' if not set. */
export interface TlsConfig {
  readonly caFile: string;
  /** Folder of CA certificates; used if `caFile` is not set. */
  readonly caPath: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly verifyIncoming: boolean;
  readonly verifyOutgoing: boolean;
  readonly verifyServerHostname: boolean;
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  /** In the format of `node:tls`; '' for its default. */
  readonly ciphers: string;
  /** Domain in server certificates made for Consul: `server.DATACENTER.DOMAIN`. */
  readonly domain: string;
}

/** Certificates of the HTTP API. A client certificate has to be signed by the CA. */
export type HttpsConfig = Pick<
  TlsConfig,
  'caFile' | 'caPath' | 'certFile' | 'keyFile' | 'minVersion' | 'ciphers'
>;

/** `dns_config`. TTLs are in seconds. */
export interface DnsConfig {
  readonly nodeTtl: number;
  /** By service name; `web*` is a prefix, and `*` is for all services. */
  readonly serviceTtl: Readonly<Record<string, number>>;
  /** Leave out instances with a warning, not only critical ones. */
  readonly onlyPassing: boolean;
  /** Any server may answer, and without one the agent answers from what it last read. */
  readonly allowStale: boolean;
  /** Maximum age of such an answer. */
  readonly maxStaleMs: number;
  /** Maximum number of records in a UDP answer to a client without EDNS; 0: as many as fit. */
  readonly udpAnswerLimit: number;
  /** Maximum number of addresses in any answer, selected at random; 0: no limit. */
  readonly aRecordLimit: number;
  /** Set the TC flag when records were left out, so that the client repeats the query over TCP. */
  readonly truncate: boolean;
  /** Add the metadata of a node as TXT records to its addresses. */
  readonly nodeMetaTxt: boolean;
  readonly recursorTimeoutMs: number;
  /** In seconds. `minTtl` is how long resolvers keep negative answers. */
  readonly soa: {
    readonly refresh: number;
    readonly retry: number;
    readonly expire: number;
    readonly minTtl: number;
  };
}

/** A handler that runs when the response of an API path has changed. */
export interface WatchConfig {
  readonly type: string;
  /** Path and query of the HTTP API. */
  readonly path: string;
  /** ACL token; must not be shown. */
  readonly token: string;
  readonly handler: WatchHandler;
}

export type WatchHandler =
  | { readonly type: 'script'; readonly args: readonly string[] }
  | {
      readonly type: 'http';
      readonly url: string;
      readonly method: string;
      readonly headers: Readonly<Record<string, readonly string[]>>;
      readonly timeoutMs: number;
      readonly tlsSkipVerify: boolean;
    };

/** Access control (`acl`). */
export interface AclConfig {
  readonly defaultPolicy: DefaultPolicy;
  /** What a token may do when no server answers; the last two use its last known rights. */
  readonly downPolicy: 'allow' | 'deny' | 'extend-cache' | 'async-cache';
  /** How long the rights of a token are used without asking a server. */
  readonly tokenTtlMs: number;
  /** Tokens that API clients set for this agent survive a restart. */
  readonly keepsTokens: boolean;
}

/** Secrets of tokens; '' if not set. They must not be shown. */
export interface AclTokens {
  /** Created by the servers. */
  readonly initialManagement: string;
  /** For what this agent writes itself; '' for `default`. */
  readonly agent: string;
  /** For requests without a token. */
  readonly default: string;
  /** For DNS queries; '' for `default`. */
  readonly dns: string;
  /** May manage this agent, also without a server. */
  readonly agentRecovery: string;
}

export interface AgentConfig {
  readonly nodeName: string;
  /**
   * UUID set with `node_id`. Null: the agent uses the id in its data directory, which it creates at the first
   * start.
   */
  readonly nodeId: string | null;
  readonly nodeMeta: Readonly<Record<string, string>>;
  readonly datacenter: string;
  /** Address for gossip; servers also listen for RPC on this host. */
  readonly bind: Endpoint;
  /** Address that other members use to reach this agent; never an unspecified address. */
  readonly advertise: Endpoint;
  /** Addresses of the HTTP API; at least one. */
  readonly clientHosts: readonly string[];
  /** Addresses of the HTTP API over TLS; at least one. */
  readonly httpsHosts: readonly string[];
  /** Addresses of the read-only listener; at least one. */
  readonly readOnlyHosts: readonly string[];
  readonly statusPageHosts: readonly string[];
  /** Null: this agent publishes no status page. */
  readonly statusPage: StatusPageConfig | null;
  /** Addresses of the DNS server; at least one. */
  readonly dnsHosts: readonly string[];
  /** Domains that the DNS server answers, in lower case without a final dot. The first one is `domain`. */
  readonly dnsDomains: readonly string[];
  readonly dns: DnsConfig;
  /** Name servers for all other domains. */
  readonly recursors: readonly Endpoint[];
  readonly ports: AgentPorts;
  /** Headers added to every HTTP response. */
  readonly responseHeaders: Readonly<Record<string, string>>;
  /** The HTTP API refuses paths that start with one of these. */
  readonly blockedEndpoints: readonly string[];
  /** Networks (CIDR) whose clients may send write requests; empty: all. */
  readonly writeNetworks: readonly string[];
  /** Maximum number of HTTP connections from one address; 0: no limit. */
  readonly httpConnectionsPerClientMax: number;
  /** Absolute path. Null: everything stays in memory (`--dev`). */
  readonly dataDir: string | null;
  readonly dev: boolean;
  readonly server: boolean;
  /** Number of servers to wait for before bootstrapping a cluster; 0: never bootstrap. */
  readonly bootstrapExpect: number;
  /** `host`, `host:port`, `[::1]:port` or `::1`. The default port is the gossip port. */
  readonly retryJoin: readonly string[];
  readonly retryIntervalMs: number;
  /** Addresses to join once at start, without retries. */
  readonly startJoin: readonly string[];
  /** Gossip key: 16, 24 or 32 bytes in base64. */
  readonly encrypt: string | null;
  /** Store installed and rotated gossip keys on disk and load them after a restart. */
  readonly keepsKeyring: boolean;
  /** Null: RPC uses plain TCP. */
  readonly tls: TlsConfig | null;
  /** Null: there is no HTTPS listener. */
  readonly https: HttpsConfig | null;
  /** The HTTP API over TLS requires a client certificate. */
  readonly httpsVerifyIncoming: boolean;
  /** Null: access control is off, and every client may do everything. */
  readonly acl: AclConfig | null;
  readonly aclTokens: AclTokens;
  readonly logLevel: LogLevel;
  readonly logJson: boolean;
  /** Reload when a configuration file changes. */
  readonly autoReload: boolean;
  /** Checks of the node. Checks of a service are in its definition. */
  readonly checks: readonly CheckDefinition[];
  readonly services: readonly ServiceDefinition[];
  readonly watches: readonly WatchConfig[];
  /** Notifications about problems; null without `notify`, and on agents that are no servers. */
  readonly notify: NotifyConfig | null;
  /** Allow script checks from files and from the HTTP API. */
  readonly enableScriptChecks: boolean;
  /** Allow script checks from configuration files. */
  readonly enableLocalScriptChecks: boolean;
  /** Maximum output kept per run, in bytes. */
  readonly checkOutputBytesMax: number;
  /** Status that Consul's API reports for a check without a result. */
  readonly pendingStatus: 'passing' | 'warning' | 'critical';
  readonly discardCheckOutput: boolean;
  /** Multiplier for Raft timeouts, 1 to 10. */
  readonly raftMultiplier: number;
  /** Time after which a failed member is removed. */
  readonly reconnectTimeoutMs: number;
  /** Leave the cluster on SIGTERM, so that other members do not report a failure. */
  readonly leaveOnTerminate: boolean;
  readonly gossipProfile: GossipProfile;
  /** Changes to the gossip profile (`gossip_lan`). */
  readonly gossipTiming: GossipTiming;
  /** Packets with another label are dropped, so that two clusters do not merge; '' for none. */
  readonly gossipLabel: string;
  /** Treat a refused TCP connection to the gossip port as evidence that the agent has stopped. */
  readonly gossipCrashDetection: boolean;
  /** Retention of the event log on servers. An event is removed when it exceeds either limit. */
  readonly eventsKeptMax: number;
  readonly eventsKeptMs: number;
  /** Limits of the journal, which keeps changes while no server is reachable. */
  readonly journalRecordsMax: number;
  readonly journalBytesMax: number;
  /** Values from `${env:…}` and `${file:…}`. They must not appear in any output. */
  readonly secrets: readonly string[];
  /** Files and folders to read again on reload, in order. */
  readonly configPaths: readonly string[];
}
