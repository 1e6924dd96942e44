/** Tells files for `rollcall apply` from an agent's configuration, for the commands that take both. */
import { stat } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { definitionKinds } from '../../../proto/schema/constants.ts';
import { hiddenValue, useFiles } from '../../../proto/schema/notify/applied.ts';
import { suggest } from '../../../proto/wording/suggest.ts';
import { keysOfAppliedFiles } from '../../config/definitions/applied-files.ts';
import { Problems } from '../../config/problems.ts';
import { keysAt } from '../../config/schema.ts';
import { type ConfigFile, readConfigFiles } from '../../config/sources/files.ts';
import { parseFile } from '../../config/sources/parse.ts';
import { scalarsIn, toPlain, valueAt } from '../../config/sources/source-tree.ts';
import { defaultConfigDir } from '../enrollment/own-address.ts';
import type { Io } from '../terminal.ts';
import { serviceWith } from './as-service.ts';

const listKey = new RegExp(`(?:^|[{,]\\s{0,99})["']?(?:${definitionKinds.join('|')})["']? *[:=]`, 'm');

/** Reads the files before it is known what they are for. Returns none if one is a pipe, which can be read only once. */
export async function readEarly(paths: readonly string[], problems = new Problems()): Promise<ConfigFile[]> {
  for (const path of paths) {
    const found = await stat(path).catch(() => null);
    if (found !== null && !found.isFile() && !found.isDirectory()) return [];
  }
  return readConfigFiles(paths, problems);
}

/**
 * Whether `paths`, which have these `files`, are meant for `rollcall apply`. They are not if an agent would read
 * them: in the folder of the service, in any folder named `rollcall.d`, or together with a file of an agent.
 */
export async function areForApply(
  paths: readonly string[],
  files: readonly ConfigFile[],
  io: Pick<Io, 'env'>,
): Promise<boolean> {
  if (files.some(({ path }) => basename(dirname(resolve(path))) === basename(defaultConfigDir))) return false;
  const kinds = files.map(kindOf);
  return kinds.includes('apply') && !kinds.includes('agent') && (await serviceWith(paths, io)) === null;
}

function kindOf(file: ConfigFile): 'apply' | 'agent' | 'either' {
  const { tree } = parseFile(file);
  // In a folder, the agent's loader would skip a broken file for `apply` with a mere warning.
  if (tree === undefined) return listKey.test(file.text) ? 'apply' : 'either';
  const isOfAgent = (key: string) => keysAt([])!.includes(key) && !keysOfAppliedFiles.includes(key);
  if ([...tree.entries.keys()].some(isOfAgent)) return 'agent';
  const isFromApply = (key: string) => suggest(key, definitionKinds) !== undefined;
  if ([...tree.entries.keys()].some(isFromApply)) return 'apply';
  const notify = valueAt(tree, ['notify']);
  if (notify === undefined) return 'either';
  const needsServers =
    toPlain(notify) === useFiles || scalarsIn(notify).some(({ value }) => value === hiddenValue);
  return needsServers ? 'apply' : 'either';
}
