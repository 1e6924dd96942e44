/**
 * Decides whether this server uses a receiver or the heartbeat from `rollcall apply`, by the same policy as
 * for applied checks.
 */

import { constants, open, stat } from 'node:fs/promises';
import { isIP } from 'node:net';
import { basename, extname, isAbsolute, resolve } from 'node:path';
import { endpointOf } from '../../../checks/host/network/http-connect.ts';
import { isDirectlyAccessible } from '../../../checks/host/path-access.ts';
import { defaultPath, interpreters } from '../../../checks/script/verify-program.ts';
import { messageOf } from '../../../proto/errors.ts';
import { refusalOf } from '../../../proto/schema/applied-rights.ts';
import {
  destinationRights,
  filesOf,
  filesOfApprise,
  isApprise,
  type NotifyDestination,
} from '../../../proto/schema/notify/applied.ts';
import { receiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { notifySchema } from '../../../proto/schema/notify/settings.ts';
import { redactor } from '../../../proto/secrets/redact.ts';
import { secretsOf, type Destination as WithUrls } from '../../../proto/secrets/secrets.ts';
import { missingAppriseText } from '../../../proto/wording/missing-apprise.ts';
import type { Admitted } from '../../../server/notify/applied/destinations.ts';
import { rightsFor } from '../../local/applied/address-rules.ts';
import type { HostPolicy } from '../../local/applied/host-policy.ts';
import { resolveOnThisHost } from '../../local/applied/resolve-check.ts';

/**
 * Returns why this server refuses a receiver with these needs, or null. A server that runs no applied checks
 * must still notify.
 */
export const receiverRefusal: typeof refusalOf = (policy, needed) =>
  needed.length === 0 ? null : refusalOf(policy, needed, 'it');

/** Resolves the references in a receiver or in the heartbeat, if `policy` allows all that it needs. */
export async function admitDestination<Destination extends NotifyDestination>(
  given: Destination,
  policy: HostPolicy,
  apiPorts: ReadonlySet<number>,
): Promise<Admitted<Destination>> {
  // A new server lacks both the right and the program, so name both at once.
  const reasons = [
    receiverRefusal(policy, destinationRights(given)),
    isApprise(given) && (await programFault('apprise')) !== null && missingAppriseText(process.env),
  ].filter(Boolean);
  if (reasons.length > 0) return { reason: reasons.join(', and ') };
  const filled = await resolveOnThisHost(given, policy);
  if ('reason' in filled) return filled;
  const schema = 'name' in given ? receiverConfig : notifySchema.shape.heartbeat;
  const issue = schema.safeParse(filled.value).error?.issues[0];
  // Leave out the message of the schema, which may quote a part of a secret.
  if (issue !== undefined)
    return { reason: `its ${issue.path.join('.')} is not valid with the values of this server` };
  const resolved = filled.value as Destination;
  // Every connection is checked too. Checking the IP addresses in the URLs now lets `rollcall apply` warn at
  // once. Apprise connects by itself, so its right covers all addresses.
  const { url, urls = url === undefined || isApprise(given) ? [] : [url] }: WithUrls = resolved;
  const needed = urls.flatMap((text) => {
    const { host, port } = endpointOf(new URL(text));
    return isIP(host) === 0 ? [] : rightsFor(host, port, apiPorts);
  });
  // A variable can have completed the name of a parameter.
  const files = isApprise(given) ? filesOfApprise(url!) : [];
  if (files.length > 0) needed.push('file');
  const ofAddress = receiverRefusal(policy, [...new Set(needed)]);
  if (ofAddress !== null) return { reason: ofAddress };
  const ofFile = (await forbiddenFile(files, policy)) ?? (await unusableFile(resolved));
  if (ofFile !== null) return { reason: redactor(filled.secrets)(ofFile) };
  return { resolved, secrets: [...filled.secrets, ...secretsOf(resolved)] };
}

/** Apprise reads its files by itself, and also accepts forms that only it can resolve. */
async function forbiddenFile(given: readonly string[], { read }: HostPolicy): Promise<string | null> {
  const paths = given.filter((path) => path !== '' && !/^https?:\/\//.test(path));
  if (paths.some((path) => /^\s*~|[:%]/.test(path))) return 'its url must name a file by its absolute path';
  return Promise.all(paths.map((path) => read?.(resolve(path.split('?')[0]!)))).then(
    () => null,
    (error: unknown) => `a file in its url cannot be read: ${messageOf(error)}`,
  );
}

/** Returns why this server cannot run the program of a receiver or read one of its files, or null. */
async function unusableFile(destination: NotifyDestination): Promise<string | null> {
  const { args: [program, script = ''] = [], env }: WithUrls = destination;
  const files = filesOf(destination);
  if (program !== undefined) {
    const fault = await programFault(program, env?.PATH);
    if (fault !== null) return `its program ${program} ${fault}`;
    // Without an extension, `node /opt/page` may run page.js, or the package in that directory.
    if (interpreters.test(basename(program)) && isAbsolute(script) && extname(script) !== '')
      files.push(['script', script]);
  }
  for (const [key, path] of files) {
    const fault = await faultOf(resolve(String(path)), 'read');
    // Leave out the path, because the arguments of a program count as secrets.
    if (fault !== null && !(key === 'script' && fault === directory)) return `its ${key} ${fault}`;
  }
  return null;
}

async function programFault(program: string, path = process.env.PATH ?? defaultPath): Promise<string | null> {
  const folders = program.includes('/') ? [''] : path.split(':');
  // Searching all folders can exceed the time limit on a busy host, so first look where packages install.
  if (folders.includes('/usr/bin') && (await faultOf(`/usr/bin/${program}`, 'run')) === null) return null;
  const faults = await Promise.all(folders.map((folder) => faultOf(resolve(folder, program), 'run')));
  return faults.includes(null) ? null : (faults.find((each) => each !== missing) ?? missing);
}

const missing = 'does not exist';
const directory = 'is a directory';

/** Reports only certain faults, because a fault takes the receiver out of use. */
async function faultOf(path: string, use: 'read' | 'run'): Promise<string | null> {
  try {
    // A network file system may hang, and would then keep a thread that the Raft log needs.
    if (!(await isDirectlyAccessible(path))) return null;
    const facts = await stat(path);
    if (facts.isDirectory()) return directory;
    if (use === 'run') return (facts.mode & 0o111) === 0 ? 'cannot be run: it is not executable' : null;
    // `access` would ignore the capabilities of the agent.
    await (await open(path, constants.O_RDONLY | constants.O_NONBLOCK)).close();
    return null;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'ENOENT' ? missing : `cannot be ${use} by the agent's user (${code})`;
  }
}
