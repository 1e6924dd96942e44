/**
 * The table of check types. Whatever agents, servers and the web page must know about a type is read from
 * here, so this file does not import zod. The compiler demands a schema and code for each entry.
 */

/** The resource that a run mostly uses. The agent limits the concurrent runs of each class. */
export type RunClass = 'process' | 'ping' | 'network' | 'host';

interface Common {
  readonly runClass: RunClass;
  /**
   * Set if a check runs a program, or uses the agent's access to something. A check from `rollcall apply`
   * then needs this right in `applied_checks.allow`, and one from the HTTP API needs `enable_script_checks`.
   */
  readonly right?: 'programs' | 'docker' | 'containers' | 'key_files';
  /** Whether the whole output is a reason, so that a new output of a failing check is sent to the servers. */
  readonly isOutputReason?: true;
  /** Of a type that the previous release lacks: the command level that `rollcall apply` needs for it. */
  readonly level?: number;
}

/** Connects to an address, which is `target` in the spec. A target can have such a check. */
interface OfAddress extends Common {
  readonly examines: 'address';
  /** What a form calls the address. */
  readonly label: string;
  /** Whether a run is one request, so that its duration is a response time. */
  readonly isRequest: boolean;
  /** Of several checks, lists show the response time of the one with the lowest rank. */
  readonly rank: number;
}

/** Reads the state of the agent's host. An agent in a container reads it below `host_root`. */
interface OfHost extends Common {
  readonly examines: 'host';
  /** Whether the check would pass or fail without having seen anything where Linux's /proc is missing. */
  readonly needsLinux: boolean;
  /** What an agent in a container must see of the host besides /proc. */
  readonly needsOfHost?: 'mounts' | 'systemd';
}

/** `agent`: what the agent itself knows or may access. `anything`: the definition decides, also for a target. */
interface OfOther extends Common {
  readonly examines: 'agent' | 'anything';
}

export type CheckTypeFacts = OfAddress | OfHost | OfOther;

/** If a definition has keys of several types, the one that comes first here applies, as in Consul. */
// biome-ignore format: one line for each type
const table = {
  docker: { examines: 'host', runClass: 'network', needsLinux: false, needsOfHost: 'systemd', right: 'docker' },
  script: { examines: 'anything', runClass: 'process', right: 'programs' },
  grpc: { examines: 'address', runClass: 'network', label: 'gRPC address', isRequest: true, rank: 2 },
  http: { examines: 'address', runClass: 'network', label: 'URL', isRequest: true, rank: 1 },
  tcp: { examines: 'address', runClass: 'network', label: 'TCP address', isRequest: true, rank: 5 },
  udp: { examines: 'address', runClass: 'network', label: 'UDP address', isRequest: false, rank: 9 },
  h2ping: { examines: 'address', runClass: 'network', label: 'HTTP/2 address', isRequest: true, rank: 3 },
  dns: { examines: 'address', runClass: 'network', label: 'DNS name', isRequest: true, rank: 4 },
  tls: { examines: 'address', runClass: 'network', label: 'TLS address', isRequest: false, rank: 8 },
  icmp: { examines: 'address', runClass: 'ping', label: 'Host', isRequest: false, rank: 7 },
  snmp: { examines: 'address', runClass: 'network', label: 'SNMP address', isRequest: true, rank: 6 },
  ttl: { examines: 'agent', runClass: 'host' },
  alias: { examines: 'agent', runClass: 'network' },
  os_service: { examines: 'host', runClass: 'process', needsLinux: true, needsOfHost: 'systemd', isOutputReason: true },
  container: { examines: 'host', runClass: 'network', needsLinux: false, needsOfHost: 'systemd', right: 'containers', isOutputReason: true },
  // Without a kubeconfig, the check reads the token of the agent's pod.
  kubernetes: { examines: 'agent', runClass: 'network', right: 'key_files', isOutputReason: true },
  disk: { examines: 'host', runClass: 'host', needsLinux: false, needsOfHost: 'mounts', isOutputReason: true },
  memory: { examines: 'host', runClass: 'host', needsLinux: true },
  load: { examines: 'host', runClass: 'host', needsLinux: false },
  bond: { examines: 'host', runClass: 'host', needsLinux: true, isOutputReason: true },
  listeners: { examines: 'host', runClass: 'host', needsLinux: true },
  listening: { examines: 'host', runClass: 'host', needsLinux: true },
  process: { examines: 'host', runClass: 'host', needsLinux: true },
  file_age: { examines: 'host', runClass: 'host', needsLinux: false, needsOfHost: 'mounts' },
  clock: { examines: 'agent', runClass: 'network' },
} as const satisfies Record<string, CheckTypeFacts>;

/** The types that a definition can have. */
export type DefinedTypeName = keyof typeof table;
export const definedTypeNames = Object.keys(table) as readonly DefinedTypeName[];

const facts: ReadonlyMap<string, CheckTypeFacts> = new Map(Object.entries(table));
const ofOtherTypes: CheckTypeFacts = { examines: 'agent', runClass: 'host' };

/** Also accepts the types that no definition has, such as `refused`, `maintenance` or that of a newer agent. */
export function factsOf(type: string): CheckTypeFacts {
  return facts.get(type) ?? ofOtherTypes;
}

export function runsPrograms(type: string): boolean {
  const { right } = factsOf(type);
  return right === 'programs' || right === 'docker';
}

/** Whether an API client may register this type only with `enable_script_checks`. */
export function isRestrictedInApi(type: string): boolean {
  return factsOf(type).right !== undefined;
}

/** The check types that test an address. The types whose response time says most about it are first. */
export const addressTypes: ReadonlyArray<OfAddress & { readonly type: string }> = [...facts]
  .flatMap(([type, each]) => (each.examines === 'address' ? [{ type, ...each }] : []))
  .sort((one, other) => one.rank - other.rank);
export const networkTypes: readonly string[] = addressTypes.map(({ type }) => type);
export const requestTypes: readonly string[] = addressTypes.flatMap((each) =>
  each.isRequest ? each.type : [],
);

/** Returns which series of measured values is the response time of a check type, or null if none is. */
export function responseSeriesOf(type: string): { name: string; unit: string; unitMs: number } | null {
  if (type === 'icmp') return { name: 'rtt', unit: 'ms', unitMs: 1 };
  return requestTypes.includes(type) ? { name: '', unit: 's', unitMs: 1_000 } : null;
}
