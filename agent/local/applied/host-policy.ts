/** What this host allows to checks and receivers from `rollcall apply`, including the files that they may read. */
import { readFile, realpath, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type AppliedPolicy, foldersIn, rightsIn } from '../../../proto/schema/applied-rights.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { adminTokenNames, recoveryTokenName } from '../../config/enrollment-paths.ts';

export interface HostPolicy extends AppliedPolicy {
  /** Reads the file of a `${file:…}`, or rejects with the reason why not. Default: reads any regular file. */
  readonly read?: (path: string) => Promise<string>;
}

/** `config` is a function, because a reload can replace the agent's keys. */
export function hostPolicy(config: () => AgentConfig): HostPolicy {
  const { enabled, allow } = config().appliedChecks;
  return { enabled, allow: rightsIn(allow), read: (path) => readAllowedFile(path, config()) };
}

const ownKeysText = "it holds the agent's own keys or settings, which `rollcall apply` may never read";

async function readAllowedFile(path: string, config: AgentConfig): Promise<string> {
  // Compare real paths, so that neither `..` nor a link leads to another file.
  const real = await realpath(path);
  const folders = foldersIn(config.appliedChecks.allow);
  if (folders.length > 0 && !(await isInOneOf(real, folders)))
    throw new Error(`applied_checks.allow permits only files in ${folders.join(' and ')}`);
  if (await isInOneOf(real, ownPathsOf(config))) throw new Error(ownKeysText);
  const text = await readRegularFile(real);
  // These can come from a file at any place.
  const keys = [config.encrypt ?? '', ...Object.values(config.aclTokens)];
  if (keys.some((key) => key !== '' && text.includes(key))) throw new Error(ownKeysText);
  return text;
}

/** /proc has the environment of the agent, which needs the right `env`. */
function ownPathsOf({ dataDir, fileHashes, tls, https }: AgentConfig): string[] {
  const files = Object.keys(fileHashes);
  const tokens = [...Object.values(adminTokenNames), recoveryTokenName].flatMap((name) =>
    files.map((file) => join(dirname(file), name)),
  );
  return ['/proc', dataDir, tls?.keyFile, https?.keyFile, ...files, ...new Set(tokens)].flatMap(
    (path) => path || [],
  );
}

async function isInOneOf(real: string, paths: readonly string[]): Promise<boolean> {
  const resolved = await Promise.all(paths.map((path) => realpath(path).catch(() => path)));
  return resolved.some((path) => `${real}/`.startsWith(join(path, '/')));
}

/**
 * Reading a device such as /dev/zero would fill the memory, and reading a pipe would block a thread for ever.
 */
export async function readRegularFile(path: string): Promise<string> {
  if (!(await stat(path)).isFile()) throw new Error('it is not a regular file');
  return readFile(path, 'utf8');
}
