/**
 * Builds `enrollment.yaml`, the configuration file that `rollcall init` and `rollcall enroll` write. Values
 * that an operator has added to the file are kept.
 */
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import { isRecord } from '../../proto/encoding/type-guards.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { AgentConfig } from './agent-config.ts';
import { enrollmentFileName, enrollmentFiles } from './enrollment-paths.ts';
import { loadConfig, readTree } from './load.ts';
import { formatProblem, type Problem, Problems } from './problems.ts';
import { keysRefusedOnRemote } from './remote-rules.ts';
import { toMs } from './settings/value-types.ts';
import { readConfigFiles } from './sources/files.ts';
import { type AgentFlags, flagLayer, flagsIn } from './sources/flags.ts';
import type { HostFacts } from './sources/host-addresses.ts';
import { mergeLayers } from './sources/merge.ts';
import {
  formatPlace,
  fromPlain,
  placeOfSource,
  plainAt,
  type SourceObject,
  toPlain,
  valueAt,
} from './sources/source-tree.ts';

const ttlPath = ['enrollment', 'certificate_ttl'];
export const defaultDataDir = '/var/lib/rollcall';

const heading = `# Written by \`rollcall init\` or \`rollcall enroll\`. Put checks and other settings into other files of this folder.
# If the files that it names are lost, run \`rollcall force-leave NODE\` and \`rollcall join-token create\` on a server, and enroll again.
`;

/**
 * Keys that the other configuration files must not set, because they would override the identity and keys
 * that the host gets by enrolling.
 */
const reservedKeys = [
  ...['encrypt', 'bootstrap', 'bootstrap_expect', 'tls.internal_rpc', 'enrollment.directory'],
  ...['agent', 'dns', 'agent_recovery', 'agent_master'].map((name) => `acl.tokens.${name}`),
];

/** The flags that have no meaning for a remote agent. */
export const gossipFlags = ['bind', 'advertise', 'serfPort', 'serverPort', 'dnsPort'] as const;

type Settings = Readonly<Record<string, unknown>>;

export interface EnrollmentPlan {
  /** The configuration that the agent will run with, except for keys and tokens. */
  readonly config: AgentConfig & { readonly dataDir: string };
  readonly certificateTtlMs: number;
  /** Whether `enrollment.yaml` already exists. */
  readonly exists: boolean;
  /** Whether the existing `enrollment.yaml` is that of a remote agent. */
  readonly wasRemote: boolean;
  /** The `applied_checks.allow` of the existing `enrollment.yaml`. */
  readonly allowedBefore: readonly string[];
  /**
   * Returns the new text of the file, or null if the file already has these settings. If `cluster` is null,
   * only `--meta` and `--allow` apply.
   */
  textWith(cluster: ClusterSettings | null): string | null;
}

export interface ClusterSettings {
  /**
   * Gossip addresses of the servers to join. Null for the first server, which creates the cluster. If
   * undefined, the addresses that are already in `enrollment.yaml` are kept.
   */
  readonly join: readonly string[] | null | undefined;
  /**
   * Whether the addresses in `enrollment.yaml` are removed, because those servers are lost. Default: false.
   */
  readonly dropsJoin?: boolean;
  /** Whether a remote agent has a saved proxy. Default: false. */
  readonly hasProxy?: boolean;
  /**
   * Lifetime of the certificates that a server signs, such as `2160h`. By default the file's current value is
   * kept.
   */
  readonly certificateTtl?: string | undefined;
}

/** What `--meta` and `--allow` change. Whatever they do not name stays as an earlier run has set it. */
export interface ProfileChange {
  /** Keys of `node_meta`. An empty value removes the key. */
  readonly meta: Readonly<Record<string, string>>;
  /** Values to add to `applied_checks.allow`. */
  readonly allow: readonly string[];
  /** Whether the values that earlier runs have allowed are removed first. */
  readonly dropsAllowed: boolean;
}

