/**
 * Reads systemd's unit files to find how the `rollcall` service starts the agent: its arguments, user,
 * environment and credentials. `systemctl show` is not used, because it does not print credentials and does
 * not work while an image is being built.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { promisify } from 'node:util';

type Environment = Readonly<Record<string, string | undefined>>;

export interface ServiceUnit {
  /** The path of the unit file. */
  readonly path: string;
  /** The arguments after `rollcall agent`. */
  readonly args: readonly string[];
  readonly user: string;
  /** The value of `Group=`, or '' for the user's primary group. */
  readonly group: string;
  readonly supplementaryGroups: readonly string[];
  readonly workingDirectory: string;
  /** The folders that systemd creates for the service at its start. */
  readonly stateDirectories: readonly string[];
  /**
   * With `ProtectSystem=strict`, the service can write only below these folders. Null without that setting.
   */
  readonly writableFolders: readonly string[] | null;
  readonly env: Readonly<Record<string, string>>;
  /**
   * The content of each credential that this process can read, keyed by its path inside the running service.
   */
  readonly credentials: ReadonlyMap<string, string>;
  /**
   * The drop-ins of the unit, and the files from which the service may get variables and credentials. Not all
   * of them exist.
   */
  readonly files: readonly string[];
  /** Whether the unit grants the capability for ports below 1024. */
  readonly mayUseLowPorts: boolean;
}

const unitName = 'rollcall.service';
export const credentialsFolder = `/run/credentials/${unitName}`;
/** Folders in which systemd looks for unit files, highest precedence first. */
const unitFolders = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/run/systemd/generator',
  ...['/usr/local/lib', '/usr/lib', '/lib'].map((top) => `${top}/systemd/system`),
];
const credentialStores = ['/etc', '/run', '/usr/local/lib', '/usr/lib'].map((top) => `${top}/credstore`);

/** Returns the values of `%n` and the like in the files of a unit. */
function specifiersOf(name: string): Readonly<Record<string, string>> {
  const N = name.replace(/\.service$/, '');
  const [p = '', i = ''] = N.split('@');
  return { '%': '%', d: `/run/credentials/${name}`, E: '/etc', S: '/var/lib', t: '/run', n: name, N, p, i };
}

/**
 * A function that returns all values of a key in the unit's `[Service]` section, in the order of the files.
 */
type Settings = (key: string) => readonly string[];

/**
 * Reads `rollcall.service`. Returns null if there is no such unit, or if it does not run `rollcall agent`.
 * Like systemd, it honors SYSTEMD_UNIT_PATH in `env`.
 */
export function readServiceUnit(env: Environment): Promise<ServiceUnit | null> {
  return readUnit(unitName, 'agent', env);
}

/** Returns the folders in which systemd looks for unit files, highest precedence first. */
export function unitFoldersOf(env: Environment): string[] {
  return env.SYSTEMD_UNIT_PATH?.split(':').flatMap((each) => each || unitFolders) ?? unitFolders;
}

/**
 * Like `readServiceUnit`, for any service that runs `rollcall COMMAND`. The paths of `credentials` are right
 * only for the agent's service.
 */
export async function readUnit(name: string, command: string, env: Environment): Promise<ServiceUnit | null> {
  const { all, path, dropIns } = await readSettings(name, unitFoldersOf(env));
  const last = (key: string) => all(key).at(-1) ?? '';
  const user = last('User') || 'root';
  const serviceEnv = await environmentOf(all, user);
  const words = wordsOf(last('ExecStart')).flatMap((word) => expandVariables(word, serviceEnv));
  if (!words.includes(command)) return null;
  const foldersOf = (key: string, parent: string) =>
    all(key)
      .flatMap(wordsOf)
      .map((name) => join(parent, name.replace(/^[-+]+/, '')));
  const stateDirectories = foldersOf('StateDirectory', '/var/lib');
  const writable = [
    ...stateDirectories,
    ...foldersOf('RuntimeDirectory', '/run'),
    ...foldersOf('CacheDirectory', '/var/cache'),
    ...foldersOf('LogsDirectory', '/var/log'),
    ...foldersOf('ReadWritePaths', '/'),
    // Each bind path has the form SOURCE[:DESTINATION[:OPTIONS]].
    ...foldersOf('BindPaths', '/').map((bind) => bind.split(':')[1] ?? bind),
    '/dev',
  ];
  return {
    path,
    args: words.slice(words.indexOf(command) + 1),
    user,
    group: last('Group'),
    supplementaryGroups: all('SupplementaryGroups').flatMap(wordsOf),
    workingDirectory: last('WorkingDirectory').replace(/^-/, '') || '/',
    stateDirectories,
    writableFolders: last('ProtectSystem') === 'strict' ? writable : null,
    env: serviceEnv,
    credentials: await credentialsOf(all),
    files: [
      ...dropIns,
      ...all('EnvironmentFile').map((path) => path.replace(/^-/, '')),
      ...pairsOf(all, 'LoadCredential').flatMap(([name, source = name]) => sourcesOf(source, '')),
    ],
    mayUseLowPorts: all('AmbientCapabilities').some((value) => /CAP_NET_BIND_SERVICE/i.test(value)),
  };
}

