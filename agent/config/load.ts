/**
 * Loads a configuration from files and flags. Each source is one layer, and later layers override earlier
 * ones: defaults, the host name, `--dev`, the files in the given order, flags. Loading does not stop at the
 * first error, but reports the errors and warnings of all layers.
 */
import { prefixOf } from '../../checks/host/image.ts';
import { type HostNetwork, hostNetwork } from './address/host-network.ts';
import type { AgentConfig } from './agent-config.ts';
import { defaultLayer, devLayer } from './defaults.ts';
import { type Definitions, readDefinitions } from './definitions/definitions.ts';
import { expandDefinitions } from './definitions/expand.ts';
import { isPackagedChecksFile } from './definitions/packaged-checks.ts';
import { isInCheck } from './definitions/unreadable-secrets.ts';
import { hostRootIn, hostRootLayers, readPackagedChecks, withNameOfHost } from './host-root.ts';
import { formatProblem, type Problem, Problems } from './problems.ts';
import { hashesOf } from './reload/changed-files.ts';
import { type Inputs, inputsOf, readFiles } from './reload/inputs.ts';
import { isRemoteAgent, remoteLayer } from './remote-rules.ts';
import { reportReplacedMeta } from './replaced-meta.ts';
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
import { type ConfigFile, type ReadText, readText } from './sources/files.ts';
import { type AgentFlags, flagLayer } from './sources/flags.ts';
import { describeForeignFile, isForeignText } from './sources/foreign-file.ts';
import { reportForeignVariables } from './sources/foreign-variables.ts';
import { type HostFacts, thisHost } from './sources/host-addresses.ts';
import { mergeLayers } from './sources/merge.ts';
import { consulPathsOf, parseFile } from './sources/parse.ts';
import { map, type SourceObject } from './sources/source-tree.ts';
import { validateSettings } from './validate.ts';

export interface LoadRequest {
  /** Files and folders; later ones override earlier ones. */
  readonly paths: readonly string[];
  /** The files of `paths` as they were read earlier. Default: they are read now. */
  readonly files?: readonly ConfigFile[] | undefined;
  readonly flags: AgentFlags;
  /**
   * Extra settings that a CLI command supplies and for which the agent has no flag. They override all other
   * sources.
   */
  readonly extra?: SourceObject | undefined;
  /**
   * HOST[:PORT] of the servers, used to choose the advertised address. Default: `retry_join` and
   * `start_join`.
   */
  readonly servers?: readonly string[] | undefined;
  /** True to validate only a part of a configuration; the result then has no `config`. */
  readonly partial?: boolean;
  /** Whether `host_root` adds the default checks of the packages. Default: true unless `partial` is set. */
  readonly addsHostChecks?: boolean;
  /** True if a command is about to add the keys of enrollment, which other keys may then rely on. */
  readonly isEnrolling?: boolean;
  /** True if an agent starts. A refused check, or one that cannot read the file of a secret, is then only a warning. */
  readonly isStarting?: boolean;
}

export interface LoadResult {
  /** The resulting configuration. Null if there are errors, or if only a part was validated. */
  readonly config: AgentConfig | null;
  /**
   * The valid check and service definitions. They are returned even if other parts of the configuration have
   * errors.
   */
  readonly definitions: Definitions;
  /** Errors and warnings, ordered by file, line and column. */
  readonly problems: readonly Problem[];
  /** The merged settings of all sources (defaults, files and flags), with the source of each value. */
  readonly tree: SourceObject;
  /** Files that were read. */
  readonly files: readonly string[];
  /** Those of them that have one of Consul's formats. */
  readonly consulPaths: ReadonlySet<string>;
  readonly inputs: Inputs;
}