export interface PlanRequest {
  readonly configDir: string;
  /**
   * The command's flags, which override those saved by an earlier run. Without `server`, the host must be
   * enrolled, and keeps its role and its servers.
   */
  readonly flags: AgentFlags;
  /**
   * The `--config` paths of an agent that sets itself up. Such an agent gets its flags at every start, so
   * only those that identify the host are saved.
   */
  readonly agentPaths?: readonly string[];
  /** Default: no change. */
  readonly profile?: ProfileChange;
  /**
   * HOST[:PORT] of the servers. This host advertises the local address through which it reaches them. The
   * first server of a cluster has no such list.
   */
  readonly servers?: readonly string[] | undefined;
  /** The URLs of the servers, if the host becomes a remote agent. */
  readonly remoteUrls?: readonly string[] | undefined;
  readonly certificateTtl?: string | undefined;
  /** The environment and the credentials for `${env:…}` and `${file:…}`. Default: those of this process. */
  readonly host?: HostFacts;
}

/**
 * Works out what `enrollment.yaml` should contain, without writing anything. Rejects with BAD_REQUEST if the
 * agent would not start with these flags and the other files in the folder.
 */
export async function planEnrollment(request: PlanRequest): Promise<EnrollmentPlan> {
  const { own, others, paths } = await readFolder(request.configDir, request.agentPaths);
  if (own === undefined && request.flags.server === undefined) {
    throw new ExpectedError(
      'BAD_REQUEST',
      `a join token is missing, and this host is not enrolled: ${request.configDir} has no ${enrollmentFileName}. If you have set up the agent by hand, set node_meta or applied_checks.allow in its configuration instead`,
    );
  }
  const before = own && (toPlain(own) as Settings);
  const flags = { server: before?.server === true, ...(own && flagsIn(own)), ...request.flags };
  const urlsBefore = listIn(before?.remote, 'urls');
  const urls = request.flags.server === undefined ? urlsBefore : request.remoteUrls;
  if (urls !== undefined) for (const name of gossipFlags) delete flags[name];
  const servers = request.flags.server === undefined ? listIn(before, 'retry_join') : request.servers;
  if (flags.dataDir !== undefined) flags.dataDir = resolve(flags.dataDir);
  else if (valueAt(others, ['data_dir']) === undefined) flags.dataDir = defaultDataDir;
  const { server, datacenter } = flags;
  const savedFlags = request.agentPaths ? { server, datacenter, dataDir: flags.dataDir } : flags;
  requireAgreement(others, savedFlags, own === undefined);
  const ownTtl = own && valueAt(own, ttlPath);
  const ttl = request.certificateTtl ?? (ownTtl && String(toPlain(ownTtl)));
  const changed = request.profile ? withProfile(before ?? {}, request.profile, others) : { ...before };
  const extra = mergeLayers([profileLayer(changed, urls), ...(ttl === undefined ? [] : [ttlLayer(ttl)])]);
  const loaded = await loadConfig({ paths, flags, extra, servers, isEnrolling: true }, request.host);
  const { config, problems } = loaded;
  if (config === null) throw errorOf(problems);
  const dataDir = config.dataDir!;
  // Always write the node name. The certificate and the tokens are issued for that name, so it must not
  // change with the host name.
  const ofFlags = toPlain(flagLayer({ ...savedFlags, node: config.nodeName })) as Settings;
  return {
    config: { ...config, dataDir },
    certificateTtlMs: toMs(String(plainAt(loaded.tree, ttlPath))),
    exists: own !== undefined,
    wasRemote: urlsBefore !== undefined,
    allowedBefore: listIn(before?.applied_checks, 'allow') ?? [],
    textWith(cluster) {
      // `clusterSettings` adds the keys of the host's new role.
      const dropped =
        urls === undefined
          ? urlsBefore
            ? ['remote']
            : []
          : [...keysRefusedOnRemote, 'remote.urls', 'remote.proxy'];
      const kept = { ...(cluster === null ? changed : without(changed, dropped)) };
      if (cluster?.join) delete kept.bootstrap_expect;
      if (cluster?.dropsJoin) delete kept.retry_join;
      const settings =
        cluster === null ? kept : merged(merged(kept, ofFlags), clusterSettings(dataDir, cluster, urls));
      return isDeepStrictEqual(settings, before) ? null : heading + stringify(settings, { lineWidth: 0 });
    },
  };
}

