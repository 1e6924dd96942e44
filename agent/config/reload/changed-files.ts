/** Finds the configuration files that were added, changed or removed since the agent has loaded them. */
import { createHash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import type { AgentConfig } from '../agent-config.ts';
import { Problems } from '../problems.ts';
import { type ConfigFile, readConfigFiles } from '../sources/files.ts';

/** Returns the SHA-256 of each file by its path. */
export function hashesOf(files: readonly ConfigFile[]): Record<string, string> {
  return Object.fromEntries(
    files.map(({ path, text }) => [path, createHash('sha256').update(text).digest('hex')]),
  );
}

/** Returns the paths of these files. A file that was only written again is not among them. */
export async function changedFiles({
  configPaths,
  fileHashes,
}: Pick<AgentConfig, 'configPaths' | 'fileHashes'>): Promise<string[]> {
  // A pipe can be read only once.
  const pipes: string[] = [];
  for (const path of configPaths) if ((await stat(path).catch(() => null))?.isFIFO()) pipes.push(path);
  const problems = new Problems();
  const paths = configPaths.filter((path) => !pipes.includes(path));
  const now = hashesOf(await readConfigFiles(paths, problems));
  const unreadable = problems.sorted([]).flatMap(({ level, at }) => (level === 'error' ? at.file : []));
  const all = new Set([...Object.keys(fileHashes), ...Object.keys(now), ...unreadable]);
  return [...all].filter(
    (path) => !pipes.includes(path) && (now[path] === undefined || now[path] !== fileHashes[path]),
  );
}
