/** Finds the instances of the systemd service `rollcall-subscriber@` on a server, for a backup. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Backup } from '../../../proto/runtime/store/backup-file.ts';
import type { Io } from '../terminal.ts';
import { namesIn, readUnit, unitFoldersOf } from '../validate/service-unit.ts';
import { Accounts } from './accounts.ts';
import { type Use, usesOfProgram } from './requirements.ts';

export interface FoundSubscribers {
  readonly subscribers: Backup['subscribers'];
  /** The files and folders that configure the subscribers. Not all of them exist. */
  readonly files: string[];
  readonly uses: Use[];
}

/**
 * Returns the instances that are enabled or have a token, with their files. Returns none if the unit is not
 * installed.
 */
export async function findSubscribers({ env }: Pick<Io, 'env'>): Promise<FoundSubscribers> {
  const template = await readSubscriber('name', env);
  const folder = template?.script && dirname(template.script);
  // Scripts keep their own files there too. An operator may have changed the unit to a shared folder, such as
  // /usr/local/bin.
  const folders = folder?.endsWith('/subscribers') ? [folder] : [];
  const found: FoundSubscribers = { subscribers: [], files: [...folders], uses: [] };
  const enabled = await matchesIn(await wantsFolders(env), /^rollcall-subscriber@(.+)\.service$/);
  for (const name of new Set([...enabled, ...(await matchesIn(folders, /^(.+)\.token$/))].sort())) {
    const subscriber = await readSubscriber(name, env);
    if (subscriber === null) continue;
    const { unit, script, cursor } = subscriber;
    const isEnabled = enabled.includes(name);
    // A token without a script may be meant for another host.
    if (!isEnabled && !existsSync(script)) continue;
    const files = [unit.path, ...unit.files.filter((path) => existsSync(path))];
    const uses = [
      { kind: 'user', name: unit.user } as const,
      ...(script === '' ? [] : await usesOfProgram(script, unit.env)),
      // A token that the old server lacks is missing after the restore too.
      ...[...files.slice(1), ...unit.files.filter((path) => path.endsWith('.token'))].map(
        (path) => ({ kind: 'file', name: path }) as const,
      ),
      ...homeFilesOf(unit.user).map((path) => ({ kind: 'file', name: path, isOnlyNamed: true }) as const),
    ];
    found.subscribers.push({ name, cursor, isEnabled });
    found.files.push(...files);
    found.uses.push(...uses.map((use) => ({ ...use, usedBy: `the subscriber ${name}` })));
  }
  return found;
}

async function readSubscriber(name: string, env: Io['env']) {
  const unit = await readUnit(`rollcall-subscriber@${name}.service`, 'events', env);
  if (unit === null) return null;
  const words = unit.args.flatMap((word) => /^(--[\w-]+)=(.*)/.exec(word)?.slice(1) ?? word);
  const optionValue = (option: string) => words.findLast((_, at) => words[at - 1] === option) ?? '';
  return { unit, script: optionValue('--exec').split(' ')[0]!, cursor: optionValue('--cursor') };
}

/** Returns the folders in which `systemctl enable` creates its links. */
async function wantsFolders(env: Io['env']): Promise<string[]> {
  const folders: string[] = [];
  for (const parent of unitFoldersOf(env))
    for (const name of await matchesIn([parent], /^(.+\.(wants|requires))$/))
      folders.push(join(parent, name));
  return folders;
}

/** Returns the first group of the pattern for each matching name in the folders. */
async function matchesIn(folders: readonly string[], pattern: RegExp): Promise<string[]> {
  return (await Promise.all(folders.map(namesIn))).flat().flatMap((name) => pattern.exec(name)?.[1] ?? []);
}

/** Returns the settings of ssh, curl and mail programs that the user has. */
function homeFilesOf(user: string): string[] {
  const home = new Accounts().homeOf(user);
  const names = home === '' ? [] : ['.ssh', '.netrc', '.curlrc', '.mailrc', '.msmtprc'];
  return names.map((name) => join(home, name)).filter((path) => existsSync(path));
}