async function readFolder(folder: string, morePaths: readonly string[] = []) {
  const problems = new Problems();
  const exists = await readdir(folder).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return false;
      throw new ExpectedError(
        'BAD_REQUEST',
        `--config must be a directory that you can read: ${error.message}`,
      );
    },
  );
  const files = await readConfigFiles([...(exists ? [folder] : []), ...morePaths], problems);
  const trees = files.map((file) => ({ path: file.path, tree: readTree(file, problems) }));
  if (problems.failed) throw errorOf(problems.sorted([]));
  const ownPath = join(folder, enrollmentFileName);
  // Leave out the files of other programs. The configuration loader skips such files when it reads a folder.
  // Here the loader gets each file by name, and would report such a file as an error.
  const others = trees.filter(({ path, tree }) => path !== ownPath && tree!.entries.size > 0);
  return {
    own: trees.find(({ path }) => path === ownPath)?.tree,
    others: mergeLayers([flagLayer({}), ...others.map(({ tree }) => tree!)]),
    paths: others.map(({ path }) => path),
  };
}

/**
 * Throws if another file in the folder contradicts the flags. That file could otherwise silently override
 * `enrollment.yaml`, because files are merged in the order of their names. The ACL defaults and
 * `reservedKeys` are checked only on the first run of the command, because an operator may override them
 * later.
 */
function requireAgreement(others: SourceObject, flags: AgentFlags, isFirstRun: boolean): void {
  const secure = { acl: { enabled: true, default_policy: 'deny' } };
  for (const [key, wanted] of leavesOf({
    ...(toPlain(flagLayer(flags)) as Settings),
    ...(isFirstRun && secure),
  })) {
    const found = valueAt(others, key.split('.'));
    if (found === undefined) continue;
    const given = key === 'data_dir' ? resolve(String(toPlain(found))) : toPlain(found);
    if (String(given).toLowerCase() !== String(wanted).toLowerCase())
      refuse(others, key, `must be ${wanted} for this command`);
  }
  const reserved = reservedKeys.find((key) => valueAt(others, key.split('.')) !== undefined);
  if (isFirstRun && reserved !== undefined)
    refuse(others, reserved, 'is for a cluster that is set up by hand');
}

function refuse(others: SourceObject, key: string, reason: string): never {
  const place = formatPlace(valueAt(others, key.split('.'))!.at);
  throw new ExpectedError('BAD_REQUEST', `${place}: ${key} ${reason}: remove it there`);
}

/**
 * Returns the settings after `--meta` and `--allow`. Throws if another file would keep an option from having
 * its effect.
 */
function withProfile(
  before: Settings,
  { meta, allow, dropsAllowed }: ProfileChange,
  others: SourceObject,
): Settings {
  const { node_meta: otherMeta, applied_checks: otherPolicy } = toPlain(others) as Settings;
  for (const [key, value] of Object.entries(blockOf(otherMeta))) {
    if (Object.hasOwn(meta, key) && String(value) !== meta[key])
      refuse(others, `node_meta.${key}`, `contradicts --meta ${key}=${meta[key]}`);
  }
  if (allow.length > 0 && blockOf(otherPolicy).enabled === false)
    refuse(others, 'applied_checks.enabled', 'is false, so --allow would have no effect');
  if (dropsAllowed && listIn(otherPolicy, 'allow')?.some((right) => !allow.includes(right)))
    refuse(others, 'applied_checks.allow', 'contradicts --allow none');

  const pairs = Object.entries({ ...blockOf(before.node_meta), ...meta }).filter(([key]) => meta[key] !== '');
  const kept = dropsAllowed ? [] : (listIn(before.applied_checks, 'allow') ?? []);
  const policy = withEntry(blockOf(before.applied_checks), 'allow', [...new Set([...kept, ...allow])].sort());
  return withEntry(withEntry(before, 'node_meta', Object.fromEntries(pairs)), 'applied_checks', policy);
}

