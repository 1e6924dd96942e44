/**
 * Finds and reads the files of a server that go into a backup: its configuration, the files that the
 * configuration refers to, and its subscribers.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import { dirname, isAbsolute, join, normalize } from 'node:path';
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { messageOf } from '../../../proto/errors.ts';
import { type Backup, type SavedFile, savedFilesBytesMax } from '../../../proto/runtime/store/backup-file.ts';
import { defaultAppliedPolicy, refusalOf } from '../../../proto/schema/applied-rights.ts';
import { destinationRights, type NotifyDestination } from '../../../proto/schema/notify/applied.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import { adminTokenNames, enrollmentFiles, recoveryTokenName } from '../../config/enrollment-paths.ts';
import { loadConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problems.ts';
import { readText } from '../../config/sources/files.ts';
import { toPlain } from '../../config/sources/source-tree.ts';
import { isInside } from '../enrollment/host-files.ts';
import type { Io } from '../terminal.ts';
import { asAgentUser, hostForFiles, serviceWith } from '../validate/as-service.ts';
import { credentialsFolder } from '../validate/service-unit.ts';
import { Accounts } from './accounts.ts';
import { certificateKey, scriptName, type Use, usesOfNotify, usesOfWatches } from './requirements.ts';
import { findSubscribers } from './subscribers.ts';

const fileBytesMax = 16 * 1024 * 1024;
/** Files in these folders come from packages, which the operator installs on a new host. */
const packagedPath = /^\/(usr\/)?(s?bin|lib\w*|share)\//;

/** The configuration directory of a server, as far as it can be read. */
export interface ServerConfiguration {
  readonly settings: Readonly<Record<string, unknown>>;
  /** The errors with which an agent would refuse these files. */
  readonly errors: readonly string[];
  /** The files of the `${file:…}` references. */
  readonly references: readonly string[];
  /**
   * A `notify` block that is in force in place of the one in `settings`, with only the receivers that this
   * server allows.
   */
  readonly notify?: unknown;
}

/**
 * Reads a configuration directory with the environment and the credentials of the systemd service, if the
 * directory belongs to it.
 */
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
  const errors = problems
    .filter(({ level, isRefused }) => level === 'error' && !isRefused)
    .map(formatProblem);
  return { settings: toPlain(tree) as Record<string, unknown>, errors, references };
}

export interface CollectedFiles
  extends Pick<Backup, 'files' | 'serviceFiles' | 'subscribers' | 'requirements'> {
  /** Each file that belongs into the backup but is unreadable or in the wrong place, with the reason. */
  readonly unread: readonly string[];
  /** Each file that no backup holds because of its size, with the reason. */
  readonly beyondLimits: readonly string[];
}

/**
 * Reads the files for a backup, with the folders above them. The keys and tokens that identify this server
 * are left out, because a restored server gets its own.
 */
