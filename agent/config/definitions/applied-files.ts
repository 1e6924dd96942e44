/**
 * Reads the files of `rollcall apply`, with the templates, defaults and error messages of configuration
 * files.
 */

import { referencesIn } from '../../../proto/schema/applied-rights.ts';
import { definitionKinds } from '../../../proto/schema/constants.ts';
import { isDefaultCheckId } from '../../../proto/schema/default-checks.ts';
import {
  type DefinitionKind,
  uniqueName,
  validateAppliedDefinition,
} from '../../../proto/schema/definitions/applied.ts';
import { hiddenValue, useFiles } from '../../../proto/schema/notify/applied.ts';
import { findAddressMistake } from '../../../proto/schema/notify/mail-addresses.ts';
import { explainUnknownKey } from '../../../proto/wording/unknown-key.ts';
import { type Problem, Problems } from '../problems.ts';
import { keysAt } from '../schema.ts';
import { hasUnresolvedRef } from '../sources/env-and-file-refs.ts';
import { type ConfigFile, readConfigFiles, readStandardInput, standardInput } from '../sources/files.ts';
import { reportForeignVariables } from '../sources/foreign-variables.ts';
import { mergeLayers } from '../sources/merge.ts';
import { parseFile } from '../sources/parse.ts';
import {
  formatPlace,
  map,
  mapItems,
  mapValues,
  type Place,
  pathInFile,
  placeOfSource,
  placeOfValue,
  type SourceNode,
  type SourceObject,
  toPlain,
  valueAt,
  withPath,
} from '../sources/source-tree.ts';
import { validateSettings } from '../validate.ts';
import { report } from './definitions.ts';
import { type PlacedAppliedDefinition, reportAppliedCycle } from './dependencies.ts';
import { expandDefinitions } from './expand.ts';
import { findUnreadFiles } from './unread-files.ts';

const appliedKeys = [...definitionKinds, 'notify', 'status_page'];
const onlyInAgentFiles =
  'cannot be applied: put it into a file in /etc/rollcall.d on the host, and run `rollcall reload` there';
const sharedKeys = ['defaults', 'templates'];
/** The top-level keys that a file for `rollcall apply` may have. */
export const keysOfAppliedFiles = [...appliedKeys, ...sharedKeys];
/** Maximum number of skipped or empty files that are reported by name. */
const omissionsMax = 20;

export interface AppliedFiles {
  /**
   * The definitions by kind, as plain values with templates and defaults expanded. A kind is present if any
   * file has its key, even with an empty list.
   */
  readonly definitions: Partial<Record<DefinitionKind, unknown[]>> & {
    notify?: unknown;
    status_page?: unknown;
  };
  /**
   * Puts the file, line and column before a message of the servers that begins with a key inside of `notify`,
   * or with the `receivers` of a definition.
   */
  locate(message: string): string;
  /** Errors and warnings, ordered by file, line and column. */
  readonly problems: readonly Problem[];
  readonly files: readonly string[];
}

/**
 * Reads and validates the definitions in `paths`, which may be files or folders. A skipped file, an empty
 * file and an empty folder are warnings. With `prune` they are errors, because pruning would delete the
 * definitions that are missing by mistake. That cannot be fully undone: a deleted cron job gets a new URL
 * when it is applied again.
 *
 * The path `-` is standard input. Empty input is always an error, because the program that should have
 * written it has probably failed. `files` are those of `paths`, if the caller has read them.
 */
export async function readAppliedFiles(
  paths: readonly string[],
  { prune = false, files: known }: { prune?: boolean; files?: readonly ConfigFile[] | undefined } = {},
): Promise<AppliedFiles> {
  const problems = new Problems();
  const reading = new Problems();
  const read = [...(known ?? [])];
  for (const path of known ? [] : paths)
    read.push(...(await (path === '-' ? readStandardInput(reading) : readConfigFiles([path], reading))));
  const onDisk = paths.filter((path) => path !== '-');
  const omissions = await findUnreadFiles(onDisk, read);
  for (const { level, at, message } of reading.sorted([])) {
    // The only warning of `readConfigFiles` is about a folder without files to read.
    if (level === 'warning') omissions.push({ path: at.file, message });
    else problems.error(at, [], message);
  }
  const trees = read.flatMap((file) => {
    const { path } = file;
    const { tree, syntax } = parseFile(file);
    problems.addAll(syntax);
    if (tree?.entries.size === 0 && path === standardInput)
      problems.error(placeOfSource(path), [], 'is empty. With `docker exec` or `kubectl exec`, add -i');
    else if (tree?.entries.size === 0)
      omissions.push({ path, message: 'is empty: delete it, or write `targets: []` if that is intended' });
    return tree === undefined ? [] : [withValidKeys(tree, problems)];
  });
  for (const { path, message } of omissions.slice(0, omissionsMax)) {
    const at = placeOfSource(path);
    if (prune) problems.error(at, [], `${message}. --prune would remove the definitions that are missing`);
    else problems.warning(at, [], message);
  }
  if (omissions.length > omissionsMax) {
    const at = placeOfSource(onDisk[0]!);
    problems.warning(at, [], `${omissions.length - omissionsMax} more files are skipped or empty`);
  }
  const expanded = trees.length === 0 ? undefined : expandDefinitions(mergeLayers(trees), problems);
  const definitions: AppliedFiles['definitions'] = expanded ? definitionsIn(expanded, problems) : {};
  const files = read.map(({ path }) => path);
  const notify = mergedNotify(trees, problems);
  if (notify !== undefined) definitions.notify = toPlain(notify);
  const page = trees.length === 0 ? undefined : valueAt(mergeLayers(trees), ['status_page']);
  if (page !== undefined) definitions.status_page = toPlain(page);
  return {
    definitions,
    locate: (message) =>
      locate(notify, /^notify\.(\S+): /, locate(expanded, /^(\w+\[\d+\]\.receivers): /, message)),
    problems: problems.sorted(files),
    files,
  };
}