/** Sets a key to a list or a block, or removes the key if that value is empty. */
function withEntry(settings: Settings, key: string, value: object): Settings {
  const { [key]: _, ...rest } = settings;
  return Object.keys(value).length === 0 ? rest : { ...settings, [key]: value };
}

/**
 * Returns the settings without these keys, which may contain dots, and without the blocks that become empty.
 */
function without(settings: Settings, keys: readonly string[]): Settings {
  return keys.reduce((rest, key) => {
    const [first, ...inner] = key.split('.') as [string, ...string[]];
    return withEntry(rest, first, inner.length === 0 ? {} : without(blockOf(rest[first]), [inner.join('.')]));
  }, settings);
}

function blockOf(value: unknown): Settings {
  return isRecord(value) ? value : {};
}

function listIn(block: unknown, key: string): string[] | undefined {
  const value = blockOf(block)[key];
  return value ? [value].flat().map(String) : undefined;
}

function profileLayer(
  { node_meta, applied_checks }: Settings,
  urls: readonly string[] | undefined,
): SourceObject {
  const at = placeOfSource(enrollmentFileName);
  return fromPlain(
    {
      node_meta: blockOf(node_meta),
      applied_checks: blockOf(applied_checks),
      ...(urls && { remote: { urls } }),
    },
    at,
  ) as SourceObject;
}

function clusterSettings(
  dataDir: string,
  { join, certificateTtl, hasProxy }: ClusterSettings,
  urls: readonly string[] | undefined,
): Settings {
  const files = enrollmentFiles(dataDir);
  const secret = (path: string) => `\${file:${path}}`;
  return {
    ...(join === null ? { bootstrap_expect: 1 } : join && { retry_join: join }),
    enrollment: { directory: files.directory, ...(certificateTtl && { certificate_ttl: certificateTtl }) },
    ...(urls
      ? { remote: { urls, ...(hasProxy && { proxy: secret(files.proxy) }) } }
      : { encrypt: secret(files.gossipKey) }),
    tls: {
      internal_rpc: {
        ca_file: files.ca,
        cert_file: files.certificate,
        key_file: files.key,
        verify_incoming: true,
        verify_outgoing: true,
        verify_server_hostname: true,
      },
    },
    acl: {
      enabled: true,
      default_policy: 'deny',
      tokens: {
        agent: secret(files.agentToken),
        ...(!urls && { dns: secret(files.dnsToken) }),
        agent_recovery: secret(files.recoveryToken),
      },
    },
  };
}

function ttlLayer(ttl: string): SourceObject {
  const at = placeOfSource('--certificate-ttl');
  return fromPlain({ enrollment: { certificate_ttl: ttl } }, at) as SourceObject;
}

/**
 * Merges two settings objects recursively. Unlike in `mergeLayers`, a later list replaces an earlier list.
 */
function merged(earlier: Settings, later: Settings): Settings {
  const result = { ...earlier };
  for (const [key, value] of Object.entries(later)) {
    const before = result[key];
    result[key] = isRecord(before) && isRecord(value) ? merged(before, value) : value;
  }
  return result;
}

function leavesOf(settings: Settings, prefix = ''): Array<[key: string, value: unknown]> {
  return Object.entries(settings).flatMap(([key, value]) =>
    isRecord(value) ? leavesOf(value, `${prefix}${key}.`) : [[prefix + key, value]],
  );
}

function errorOf(problems: readonly Problem[]): ExpectedError {
  const errors = problems.filter(({ level }) => level === 'error');
  return new ExpectedError('BAD_REQUEST', errors.map(formatProblem).join('\n'));
}
