/** Finds and reads the files of a server that go into a backup: its configuration, and the files that the configuration refers to. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { dirname, isAbsolute, join, normalize } from 'node:path';
import { messageOf } from '../../../proto/errors.ts';
import { defaultFleetPolicy, refusalOf } from '../../../proto/schema/fleet-rights.ts';
import { destinationRights, destinationsOf } from '../../../proto/schema/notify/applied.ts';
import type { SavedFile } from '../../../proto/store/backup-file.ts';
import { isRecord } from '../../../proto/type-guards.ts';
import { loadConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problems.ts';
import { referencedFiles } from '../../config/sources/env-and-file-refs.ts';
import { readText } from '../../config/sources/files.ts';
import { toPlain } from '../../config/sources/source-tree.ts';
import { adminTokenNames, enrollmentFiles, recoveryTokenName } from '../../enrollment/files.ts';
import { isInside } from '../enrollment/host-files.ts';
import type { Io } from '../terminal.ts';
import { hostForFiles, serviceWith } from '../validate/as-service.ts';
import { credentialsFolder } from '../validate/service-unit.ts';
import { Accounts } from './accounts.ts';

const fileBytesMax = 16 * 1024 * 1024;
const totalBytesMax = 128 * 1024 * 1024;
/** Files in these folders come from packages, which the operator installs on a new host. */
const packagedPath = /^\/(usr\/)?(s?bin|lib\w*|share)\//;
const scriptName = /\.(sh|bash|py|pl|rb|[cm]?js)$/;

/** The configuration directory of a server, as far as it can be read. */
export interface ServerConfiguration {
  readonly settings: Readonly<Record<string, unknown>>;
  /** The errors with which an agent would refuse these files. */
  readonly errors: readonly string[];
  /** The files of the `${file:…}` references. */
  readonly references: readonly string[];
}

/** Reads a configuration directory with the environment and the credentials of the systemd service, if the directory belongs to it. */
export async function readConfiguration(configDir: string, io: Io): Promise<ServerConfiguration> {
  const host = await hostForFiles([configDir], io);
  const references: string[] = [];
  const read = (path: string) => {
    references.push(path);
    return (host.read ?? readText)(path);
  };
  const { tree, problems } = await loadConfig(
    { paths: [configDir], flags: {}, partial: true },
    { ...host, read },
  );
  const errors = problems.filter(({ level }) => level === 'error').map(formatProblem);
  return { settings: toPlain(tree) as Record<string, unknown>, errors, references };
}

export interface CollectedFiles {
  readonly files: readonly SavedFile[];
  readonly serviceFiles: string[];
  /** Each file that belongs into the backup but could not be included, with the reason. */
  readonly leftOut: readonly string[];
}

/**
 * Reads the files for a backup, with the folders above them. The keys and tokens that identify this server are left out, because a
 * restored server gets its own.
 */
export async function collectFiles(
  { configDir, dataDir }: { readonly configDir: string; readonly dataDir: string },
  { settings, references }: ServerConfiguration,
  io: Io,
): Promise<CollectedFiles> {
  const serviceFiles = ((await serviceWith([configDir], io))?.unit.files ?? []).filter(
    (path) => !packagedPath.test(path) && !path.startsWith('/run/'),
  );
  const ownTokens = [adminTokenNames.server, recoveryTokenName].map((name) => join(configDir, name));
  const named = [configDir, ...serviceFiles, ...references, ...pathsIn(settings)].filter(isAbsolute);
  const found = new Set<string>();
  for (const path of named) for (const file of await filesAt(normalize(path))) found.add(file);
  const accounts = new Accounts();
  const files = new Map<string, SavedFile>();
  const leftOut: string[] = [];
  let totalBytes = 0;
  const add = async (path: string): Promise<void> => {
    if (path === '/' || files.has(path)) return;
    const facts = await stat(path);
    if (!facts.isDirectory() && facts.size > Math.min(fileBytesMax, totalBytesMax - totalBytes))
      throw new Error('a backup holds 16 MiB for one file, and 128 MiB for all');
    const content = facts.isDirectory() ? null : await readFile(path);
    totalBytes += content?.length ?? 0;
    await add(dirname(path));
    const [user, group] = [accounts.nameOf('passwd', facts.uid), accounts.nameOf('group', facts.gid)];
    files.set(path, { path, content, mode: facts.mode & 0o777, user, group });
  };
  for (const path of found) {
    const isOwn = ownTokens.includes(path) || isInside(path, enrollmentFiles(dataDir).directory);
    if (isOwn || isInside(path, credentialsFolder) || (packagedPath.test(path) && !isInside(path, configDir)))
      continue;
    if (isInside(path, dataDir))
      leftOut.push(`${path}: it is in the data directory; move it to ${configDir}`);
    else await add(path).catch((error: unknown) => leftOut.push(`${path}: ${messageOf(error)}`));
  }
  return {
    files: [...files.values()],
    serviceFiles: serviceFiles.filter((path) => files.has(path)),
    leftOut,
  };
}

/**
 * Adds the files that the applied `notify` block (JSON, or '') names. Only regular files of receivers that this server allows are
 * added, because the author of the block may have no rights on this host.
 */
export async function withAppliedFiles(
  configuration: ServerConfiguration,
  appliedNotify: string,
): Promise<ServerConfiguration> {
  const policy = { ...defaultFleetPolicy, ...Object(configuration.settings.applied_checks) };
  const references = [...configuration.references];
  for (const each of destinationsOf(JSON.parse(appliedNotify || '{}'))) {
    if (refusalOf(policy, destinationRights(each)) !== null) continue;
    // The keys inside of `body`, `headers` and `labels` need no right, so a key such as `ca_file` there must not count.
    const named = Object.entries(each).flatMap(([key, value]) =>
      key === 'body' || isRecord(value) ? [] : pathsIn(value, key),
    );
    for (const path of [...named, ...referencedFiles(JSON.stringify(each))])
      if (!(await stat(path).catch(() => null))?.isDirectory()) references.push(path);
  }
  return { ...configuration, references };
}

/** Returns the paths in the settings: certificates and keys, and the programs of receivers, checks and watches. */
function pathsIn(value: unknown, key = ''): string[] {
  if (typeof value === 'string') return /(^|_)(ca|cert|key)_(file|path)$/.test(key) ? [value] : [];
  if (!Array.isArray(value))
    return isRecord(value) ? Object.entries(value).flatMap(([name, inner]) => pathsIn(inner, name)) : [];
  if (key !== 'args') return value.flatMap((item) => pathsIn(item));
  // The other arguments may name any file, such as a log that a check reads.
  return value.map(String).filter((word, at) => at === 0 || scriptName.test(word));
}

/**
 * Returns the regular file at `path`, or all files below a folder, except in hidden folders such as `.git`. A path that cannot be
 * examined is returned too, so that reading it reports the reason. A path that does not exist has no files.
 */
async function filesAt(path: string): Promise<string[]> {
  try {
    const facts = await stat(path);
    if (!facts.isDirectory()) return facts.isFile() ? [path] : [];
    const found: string[] = [];
    for (const entry of await readdir(path, { withFileTypes: true })) {
      const inner = join(path, entry.name);
      // Links to folders are not followed, because they can form a loop.
      const isSkipped = entry.isDirectory()
        ? entry.name.startsWith('.')
        : (await stat(inner).catch(() => null))?.isDirectory();
      if (!isSkipped) found.push(...(await filesAt(inner)));
    }
    return found;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? [] : [path];
  }
}
