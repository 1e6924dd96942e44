/**
 * The tokens that `rollcall init` and `rollcall enroll` leave in the configuration directory for the person who ran them, and how
 * commands find them. A token is found only for the address of the agent that it was made for, and `own-agent.ts` verifies that this
 * agent is the one that listens there: any other program could keep the token.
 */
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { mkdir, rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { adminTokenNames, enrollmentFileName, recoveryTokenName } from '../../enrollment/files.ts';
import { defaultHttpAddress } from '../http-api.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import type { OwnAgent } from './own-agent.ts';

export const defaultConfigDir = '/etc/rollcall.d';

/** `recovery` works only for the agent itself, but also while no server answers. */
export type LocalToken = 'admin' | 'recovery';

/**
 * `base` is the URL of the agent. Undefined if there is no such token, or this user may not read it: the request is then sent without a
 * token, and its error says how to give one. Throws `Exit` if the recovery token, without which the agent cannot be verified, is unreadable.
 */
export function findLocalToken(
  kind: LocalToken,
  base: string,
  { env }: Pick<Io, 'env'>,
): { readonly token: string; readonly ownAgent: OwnAgent } | undefined {
  const names = kind === 'recovery' ? [recoveryTokenName] : Object.values(adminTokenNames);
  for (const folder of configDirsOf(base, env)) {
    for (const name of names) {
      const token = readToken(join(folder, name));
      if (token === '') continue;
      const configDir = realpathSync(folder);
      const recoveryToken = readToken(join(folder, recoveryTokenName));
      if (recoveryToken !== '') return { token, ownAgent: { configDir, recoveryToken } };
      const text = `cannot read ${join(configDir, recoveryTokenName)}, which is needed to verify the agent before ${name} is sent: use sudo, or set --token-file`;
      throw new Exit(exitFailed, text);
    }
  }
  return undefined;
}

/** '' if the file cannot be read. */
function readToken(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return '';
  }
}

/** The configuration directory of the enrolled agent of this host that has the URL `base`; undefined if there is none. */
export function findEnrolledConfig(base: string, { env }: Pick<Io, 'env'>): string | undefined {
  const folder = configDirsOf(base, env).find((each) => existsSync(join(each, enrollmentFileName)));
  return folder && realpathSync(folder);
}

function configDirsOf(base: string, env: Io['env']): string[] {
  const isDefault = addressOf(base) === addressOf(defaultHttpAddress);
  return [linkPath(base, env), isDefault ? defaultConfigDir : null].filter((folder) => folder !== null);
}

/** Makes `findLocalToken` find the tokens in `configDir`. Returns false if that is not possible, such as without a home directory. */
export async function linkLocalTokens(
  configDir: string,
  base: string,
  { env }: Pick<Io, 'env'>,
): Promise<boolean> {
  const link = linkPath(base, env);
  const isDefault = configDir === defaultConfigDir && base === defaultHttpAddress;
  if (link === null) return isDefault;
  try {
    await rm(link, { force: true });
    if (isDefault) return true;
    await mkdir(dirname(link), { recursive: true, mode: 0o700 });
    await symlink(configDir, link);
    return true;
  } catch {
    return isDefault;
  }
}

function linkPath(base: string, env: Io['env']): string | null {
  const home = env.XDG_CONFIG_HOME || (env.HOME && join(env.HOME, '.config'));
  return home ? join(home, 'rollcall', 'agents', addressOf(base)) : null;
}

function addressOf(base: string): string {
  return base.replace(/^https?:\/\//, '').replace(/^localhost:/, '127.0.0.1:');
}