export async function loadConfig(
  request: LoadRequest,
  host: HostFacts = thisHost(),
  network: HostNetwork = hostNetwork(),
): Promise<LoadResult> {
  const problems = new Problems({ isStarting: request.isStarting === true });
  const dev = request.flags.dev === true;

  const reading = await readFiles(request.paths, request.files);
  const { files } = reading;
  problems.addAll(reading.findings);
  const readable = !problems.failed;
  const parsed = files.flatMap((file) => readTree(file, problems) ?? []).map(withoutEmptySettings);
  for (const file of parsed) reportForeignVariables(file, problems);
  // Report missing settings only if all files could be read, because a setting that seems to be missing may
  // be in an unreadable file.
  const complete = request.partial !== true && readable && parsed.length === files.length;
  const referenced = new Map<string, string | null>();
  const readReferenced: ReadText = async (path) => {
    referenced.set(path, null);
    const text = await (host.read ?? readText)(path);
    referenced.set(path, text);
    return text;
  };
  const secretFiles = new Set<string>();
  const read: ReadText = (path) => {
    secretFiles.add(path);
    return readReferenced(path);
  };
  const references = { env: host.env, read, complete };
  const filled = await Promise.all(
    parsed.map((file) => {
      // `rollcall enroll` replaces the secrets of its file together, and says when they take effect.
      const isEnrollment = file.entries.has('enrollment');
      return resolveRefs(
        file,
        isSetting,
        isEnrollment ? { ...references, read: readReferenced } : references,
        problems,
      );
    }),
  );
  const given = [
    ...hostRootLayers(host),
    ...filled,
    flagLayer(request.flags),
    ...(request.extra ? [request.extra] : []),
  ].map((layer) => resolveAddressTemplates(layer, { host, complete }, problems));
  const right = given.map((layer) => validateSettings(layer, problems));
  const root = prefixOf(hostRootIn(...right));
  const base = [defaultLayer(), hostLayer(await withNameOfHost(host, root)), ...(dev ? [devLayer()] : [])];
  let packaged = files.find(isPackagedChecksFile);
  if (root !== '' && packaged === undefined && (request.addsHostChecks ?? !request.partial)) {
    packaged = await readPackagedChecks();
    base.push(readTree(packaged, problems)!);
  }
  const merged = mergeLayers([...base, ...(right.some(isRemoteAgent) ? [remoteLayer()] : []), ...right]);
  reportReplacedMeta(right, merged, problems);
  reportConsulKeys(mergeLayers(given.map(consulPart)), problems);

  const expanded = await resolveRefs(
    expandDefinitions(merged, problems),
    (key) => !isSetting(key) && key !== 'templates',
    { ...references, mayLackFile: request.isStarting ? isInCheck : undefined },
    problems,
  );
  const consulPaths = consulPathsOf(files);
  const definitions = readDefinitions(
    expanded,
    { complete, packagedFile: packaged?.path, consulPaths },
    problems,
  );
  const { folder } = host;
  // Choose no address for a partial configuration, which may be meant for another host.
  const advertised = complete
    ? await deriveAdvertise(expanded, { network, folder, servers: request.servers }, problems)
    : { tree: expanded, choice: null };
  const tree = applyRules(advertised.tree, { dev, complete, isEnrolling: request.isEnrolling }, problems);

  const sorted = problems.sorted(files.map((file) => file.path));
  const options = {
    dev,
    folder,
    warnings: sorted.map(formatProblem),
    refusals: sorted.filter(({ isRefused }) => isRefused).map(formatProblem),
    configPaths: request.paths,
    fileHashes: hashesOf(files),
    secretFiles: secretFiles.size === 0 ? null : { paths: [...secretFiles], namedIn: files },
    addressChoice: advertised.choice,
  };
  return {
    config: problems.failed || !complete ? null : resolveConfig(tree, definitions, options),
    definitions,
    problems: sorted,
    tree,
    files: files.map((file) => file.path),
    consulPaths,
    inputs: await inputsOf(reading, referenced, host),
  };
}

/**
 * Parses one configuration file. Returns undefined if the file has errors. The other files are then still
 * validated, but the agent does not start.
 */
export function readTree(file: ConfigFile, problems: Problems): SourceObject | undefined {
  const { path, text, isInFolder } = file;
  const { tree, syntax } = parseFile(file);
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
 * Top-level keys that hold check and service definitions rather than settings. Their `${env:…}` and
 * `${file:…}` references are resolved only after templates are expanded, so that a `${` inside a secret is
 * not mistaken for a template parameter.
 */
const definitionKeys = new Set(['checks', 'services', 'templates', 'defaults']);

function isSetting(key: string): boolean {
  return !definitionKeys.has(key);
}
