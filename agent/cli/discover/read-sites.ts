/** Asks a web server for the sites in its configuration. */
import { execFile } from 'node:child_process';
import { readlink } from 'node:fs/promises';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { nginxSites } from './nginx.ts';
import { addressesOf, portsOf, type Server } from './servers.ts';
import { apacheSites, caddySites, haproxySites, type Site } from './site-lists.ts';

export type WebServerName = 'nginx' | 'Apache' | 'Caddy' | 'HAProxy';

export const caddyAdminPort = 2019;
const timeoutMs = 30_000;
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const byProcessName = new Map<string, WebServerName>([
  ['nginx', 'nginx'],
  ['openresty', 'nginx'],
  ['apache2', 'Apache'],
  ['httpd', 'Apache'],
  ['caddy', 'Caddy'],
  ['haproxy', 'HAProxy'],
]);

/** Returns undefined if the program is not a known web server. */
export function webServerName({ name }: Server): WebServerName | undefined {
  return byProcessName.get(name);
}

/** Returns the sites of a web server. Rejects with the reason if its configuration cannot be read. */
export async function readSites(server: Server): Promise<Site[]> {
  const { executable, commandLine } = server;
  const valuesOf = (option: string) =>
    [...commandLine.matchAll(new RegExp(` ${option}[ =](\\S+)`, 'g'))].map(([, value]) => value!);
  const same = (...options: string[]) =>
    options.flatMap((option) => valuesOf(option).flatMap((value) => [option, value]));
  switch (webServerName(server)) {
    case 'nginx':
      return nginxSites(await runAs(server, executable, ['-T', ...same('-c', '-p')]));
    case 'Apache': {
      // Debian's configuration needs the variables that apache2ctl sets.
      const program = executable.replace(/apache2$/, 'apache2ctl');
      return apacheSites(await runAs(server, program, ['-S', ...same('-f', '-d', '-D')]), portsOf(server));
    }
    case 'Caddy': {
      const [admin] = addressesOf(server, caddyAdminPort);
      const [file = ''] = valuesOf('--config');
      const loaded = admin && (await loadedCaddyConfig(admin).catch(() => undefined));
      if (loaded !== undefined) return caddySites(loaded);
      if (file.endsWith('.json')) return caddySites(await runAs(server, 'cat', ['--', file]));
      return caddySites(await runAs(server, executable, ['adapt', ...same('--config', '--adapter')]));
    }
    default:
      // Unlike cat, grep also reads the files of a folder.
      return haproxySites(await runAs(server, 'grep', ['-Rh', '', '--', ...valuesOf('-f')]));
  }
}

/** `fetch` cannot be used, because Caddy refuses its headers. */
function loadedCaddyConfig(admin: Endpoint): Promise<string> {
  return new Promise((resolve, reject) => {
    get({ ...admin, path: '/config/', agent: false, signal: AbortSignal.timeout(timeoutMs) }, (response) => {
      const body = text(response);
      body.then(response.statusCode === 200 ? resolve : reject, reject);
    }).on('error', reject);
  });
}

/**
 * Runs a program as the user of the server, in its working directory. Anybody can start a process with the
 * name `nginx`, whose program must not get the rights of root.
 */
async function runAs({ pid, uid, gid, isInContainer }: Server, program: string, args: string[]) {
  if (isInContainer) throw new Error('it runs in a container');
  const cwd = await readlink(`/proc/${pid}/cwd`);
  return outputOf(program, args, { cwd, ...(process.getuid?.() === 0 && { uid, gid }) });
}

/** Resolves with the standard output of a program. Rejects with the first lines of its standard error. */
export async function outputOf(program: string, args: string[], options = {}): Promise<string> {
  const limits = { timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: 64 * 1024 * 1024 } as const;
  const running = promisify(execFile)(program, args, { ...limits, env: { PATH }, ...options });
  running.child.stdin?.end();
  try {
    return (await running).stdout;
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: string };
    throw new Error((stderr || message).trim().split('\n').slice(0, 3).join(' '));
  }
}
