/**
 * Finds the HTTP address of an enrolled host's agent in its configuration, so that commands need no option for
 * an agent with other ports. The default port may then belong to Consul.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { formatAddress, isUnspecified } from '../../../proto/parse/address.ts';
import { enrollmentFileName } from '../../config/enrollment-paths.ts';

export const defaultConfigDir = '/etc/rollcall.d';
export const defaultHttpAddress = 'http://127.0.0.1:8500';

/** Returns the URL for commands of an agent that listens on these hosts; null if it has no fixed HTTP port. */
export function httpUrlOf(hosts: readonly string[], port: number): string | null {
  const host = hosts.some((each) => each === '127.0.0.1' || isUnspecified(each)) ? undefined : hosts[0];
  return port > 0 ? `http://${formatAddress({ host: host ?? '127.0.0.1', port })}` : null;
}

/**
 * Resolves with the URL of the agent, or with undefined if the host is not enrolled. Files that this user cannot
 * read, templates and references are left out, so the caller must verify who answers there.
 */
export async function findOwnAddress(configDir = defaultConfigDir): Promise<string | undefined> {
  if (!existsSync(join(configDir, enrollmentFileName))) return undefined;
  const files = readdirSync(configDir)
    .filter((name) => /^[^.].*\.(ya?ml|json|hcl)$/.test(name))
    .sort()
    .map((name) => ({ name, text: readIfAllowed(join(configDir, name)) }))
    .filter(({ text }) => /^[^#\n]*\b(ports|client_addr|addresses)\b/m.test(text));
  // Loading the parser would slow down every command, and most hosts keep the defaults.
  if (files.length === 0) return defaultHttpAddress;
  const { settingIn } = await import('../../config/sources/setting-in.ts');
  const hosts = String(settingIn(files, 'addresses.http') ?? settingIn(files, 'client_addr')).split(/\s+/);
  return httpUrlOf(hosts.filter(isIP), Number(settingIn(files, 'ports.http') ?? 8500)) ?? defaultHttpAddress;
}

/** Returns the text of a file without the last line break, or '' if the file cannot be read. */
export function readIfAllowed(path: string): string {
  try {
    return readFileSync(path, 'utf8').trimEnd();
  } catch {
    return '';
  }
}
