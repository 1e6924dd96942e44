/** Lets `rollcall validate` and `rollcall doctor` see the files as the systemd service would. */
import { execFileSync, spawnSync } from 'node:child_process';
import { realpath, stat } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import type { LoadRequest } from '../../config/load.ts';
import { type ReadText, readText } from '../../config/sources/files.ts';
import { type HostFacts, thisHost } from '../../config/sources/host-addresses.ts';
import { requestOf, withAgentFlags } from '../commands/agent.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import { credentialsFolder, readServiceUnit, type ServiceUnit } from './service-unit.ts';

export interface Service {
  readonly unit: ServiceUnit;
  /** The paths and flags that the service's agent loads, plus any other paths given to the command. */
  readonly request: LoadRequest;
  /**
   * Whether the paths of the command are the whole configuration of the service, and not only some of its
   * files.
   */
  readonly isWhole: boolean;
}

/** Returns the installed systemd service if one of `paths` belongs to its configuration, otherwise null. */
export async function serviceWith(
  paths: readonly string[],
  { env }: Pick<Io, 'env'>,
): Promise<Service | null> {
  const unit = await readServiceUnit(env);
  if (unit === null) return null;
  const parser = withAgentFlags(new Command())
    .exitOverride()
    .configureOutput({ writeErr() {} });
  let wrongOption: unknown;
  try {
    parser.parse(unit.args, { from: 'user' });
  } catch (error) {
    wrongOption = error;
  }
  const { paths: relative, flags } = requestOf(parser.opts());
  const request = { paths: relative.map((path) => resolve(unit.workingDirectory, path)), flags };
  const [own, given] = await Promise.all([realPaths(request.paths), realPaths(paths)]);
  const isOwn = (path: string) => own.some((each) => path === each || path.startsWith(`${each}/`));
  if (!given.some(isOwn)) return null;
  if (wrongOption !== undefined)
    throw new Exit(
      exitFailed,
      `ExecStart of rollcall.service is wrong: ${messageOf(wrongOption).replace(/^error: /, '')}`,
    );
  // Add the paths outside the service's configuration, such as a new file that is about to be copied into it.
  request.paths.push(...given.filter((path) => !isOwn(path)));
  return { unit, request, isWhole: given.some((path) => own.includes(path)) };
}

function realPaths(paths: readonly string[]): Promise<string[]> {
  return Promise.all(paths.map((path) => realpath(path).catch(() => resolve(path))));
}

/**
 * Permanently switches this process to the user and groups of the service. Returns false if this process is
 * neither root nor that user. Throws `Exit` if the user or one of the groups does not exist.
 */
export function becomeServiceUser(unit: ServiceUnit): boolean {
  const { user } = unit;
  if (process.geteuid?.() !== 0) return [userInfo().username, String(process.geteuid?.())].includes(user);
  if (user === 'root') return true;
  switchToServiceUser(unit, 'set');
  return true;
}

/** Selects `setuid` and `setgid`, which are permanent, or `seteuid` and `setegid`, which root can undo. */
type Setter = 'set' | 'sete';

function switchToServiceUser({ user, group, supplementaryGroups }: ServiceUnit, set: Setter): void {
  const idOrName = (text: string) => (/^\d+$/.test(text) ? Number(text) : text);
  const ids = (flag: string) =>
    execFileSync('id', [flag, user], { encoding: 'utf8', stdio: 'pipe' }).trim().split(' ');
  try {
    const gid = group || ids('-g')[0]!;
    // Leave out the user's primary group, which `id -G` lists first, because the unit's `Group=` replaces it.
    process.setgroups!([gid, ...ids('-G').slice(1), ...supplementaryGroups].map(idOrName));
    process[`${set}gid`]!(idOrName(gid));
    process[`${set}uid`]!(idOrName(user));
  } catch (error) {
    throw new Exit(
      exitFailed,
      `rollcall.service cannot run as the user ${user}: ${messageOf(error).trim().split('\n').at(-1)}`,
    );
  }
}

/**
 * Switches this process, which must be root, to the user and groups of a file's owner, by default
 * permanently.
 */
export function becomeOwner(
  { uid, gid }: { readonly uid: number; readonly gid: number },
  set: Setter = 'set',
): void {
  // Fall back to the group `gid` if the user has no entry in /etc/passwd, as is common in a container.
  const groups = spawnSync('id', ['-G', `${uid}`], { encoding: 'utf8' }).stdout?.match(/\d+/g) ?? [];
  const all = groups.length > 0 ? groups.map(Number) : [gid];
  process.setgroups!(all);
  process[`${set}gid`]!(all[0]!);
  process[`${set}uid`]!(uid);
}

/**
 * If this process is root, runs `work` as the user of the service or, without a service, as the owner of the
 * data directory. The whole process has that user until `work` ends.
 */
export async function asAgentUser<T>(
  service: Service | null,
  dataDir: string,
  work: () => Promise<T>,
): Promise<T> {
  if (process.geteuid?.() !== 0) return work();
  const [gid, groups] = [process.getegid!(), process.getgroups!()];
  try {
    if (service === null) becomeOwner(await stat(dataDir), 'sete');
    else switchToServiceUser(service.unit, 'sete');
    return await work();
  } finally {
    process.seteuid!(0);
    process.setegid!(gid);
    process.setgroups!(groups);
  }
}

/**
 * Returns the facts about this host as the service would see them, with its environment, working directory
 * and credentials.
 */
export function hostOfService(unit: ServiceUnit): HostFacts {
  return { ...thisHost(), env: unit.env, folder: unit.workingDirectory, read: readingCredentials(unit) };
}

/**
 * Returns the facts with which to load `paths` for a test. Files of the systemd service get its variables and
 * credentials, so that `${env:NAME}` has the value that the agent would use. Other files get those of this
 * process.
 */
export async function hostForFiles(paths: readonly string[], io: Pick<Io, 'env'>): Promise<HostFacts> {
  const service = await serviceWith(paths, io);
  if (service === null) return thisHost();
  // Keep the working directory of this process, to which `paths` may be relative.
  const host = thisHost();
  return { ...host, env: { ...host.env, ...service.unit.env }, read: readingCredentials(service.unit) };
}

/**
 * Returns the variables of the systemd service if it uses this configuration directory, and otherwise those
 * of this command.
 */
export async function environmentOfAgent(configDir: string, io: Pick<Io, 'env'>): Promise<Io['env']> {
  return (await serviceWith([configDir], io))?.unit.env ?? io.env;
}

/**
 * Returns a file reader that sees systemd credentials as the service would at its next start, when systemd
 * copies them again.
 */
function readingCredentials({ credentials }: ServiceUnit): ReadText {
  return async (path) => {
    if (!path.startsWith(`${credentialsFolder}/`)) return readText(path);
    const text = credentials.get(path);
    if (text !== undefined) return text;
    throw new Error(
      'the service has no such credential: it needs a line LoadCredential= in the unit, and the file that the line names, by default in /etc/credstore. For rollcall.encrypt and rollcall.token, `systemctl daemon-reload` adds that line',
    );
  };
}
