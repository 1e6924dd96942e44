/**
 * Loads a configuration from files and flags. Layers in order of precedence, lowest first: defaults, host
 * facts, `--dev`, files in the given order, flags. One pass reports the problems of all layers.
 */
import { type HostNetwork, hostNetwork } from '../address/host-network.ts';
import type { AgentConfig } from './agent-config.ts';
import { defaultLayer, devLayer } from './defaults.ts';
import { type Definitions, readDefinitions } from './definitions/definitions.ts';
import { expandDefinitions } from './definitions/expand.ts';
import { formatProblem, type Problem, Problems } from './problems.ts';
import { resolveConfig } from './resolve.ts';
import { applyRules, hostLayer } from './rules.ts';
import { keysAt } from './schema.ts';
import { deriveAdvertise } from './settings/advertise.ts';
import { consulKeysOf, consulPart, reportConsulKeys } from './settings/consul-keys.ts';
import { oldTlsKeys } from './settings/old-tls-keys.ts';
import { resolveAddressTemplates } from './sources/address-templates.ts';
import { normalized } from './sources/consul-spelling.ts';
import { withoutEmptySettings } from './sources/empty-settings.ts';
import { resolveRefs } from './sources/env-and-file-refs.ts';
import { type ConfigFile, readConfigFiles } from './sources/files.ts';
import { type AgentFlags, flagLayer } from './sources/flags.ts';
import { describeForeignFile, isForeignText } from './sources/foreign-file.ts';
import { type HostFacts, thisHost } from './sources/host-addresses.ts';
import { mergeLayers } from './sources/merge.ts';
import { parseConfigText } from './sources/parse.ts';
import { reportSkippedFiles } from './sources/skipped-files.ts';
import { map, type SourceObject } from './sources/source-tree.ts';
import { validateSettings } from './validate.ts';

export interface LoadRequest {
  /** Files and folders; later ones override earlier ones. */
  readonly paths: readonly string[];
  readonly flags: AgentFlags;
  /** Settings of a command that have no flag of the agent; they have the highest precedence. */
  readonly extra?: SourceObject | undefined;
  /** HOST[:PORT] of the servers, for the choice of the advertised address. Default: `retry_join` and `start_join`. */
  readonly servers?: readonly string[] | undefined;
  /** True to validate only a part of a configuration; the result then has no `config`. */
  readonly partial?: boolean;
}

export interface LoadResult {
  /** Null if there are errors, or if only a part was validated. */
  readonly config: AgentConfig | null;
  /** Valid definitions, even if other parts have errors. */
  readonly definitions: Definitions;
  /** Ordered by file, line and column. */
  readonly problems: readonly Problem[];
  /** All layers merged, with the source of each value. */
  readonly tree: SourceObject;
  /** Files that were read. */
  readonly files: readonly string[];
}

export async function loadConfig(
  request: LoadRequest,
  host: HostFacts = thisHost(),
  network: HostNetwork = hostNetwork(),
): Promise<LoadResult> {
  const problems = new Problems();
  const dev = request.flags.dev === true;

  const files = await readConfigFiles(request.paths, problems);
  const readable = !problems.failed;
  await reportSkippedFiles(request.paths, files, problems);
  const parsed = files.flatMap((file) => readTree(file, problems) ?? []).map(withoutEmptySettings);
  // If a file cannot be read, settings that seem to be missing may be in it, so they are not reported.
  const complete = request.partial !== true && readable && parsed.length === files.length;
  const references = { env: host.env, read: host.read, complete };
  const filled = await Promise.all(parsed.map((file) => resolveRefs(file, isSetting, references, problems)));
  const given = [...filled, flagLayer(request.flags), ...(request.extra ? [request.extra] : [])].map(
    (layer) => resolveAddressTemplates(layer, { host, complete }, problems),
  );
  const right = given.map((layer) => validateSettings(layer, problems));
  const base = [defaultLayer(), hostLayer(host), ...(dev ? [devLayer()] : [])];
  const merged = mergeLayers([...base, ...right]);
  reportConsulKeys(mergeLayers(given.map(consulPart)), problems);

  const expanded = await resolveRefs(
    expandDefinitions(merged, problems),
    (key) => !isSetting(key) && key !== 'templates',
    references,
    problems,
  );
  const definitions = readDefinitions(expanded, { complete }, problems);
  const { folder } = host;
  // A part of a configuration may be meant for another host.
  const advertised = complete
    ? await deriveAdvertise(expanded, { network, folder, servers: request.servers }, problems)
    : { tree: expanded, choice: null };
  const tree = applyRules(advertised.tree, { dev, complete }, problems);

  const sorted = problems.sorted(files.map((file) => file.path));
  const options = {
    dev,
    folder,
    warnings: sorted.map(formatProblem),
    configPaths: request.paths,
    addressChoice: advertised.choice,
  };
  return {
    config: problems.failed || !complete ? null : resolveConfig(tree, definitions, options),
    definitions,
    problems: sorted,
    tree,
    files: files.map((file) => file.path),
  };
}

/** Returns undefined if the file cannot be used. The other files are still checked, but no agent starts. */
export function readTree(
  { path, text, isInFolder }: ConfigFile,
  problems: Problems,
): SourceObject | undefined {
  const syntax = new Problems();
  const tree = parseConfigText(path, text, syntax);
  if (syntax.failed && isInFolder && isForeignText(text, topKeys)) {
    const at = { file: path, line: 1, column: 1 };
    problems.warning(at, [], 'this file cannot be parsed and has no key of a configuration; it is skipped');
    return map([], at);
  }
  problems.addAll(syntax);
  if (tree === undefined) return undefined;
  const foreign = describeForeignFile(tree, topKeys);
  if (foreign === null) return normalized(tree, topKeys, problems);
  if (isInFolder && foreign.isUnrelated) {
    problems.warning(tree.at, [], `${foreign.message}; it is skipped`);
    return { ...tree, entries: new Map() };
  }
  problems.error(tree.at, [], foreign.message);
  return undefined;
}

const topKeys = new Set([...(keysAt([]) ?? []), ...consulKeysOf(''), ...oldTlsKeys]);

/**
 * References in definitions are resolved after templates are expanded, so that `${` in a secret is not taken
 * for a parameter.
 */
const definitionKeys = new Set(['checks', 'services', 'templates', 'defaults']);

function isSetting(key: string): boolean {
  return !definitionKeys.has(key);
}
