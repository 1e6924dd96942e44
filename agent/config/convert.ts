/**
 * Converts configuration files, including Consul's, to YAML with the same meaning. The endpoints in files of
 * Gatus and the monitors in a database of Uptime Kuma become a file for `rollcall apply`.
 */

import { hostname } from 'node:os';
import { basename, extname } from 'node:path';
import { hostZone } from '../../proto/runtime/host-zone.ts';
import { isDuration, nameOf, unwrap } from '../../proto/schema/definitions/decode.ts';
import { checkInput, serviceInput } from '../../proto/schema/definitions.ts';
import { durationFromNanoseconds, formatDuration } from '../../proto/time/duration.ts';
import { withConsulKeys } from './definitions/consul-checks.ts';
import { convertGatus } from './gatus/convert.ts';
import { readGatusFiles } from './gatus/files.ts';
import { convertKuma } from './kuma/convert.ts';
import { findDatabase, readDatabase } from './kuma/database.ts';
import { Unconvertible } from './kuma/values.ts';
import { readTree } from './load.ts';
import { type Problem, Problems } from './problems.ts';
import { type ConfigFile, readConfigFiles } from './sources/files.ts';
import { consulPathsOf } from './sources/parse.ts';
import { placeOfSource, type SourceObject, toPlain } from './sources/source-tree.ts';
import { toYaml } from './yaml-text.ts';

export interface ConvertedFile {
  /** Name of the input with the extension `.yaml`. */
  readonly name: string;
  readonly text: string;
}

export interface Conversion {
  readonly files: readonly ConvertedFile[];
  readonly problems: readonly Problem[];
  /** Lines that summarize the conversion. Only present for Gatus and Uptime Kuma. */
  readonly summary?: readonly string[];
}

/**
 * Converts a file, or each file of a folder, to YAML. A file that is already YAML stays as it is. Only errors
 * that prevent the conversion are reported, such as syntax errors. Unknown keys are kept, and
 * `rollcall validate` finds them. A folder of Gatus files becomes a single file. `findNodeName` names the
 * host that checks Kuma's monitors of `localhost`.
 */
export async function convertFiles(path: string, findNodeName = async () => hostname()): Promise<Conversion> {
  const database = await findDatabase(path);
  if (database !== null) return convertDatabase(database, await findNodeName());
  const problems = new Problems();
  const inputs = await readConfigFiles([path], problems);
  const gatus = await readGatusFiles(path, inputs, problems);
  if (gatus !== null) {
    const { text = '', summary = [] } = problems.failed ? {} : convertGatus(gatus, problems);
    const name = inputs[0]?.isInFolder === false ? yamlName(inputs[0]) : 'targets.yaml';
    return { files: [{ name, text }], problems: problems.sorted(gatus.map((file) => file.path)), summary };
  }
  const files: ConvertedFile[] = [];
  for (const [index, input] of inputs.entries()) {
    const name = yamlName(input);
    const conflict = index === 0 ? null : nameConflict(inputs[index - 1]!, name);
    if (conflict !== null) problems.error(placeOfSource(input.path), [], `${conflict}: rename one of them`);
    const text = convert(input, problems);
    if (text !== undefined) files.push({ name, text });
  }
  return { files, problems: problems.sorted(inputs.map((input) => input.path)) };
}

async function convertDatabase(path: string, name: string): Promise<Conversion> {
  try {
    const host = { name, timezone: hostZone().name, nowWallMs: Date.now() };
    const { text, summary } = convertKuma(await readDatabase(path), host);
    return { files: [{ name: yamlName({ path }), text }], problems: [], summary };
  } catch (error) {
    if (!(error instanceof Unconvertible)) throw error;
    const problems = new Problems();
    problems.error(placeOfSource(path), [], error.message);
    return { files: [], problems: problems.sorted([]) };
  }
}

function yamlName({ path }: Pick<ConfigFile, 'path'>): string {
  return `${basename(path, extname(path))}.yaml`;
}

/**
 * Checks the new file name `name` against the new name of the preceding file `previous`, and returns the
 * conflict as text, or null. The new names must be unique and sort in the same order as the old names,
 * because later files override earlier ones.
 */
function nameConflict(previous: ConfigFile, name: string): string | null {
  const other = basename(previous.path);
  if (name === yamlName(previous)) return `this file and ${other} would both become ${name}`;
  return name < yamlName(previous)
    ? `this file is read after ${other}, but ${name} would be read before it`
    : null;
}

function convert(file: ConfigFile, problems: Problems): string | undefined {
  const tree = readTree(file, problems);
  if (tree === undefined || /\.ya?ml$/.test(file.path)) return tree && file.text;
  return yamlOf(withConsulKeys(tree, consulPathsOf([file])));
}

/** Formats a result of `readTree` as YAML. */
export function yamlOf(tree: SourceObject): string {
  const plain = toPlain(tree) as Record<string, unknown>;
  if ('checks' in plain) plain.checks = inYamlForm(checkInput.array(), plain.checks);
  if ('services' in plain) plain.services = inYamlForm(serviceInput.array(), plain.services);
  return Object.keys(plain).length === 0 ? '' : toYaml(plain);
}

/**
 * Rewrites keys in the schema's spelling, and durations as text with a unit. In JSON, a duration may be a
 * number of nanoseconds.
 */
function inYamlForm(schema: unknown, value: unknown): unknown {
  if (typeof value === 'number' && isDuration(schema)) return formatDuration(durationFromNanoseconds(value));
  if (typeof value !== 'object' || value === null) return value;
  const { shape, element, valueType } = unwrap(schema) ?? {};
  if (Array.isArray(value)) return value.map((item) => inYamlForm(element, item));
  const converted = new Map<string, unknown>();
  for (const [key, item] of Object.entries(value)) {
    const name = (shape && nameOf(shape, key)) ?? key;
    // If a key appears in two spellings, keep both, so that `rollcall validate` reports the duplicate.
    const isTaken = converted.has(name) || Object.hasOwn(value, name);
    converted.set(isTaken ? key : name, inYamlForm(shape?.[name] ?? valueType, item));
  }
  return Object.fromEntries(converted);
}