export async function collectFiles(
  { configDir, dataDir }: { readonly configDir: string; readonly dataDir: string },
  { settings, references, notify }: ServerConfiguration,
  io: Io,
): Promise<CollectedFiles> {
  const service = await serviceWith([configDir], io);
  const env = service?.unit.env ?? io.env;
  // The subscribers of this host belong to the agent of the systemd service, and not to an agent that a user
  // has started.
  const own = service === null ? { subscribers: [], files: [], uses: [] } : await findSubscribers(io);
  const uses = [
    ...(await usesOfNotify(notify === undefined ? settings.notify : null, env)),
    ...(await usesOfWatches(settings.watches, env)),
    ...own.uses,
  ];
  const usedFiles = await filesOf(uses);
  const serviceFiles = [...(service?.unit.files ?? []), ...own.files].filter(
    (path) => !packagedPath.test(path) && !path.startsWith('/run/'),
  );
  const ownTokens = [adminTokenNames.server, recoveryTokenName].map((name) => join(configDir, name));
  const named = [configDir, ...serviceFiles, ...references, ...pathsIn(settings), ...usedFiles].filter(
    isAbsolute,
  );
  const found = new Set<string>();
  for (const path of named) for (const file of await filesAt(normalize(path))) found.add(file);
  const accounts = new Accounts();
  const files = new Map<string, SavedFile>();
  const unread: string[] = [];
  const beyondLimits: string[] = [];
  let totalBytes = 0;
  const add = async (path: string): Promise<void> => {
    if (path === '/' || files.has(path)) return;
    const facts = await stat(path);
    if (!facts.isDirectory() && facts.size > Math.min(fileBytesMax, savedFilesBytesMax - totalBytes)) {
      beyondLimits.push(`${path}: a backup holds 16 MiB for one file, and 128 MiB for all`);
      return;
    }
    const content = facts.isDirectory() ? null : await readFile(path);
    totalBytes += content?.length ?? 0;
    await add(dirname(path));
    const [user, group] = [accounts.nameOf('passwd', facts.uid), accounts.nameOf('group', facts.gid)];
    files.set(path, { path, content, mode: facts.mode & 0o777, user, group });
  };
  const collect = async (path: string): Promise<void> => {
    const isOwn = ownTokens.includes(path) || isInside(path, enrollmentFiles(dataDir).directory);
    if (isOwn || isInside(path, credentialsFolder) || (packagedPath.test(path) && !isInside(path, configDir)))
      return;
    if (isInside(path, dataDir) && !(isInside(configDir, dataDir) && isInside(path, configDir)))
      unread.push(`${path}: it is in the data directory; move it to ${configDir}`);
    else await add(path).catch((error: unknown) => unread.push(`${path}: ${messageOf(error)}`));
  };
  for (const path of found) await collect(path);
  // The author of an applied block may have no rights on this host, and must not make root read a file such
  // as /etc/shadow.
  if (notify !== undefined) {
    await asAgentUser(service, dataDir, async () => {
      const applied = await usesOfNotify(notify, env);
      uses.push(...applied);
      for (const path of await filesOf(applied)) if (!found.has(path)) await collect(path);
    });
  }
  return {
    files: [...files.values()],
    serviceFiles: [...found].filter(
      (path) => files.has(path) && serviceFiles.some((each) => isInside(path, each)),
    ),
    subscribers: own.subscribers,
    requirements: uses.flatMap(({ kind, name, usedBy }) =>
      // systemd creates this folder only while the service runs.
      name.startsWith(`${credentialsFolder}/`) ? [] : { kind, name, usedBy },
    ),
    unread,
    beyondLimits,
  };
}

/**
 * Adds those receivers and the heartbeat of the applied `notify` block (JSON, or '' for none) that this
 * server allows.
 */
export function withAppliedFiles(
  configuration: ServerConfiguration,
  appliedNotify: string,
): ServerConfiguration {
  if (appliedNotify === '') return configuration;
  const policy = { ...defaultAppliedPolicy, ...Object(configuration.settings.applied_checks) };
  const isAllowed = (each: NotifyDestination) => refusalOf(policy, destinationRights(each)) === null;
  const { receivers = [], heartbeat }: NotifySettings = JSON.parse(appliedNotify);
  const notify = {
    receivers: receivers.filter(isAllowed),
    ...(heartbeat && isAllowed(heartbeat) && { heartbeat }),
  };
  return { ...configuration, notify };
}

/** Returns the files to save for these uses. Folders are not saved. */
async function filesOf(uses: readonly Use[]): Promise<string[]> {
  const paths = new Set<string>();
  for (const { kind, name, isOnlyNamed } of uses) {
    if (isOnlyNamed || (kind !== 'file' && kind !== 'program') || !isAbsolute(name)) continue;
    const path = normalize(name);
    // A path that cannot be examined is returned too, so that reading it reports the reason.
    if (
      await stat(path).then(
        (facts) => facts.isFile(),
        ({ code }) => code !== 'ENOENT',
      )
    )
      paths.add(path);
  }
  return [...paths];
}

/**
 * Returns the paths in the settings: certificates and keys, and the programs of receivers, checks and
 * watches.
 */
function pathsIn(value: unknown, key = ''): string[] {
  if (typeof value === 'string') return certificateKey.test(key) ? [value] : [];
  if (!Array.isArray(value))
    return isRecord(value) ? Object.entries(value).flatMap(([name, inner]) => pathsIn(inner, name)) : [];
  if (key !== 'args') return value.flatMap((item) => pathsIn(item));
  // The other arguments may name any file, such as a log that a check reads.
  return value.map(String).filter((word, at) => at === 0 || scriptName.test(word));
}

/**
 * Returns the regular file at `path`, or all files below a folder, except in hidden folders such as `.git`. A
 * path that cannot be examined is returned too, so that reading it reports the reason. A path that does not
 * exist has no files.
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
