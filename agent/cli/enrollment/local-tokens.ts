/**
 * Finds the ACL tokens that `rollcall init` and `rollcall enroll` leave in the configuration directory for
 * the person who ran them. A command sends such a token only to the address of the agent that the token was
 * made for. Another program could listen at that address and steal the token, so `own-agent.ts` first
 * verifies that the listener is that agent.
 */
import { existsSync, realpathSync } from 'node:fs';
import { mkdir, rm, symlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import {
  adminTokenNames,
  adminTokenPath,
  enrollmentFileName,
  recoveryTokenName,
} from '../../config/enrollment-paths.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import { defaultConfigDir, defaultHttpAddress, readIfAllowed } from './own-address.ts';
import type { OwnAgent } from './own-agent.ts';

type Caller = Pick<Io, 'env' | 'ownAddress'>;

/**
 * The kinds of token files that enrollment leaves on a host. The `recovery` token can manage only this host's
 * agent, but unlike the `admin` token it also works while no server answers.
 */
export type LocalToken = 'admin' | 'recovery';

/**
 * Looks for a token file on this host for the agent at the URL `base`. Returns undefined if there is none or
 * this user may not read it. The request is then sent without a token, and its error explains how to give
 * one. Throws `Exit` if a token is found but the recovery token is unreadable, because the recovery token is
 * needed to verify the agent's identity.
 */
export function findLocalToken(
  kind: LocalToken,
  base: string,
  io: Caller,
): { readonly token: string; readonly ownAgent: OwnAgent } | undefined {
  const names = kind === 'recovery' ? [recoveryTokenName] : Object.values(adminTokenNames);
  for (const folder of configDirsOf(base, io).filter((each) => existsSync(each))) {
    const configDir = realpathSync(folder);
    const paths = names.map((name) => join(configDir, name));
    if (kind === 'admin') paths.push(adminTokenPath(configDir, dirname(configDir), 'server'));
    for (const path of paths) {
      const token = readIfAllowed(path);
      if (token === '') continue;
      const recoveryToken = readIfAllowed(join(folder, recoveryTokenName));
      if (recoveryToken !== '')
        return {
          token,
          ownAgent: { configDir, recoveryToken, link: folder === defaultConfigDir ? null : folder },
        };
      const text = `cannot read ${join(configDir, recoveryTokenName)}, which is needed to verify the agent before ${basename(path)} is sent: use sudo, or set --token-file`;
      throw new Exit(exitFailed, text);
    }
  }
  return undefined;
}

/**
 * The configuration directory of the enrolled agent of this host that has the URL `base`; undefined if there
 * is none.
 */
export function findEnrolledConfig(base: string, io: Caller): string | undefined {
  const folder = configDirsOf(base, io).find((each) => existsSync(join(each, enrollmentFileName)));
  return folder && realpathSync(folder);
}

function configDirsOf(base: string, { env, ownAddress = defaultHttpAddress }: Caller): string[] {
  const isDefault = addressOf(base) === addressOf(ownAddress);
  return [linkPath(base, env), isDefault ? defaultConfigDir : null].filter((folder) => folder !== null);
}

/**
 * Creates a symlink in the user's configuration folder through which `findLocalToken` finds the tokens in
 * `configDir`. Returns false if the tokens cannot be made findable, for example because the user has no home
 * directory.
 */
export async function linkLocalTokens(
  configDir: string,
  base: string,
  { env, ownAddress = defaultHttpAddress }: Caller,
): Promise<boolean> {
  const link = linkPath(base, env);
  const isDefault = configDir === defaultConfigDir && base === ownAddress;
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