async function readSettings(
  service: string,
  folders: readonly string[],
): Promise<{ all: Settings; path: string; dropIns: string[] }> {
  // An instance such as `a@b.service` also has the file and the drop-ins of its template, `a@.service`.
  const names = [...new Set([service, service.replace(/@.*\./, '@.')])];
  const path =
    names.flatMap((name) => folders.map((folder) => join(folder, name))).find((each) => existsSync(each)) ??
    '';
  const unit = await textOf(path);
  const specifiers = specifiersOf(service);
  // Of two drop-ins with the same name, only the one in the earlier folder counts.
  const dropIns = new Map<string, string>();
  for (const folder of folders.flatMap((each) => names.map((name) => join(each, `${name}.d`))).reverse()) {
    for (const name of await namesIn(folder))
      if (name.endsWith('.conf')) dropIns.set(name, join(folder, name));
  }
  const paths = unit === undefined ? [] : [...dropIns.keys()].sort().map((name) => dropIns.get(name)!);
  const values = new Map<string, string[]>();
  for (const text of [unit, ...(await Promise.all(paths.map(textOf)))]) {
    let section = '';
    for (const line of (text ?? '')
      .replaceAll(/^[ \t]*[#;].*\n?/gm, '')
      .replaceAll('\\\n', ' ')
      .split('\n')) {
      section = /^\s*\[(.*)\]/.exec(line)?.[1] ?? section;
      const [, key, value] = /^\s*(\w+)\s*=\s*(.*?)\s*$/.exec(line) ?? [];
      if (key === undefined || section !== 'Service') continue;
      const expanded = value!.replaceAll(/%(.)/g, (whole, letter: string) => specifiers[letter] ?? whole);
      // In a systemd unit, a setting with an empty value clears all earlier values of that setting.
      values.set(key, value === '' ? [] : [...(values.get(key) ?? []), expanded]);
    }
  }
  return { all: (key) => values.get(key) ?? [], path, dropIns: paths };
}

async function environmentOf(all: Settings, user: string): Promise<Record<string, string>> {
  const env: Record<string, string> = {
    PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
    USER: user,
    LOGNAME: user,
    CREDENTIALS_DIRECTORY: credentialsFolder,
  };
  for (const assignment of all('Environment').flatMap(wordsOf)) {
    const [name, ...value] = assignment.split('=');
    env[name!] = value.join('=');
  }
  for (const path of all('EnvironmentFile')) {
    const text = (await textOf(path.replace(/^-/, ''))) ?? '';
    // Unlike in a shell, a line with `export` is ignored, and `#` after a value belongs to the value.
    const assignments = /^[ \t]*(\w+)[ \t]*=[ \t]*(?:'([^']*)'|"((?:\\.|[^"\\])*)"|((?:\\.|[^\n\\])*))/gms;
    for (const [, name, single, double, bare] of text.matchAll(assignments)) {
      const unescaped =
        double?.replaceAll(/\\(["\\`$])|\\\n/g, '$1') ?? bare?.trimEnd().replaceAll(/\\\n|\\(.)/g, '$1');
      env[name!] = single ?? unescaped!;
    }
  }
  return env;
}

async function credentialsOf(all: Settings): Promise<Map<string, string>> {
  const credentials = new Map<string, string>();
  const add = (name: string, text: string | undefined) => {
    if (text !== undefined) credentials.set(join(credentialsFolder, name), text);
  };
  // Some systemd credentials cannot be read from their source files: `ImportCredential` and
  // `SetCredentialEncrypted` are not supported here, and the other sources are readable only by root. In
  // those cases, start with the copies that systemd has made for the running service.
  const isIncomplete =
    process.geteuid?.() !== 0 || [...all('ImportCredential'), ...all('SetCredentialEncrypted')].length > 0;
  for (const name of isIncomplete ? await namesIn(credentialsFolder) : [])
    add(name, await textOf(join(credentialsFolder, name)));
  for (const [name, value] of pairsOf(all, 'SetCredential')) add(name, value);
  for (const [name, source = name] of pairsOf(all, 'LoadCredential'))
    add(name, await firstReadable(sourcesOf(source, '')));
  for (const [name, source = name] of pairsOf(all, 'LoadCredentialEncrypted')) {
    for (const path of sourcesOf(source, '.encrypted').toReversed()) add(name, await decrypted(name, path));
  }
  return credentials;
}

/** Returns each `NAME:VALUE` of a setting, where the value may be missing. */
function pairsOf(all: Settings, key: string): Array<[string, string?]> {
  return all(key).map((value) => value.split(/:(.*)/s) as [string, string?]);
}

/** Returns the files in which systemd looks for a credential, highest precedence first. */
function sourcesOf(source: string, storeSuffix: string): string[] {
  return isAbsolute(source) ? [source] : credentialStores.map((store) => join(store + storeSuffix, source));
}

function decrypted(name: string, path: string): Promise<string | undefined> {
  return promisify(execFile)('systemd-creds', ['decrypt', `--name=${name}`, path, '-']).then(
    ({ stdout }) => stdout,
    () => undefined,
  );
}

/** Splits at spaces outside of quotes, and removes the quotes. */
function wordsOf(text: string): string[] {
  const words = text.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return words.map((word) => word.replaceAll(/"([^"]*)"|'([^']*)'/g, '$1$2'));
}

/**
 * Expands variables in one word of a command line, as systemd does. A word that is only `$NAME` becomes the
 * words of the value. `${NAME}` is replaced within its word.
 */
function expandVariables(word: string, env: Readonly<Record<string, string>>): string[] {
  if (/^\$\w+$/.test(word)) return wordsOf(env[word.slice(1)] ?? '');
  return [word.replaceAll(/\$\{(\w+)\}/g, (_, name: string) => env[name] ?? '')];
}

async function firstReadable(paths: readonly string[]): Promise<string | undefined> {
  return (await Promise.all(paths.map(textOf))).find((text) => text !== undefined);
}

function textOf(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(() => undefined);
}

/** Returns the names in a folder, or none if the folder cannot be read. */
export function namesIn(folder: string): Promise<string[]> {
  return readdir(folder).catch(() => []);
}
