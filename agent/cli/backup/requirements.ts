/**
 * Finds what receivers, watches and subscribers use on their server, so that `rollcall backup` can save it,
 * and `rollcall restore` can name the rest if the new host lacks it.
 */
import { open, stat } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { formatAddress, isLoopback, parseAddress } from '../../../proto/parse/address.ts';
import type { Requirement } from '../../../proto/runtime/store/backup-file.ts';
import { referenceMarks } from '../../config/sources/env-and-file-refs.ts';
import { openConnection } from '../http-request.ts';
import type { Io } from '../terminal.ts';
import { Accounts } from './accounts.ts';

/** Matches the keys whose value is the path of a certificate or a private key. */
export const certificateKey = /(^|_)(ca|cert|key)_(file|path)$/;
/** Matches the arguments that name a script, as in `python3 /opt/page.py`. */
export const scriptName = /\.(sh|bash|py|pl|rb|[cm]?js)$/;

export interface Use extends Requirement {
  /**
   * Set for a file that is named but not saved, because it may be large or unrelated to rollcall, such as a
   * log.
   */
  readonly isOnlyNamed?: boolean;
}

type Found = Omit<Use, 'usedBy'>;

/**
 * Returns what the value of the key `notify` uses, whether its references are resolved or not. `env` is the
 * agent's environment.
 */
export function usesOfNotify(notify: unknown, env: Io['env']): Promise<Use[]> {
  if (!isRecord(notify)) return Promise.resolve([]);
  const { receivers, heartbeat, ...rest } = notify;
  const parts = recordsIn(receivers).map((receiver) => [`the receiver ${receiver.name}`, receiver] as const);
  return usesOfParts([...parts, ['the heartbeat', heartbeat], ['the notifications', rest]], env);
}

/** Like `usesOfNotify`, for the key `watches`. */
export function usesOfWatches(watches: unknown, env: Io['env']): Promise<Use[]> {
  return usesOfParts(
    recordsIn(watches).map((watch) => [`a watch of type ${watch.type}`, watch]),
    env,
  );
}

function recordsIn(list: unknown) {
  return Array.isArray(list) ? list.filter(isRecord) : [];
}

async function usesOfParts(parts: ReadonlyArray<readonly [string, unknown]>, env: Io['env']): Promise<Use[]> {
  const uses: Use[] = [];
  for (const [usedBy, part] of parts) {
    for (const [key, text] of textsIn(part, ''))
      for (const found of await usesOfText(key, text, env)) uses.push({ ...found, usedBy });
  }
  return uses;
}

/**
 * Returns all texts with their keys. The first of `args` gets the key `args[0]`, and the values of `env`
 * count as arguments.
 */
function textsIn(value: unknown, key: string): Array<readonly [string, string]> {
  if (typeof value === 'string') return [[key, value]];
  if (Array.isArray(value))
    return value.flatMap((item, at) => textsIn(item, key === 'args' && at === 0 ? 'args[0]' : key));
  if (!isRecord(value)) return [];
  // Users choose the keys of these maps without needing a right, so a key such as `ca_file` there must not
  // name a file.
  const isUserMap = ['body', 'headers', 'labels'].includes(key);
  return Object.entries(value).flatMap(([name, inner]) =>
    textsIn(inner, key === 'env' ? 'args' : isUserMap ? key : name),
  );
}

async function usesOfText(key: string, text: string, env: Io['env']): Promise<Found[]> {
  const references = [...text.matchAll(referenceMarks)];
  if (references.length > 0)
    return references.map(([, where, name]) => ({
      kind: where === 'env' ? 'variable' : 'file',
      name: name!,
    }));
  if (certificateKey.test(key)) return [{ kind: 'file', name: text }];
  if (key === 'type' && text === 'apprise') return [{ kind: 'program', name: text, isOnlyNamed: true }];
  if (key === 'args[0]') return usesOfProgram(text, env);
  if (key === 'args' || key === 'handler') return usesOfArgument(text, env);
  if (key === 'server') return localServer(text, 587);
  if (!['url', 'urls', 'path'].includes(key) || !URL.canParse(text)) return [];
  const { host, protocol } = new URL(text);
  return localServer(host, protocol === 'https:' ? 443 : 80);
}

/**
 * Returns the program, with its path if PATH has the program, and the interpreter that its first line names.
 */
export async function usesOfProgram(program: string, env: Io['env']): Promise<Found[]> {
  const path = await findProgram(program, env);
  const [, interpreter] = /^#! *(?:\S*\/env +(?:-\S+ +)*)?(\S+)/.exec(await startOf(path ?? '')) ?? [];
  const uses: Found[] = [{ kind: 'program', name: path ?? program }];
  return interpreter === undefined
    ? uses
    : [...uses, { kind: 'program', name: interpreter, isOnlyNamed: true }];
}

/** Returns the existing files that an argument or a shell command names by their absolute paths. */
async function usesOfArgument(text: string, env: Io['env']): Promise<Found[]> {
  const uses: Found[] = [];
  for (const path of new Set([text, ...text.split(/[\s"'=<>|&;()]+/)].filter(isAbsolute))) {
    const facts = await stat(path).catch(() => null);
    if (!facts?.isFile()) continue;
    if ((facts.mode & 0o111) !== 0) uses.push(...(await usesOfProgram(path, env)));
    else uses.push({ kind: 'file', name: path, isOnlyNamed: !scriptName.test(path) });
  }
  return uses;
}

/** A mail server or a webhook on the server itself is lost with that server. */
function localServer(text: string, defaultPort: number): Found[] {
  try {
    const address = parseAddress(text, defaultPort);
    const isLocal = address.host === 'localhost' || isLoopback(address.host);
    return isLocal ? [{ kind: 'server', name: formatAddress(address) }] : [];
  } catch {
    // The validation of the configuration reports the address.
    return [];
  }
}

async function findProgram(name: string, { PATH = '' }: Io['env']): Promise<string | undefined> {
  for (const path of name.includes('/') ? [name] : PATH.split(':').map((folder) => join(folder, name))) {
    const facts = await stat(path).catch(() => null);
    if (facts?.isFile() && (facts.mode & 0o111) !== 0) return path;
  }
  return undefined;
}

/** Returns the first 256 bytes of a file, or '' if the file cannot be read. */
async function startOf(path: string): Promise<string> {
  const file = await open(path).catch(() => null);
  if (file === null) return '';
  const { buffer, bytesRead } = await file.read(Buffer.alloc(256)).finally(() => file.close());
  return buffer.toString('utf8', 0, bytesRead);
}

/**
 * Returns a line for each requirement that this host lacks. `env` is the environment that the agent has here.
 */
export async function missingRequirements(
  requirements: readonly Requirement[],
  env: Io['env'],
): Promise<string[]> {
  const accounts = new Accounts();
  const tests: Record<Requirement['kind'], (name: string) => Promise<unknown>> = {
    file: (name) => stat(name),
    program: (name) => findProgram(name, env),
    variable: async (name) => env[name],
    user: async (name) => accounts.idOf('passwd', name),
    server: async (name) => {
      const { host, port } = parseAddress(name, 0);
      return (await openConnection(host, port, null)).destroy();
    },
  };
  const lines = new Set<string>();
  for (const { kind, name, usedBy } of requirements) {
    if ((await tests[kind](name).catch(() => undefined)) === undefined)
      lines.add(`the ${kind} ${name}, for ${usedBy}`);
  }
  return [...lines];
}
