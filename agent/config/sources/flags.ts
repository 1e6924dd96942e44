/** Converts the flags of `rollcall agent` to a configuration layer. */
import {
  fromPlain,
  map,
  placeOfSource,
  plainAt,
  type SourceEntry,
  type SourceObject,
} from './source-tree.ts';

/** Flags given on the command line. */
export interface AgentFlags {
  readonly dev?: boolean;
  readonly node?: string;
  readonly datacenter?: string;
  readonly bind?: string;
  readonly advertise?: string;
  readonly client?: string;
  readonly dataDir?: string;
  readonly server?: boolean;
  readonly bootstrapExpect?: number;
  readonly join?: readonly string[];
  readonly httpPort?: number;
  readonly dnsPort?: number;
  readonly serfPort?: number;
  readonly serverPort?: number;
  readonly logLevel?: string;
  readonly logJson?: boolean;
}

/**
 * The configuration key that each flag sets. `--dev` is not listed, because it selects a whole set of
 * defaults.
 */
const keys: ReadonlyArray<readonly [keyof AgentFlags, string, string]> = [
  ['node', '--node', 'node_name'],
  ['datacenter', '--datacenter', 'datacenter'],
  ['bind', '--bind', 'bind_addr'],
  ['advertise', '--advertise', 'advertise_addr'],
  ['client', '--client', 'client_addr'],
  ['dataDir', '--data-dir', 'data_dir'],
  ['server', '--server', 'server'],
  ['bootstrapExpect', '--bootstrap-expect', 'bootstrap_expect'],
  ['join', '--join', 'retry_join'],
  ['httpPort', '--http-port', 'ports.http'],
  ['dnsPort', '--dns-port', 'ports.dns'],
  ['serfPort', '--serf-port', 'ports.serf_lan'],
  ['serverPort', '--server-port', 'ports.server'],
  ['logLevel', '--log-level', 'log_level'],
  ['logJson', '--log-json', 'log_json'],
];

/**
 * Converts a file's settings for the node name, datacenter, addresses, ports and data directory back into the
 * equivalent flags.
 */
export function flagsIn(file: SourceObject): AgentFlags {
  const ofHost = keys.filter(([, , key]) => /^(node_name|datacenter|data_dir|\w+_addr|ports\..*)$/.test(key));
  const entries = ofHost.flatMap(([flag, , key]) => {
    const found = plainAt(file, key.split('.'));
    return found === undefined ? [] : [[flag, found]];
  });
  return Object.fromEntries(entries);
}

export function flagLayer(flags: AgentFlags): SourceObject {
  const commandLine = placeOfSource('command line');
  const top = new Map<string, SourceEntry>();
  const ports = new Map<string, SourceEntry>();
  for (const [flag, spelling, key] of keys) {
    const value = flags[flag];
    if (value === undefined) continue;
    const at = placeOfSource(spelling);
    const entry = { keyAt: at, value: fromPlain(value, at) };
    if (key.startsWith('ports.')) ports.set(key.slice('ports.'.length), entry);
    else top.set(key, entry);
  }
  if (ports.size > 0) top.set('ports', { keyAt: commandLine, value: map(ports, commandLine) });
  return map(top, commandLine);
}