/** Keeps only the valid top-level keys of one file. */
function withValidKeys(tree: SourceObject, problems: Problems): SourceObject {
  reportForeignVariables(tree, problems);
  const shared = mapValues(tree, (value, key) => (sharedKeys.includes(key) ? value : null));
  const entries = new Map(validateSettings(shared, problems).entries);
  for (const [key, { keyAt, value }] of tree.entries) {
    if (sharedKeys.includes(key)) continue;
    if (key === 'notify') {
      if (toPlain(value) !== useFiles)
        validateSettings(map([[key, { keyAt, value }]], tree.at), problems, isFilledByServers);
      refuseAddressMistakes(value, problems);
      entries.set(key, { keyAt, value });
    } else if (key === 'status_page') {
      validateSettings(map([[key, { keyAt, value }]], tree.at), problems, () => false);
      const reports = valueAt(value, ['cron_reports']);
      if (reports !== undefined) problems.error(reports.at, [key, 'cron_reports'], onlyInAgentFiles);
      if (referencesIn(JSON.stringify(toPlain(value))).length > 0)
        problems.error(
          keyAt,
          [key],
          'cannot refer to files or variables when it is applied: write their values',
        );
      entries.set(key, { keyAt, value });
    } else if (keysAt(['notify'])?.includes(key))
      problems.error(keyAt, [key], 'belongs under the key notify');
    else if (!(definitionKinds as readonly string[]).includes(key)) {
      const { suggestion } = explainUnknownKey(key, keysOfAppliedFiles);
      const message =
        suggestion === undefined && keysAt([])?.includes(key)
          ? onlyInAgentFiles
          : `is not a key of a file for apply, which has ${appliedKeys.join(', ')}`;
      problems.error(keyAt, [key], message, suggestion);
    } else if (value.kind !== 'list') problems.error(value.at, [key], 'must be a list; write [] for none');
    else {
      entries.set(key, { keyAt, value: mapItems(value, (item, index) => withPath(item, [key, index])) });
    }
  }
  return map(entries, tree.at);
}

function isFilledByServers(node: SourceNode | undefined): boolean {
  if (node?.kind === 'map') return [...node.entries.values()].some(({ value }) => isFilledByServers(value));
  return hasUnresolvedRef(node) || (node?.kind === 'scalar' && node.value === hiddenValue);
}

/** The servers refuse these too, but `validate` does not ask them. */
function refuseAddressMistakes(notify: SourceNode, problems: Problems): void {
  for (const [index, receiver] of [Object(toPlain(notify)).receivers].flat().entries()) {
    const mistake = findAddressMistake(receiver);
    if (mistake === null) continue;
    const path = ['receivers', index, ...mistake.path];
    problems.error(placeOfValue(notify, path), ['notify', ...path], mistake.message);
  }
}

/** Merges `notify` as a server merges its files. */
function mergedNotify(trees: readonly SourceObject[], problems: Problems): SourceNode | undefined {
  const blocks = trees.flatMap((tree) => valueAt(tree, ['notify']) ?? []);
  const maps = blocks.filter((block) => block.kind === 'map');
  if (maps.length === 0) return blocks[0];
  for (const { at } of blocks.filter((block) => toPlain(block) === useFiles))
    problems.error(at, ['notify'], `"${useFiles}" contradicts the rules at ${formatPlace(maps[0]!.at)}`);
  return mergeLayers(maps);
}

function locate(tree: SourceNode | undefined, keyPattern: RegExp, message: string): string {
  const path = keyPattern.exec(message)?.[1]?.match(/[^.[\]]+/g);
  // The message may be about a receiver or route that was applied earlier, and is not in these files.
  if (!tree || !path || valueAt(tree, path.slice(0, 2)) === undefined) return message;
  return `${formatPlace(placeOfValue(tree, path))}: ${message}`;
}

function definitionsIn(tree: SourceObject, problems: Problems): AppliedFiles['definitions'] {
  const definitions: AppliedFiles['definitions'] = {};
  const places = new Map<string, Place>();
  const valid: PlacedAppliedDefinition[] = [];
  for (const kind of definitionKinds) {
    const found = valueAt(tree, [kind]);
    if (found?.kind !== 'list') continue;
    definitions[kind] = found.items.map((item, index) => {
      const path = pathInFile(item, [kind, index]);
      const value = toPlain(item);
      const parsed = validateAppliedDefinition(kind, value);
      for (const problem of parsed.ok ? parsed.warnings : parsed.errors) {
        report(parsed.ok ? 'warning' : 'error', item, path, problem, problems);
      }
      if (!parsed.ok) return value;
      valid.push({ definition: parsed.definition, tree: item, path });
      const { name } = parsed.definition;
      const first = places.get(uniqueName(kind, name));
      if (first === undefined) places.set(uniqueName(kind, name), item.at);
      else
        problems.error(
          item.at,
          path,
          `"${name}" is already defined at ${formatPlace(first)}. ${duplicateAdvice(kind, name)}`,
        );
      return value;
    });
  }
  reportAppliedCycle(valid, problems);
  return definitions;
}

function duplicateAdvice(kind: DefinitionKind, name: string): string {
  if (kind !== 'fleet_checks') return 'Each target and cron job needs a name of its own';
  const rule = 'Each fleet check needs an id of its own, even if it selects other hosts';
  return isDefaultCheckId(name)
    ? `${rule}. For other settings on some hosts, write for example "id: ${name}-db" and "replaces_default: ${name}"`
    : rule;
}
