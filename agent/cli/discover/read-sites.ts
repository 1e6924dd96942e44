/** Asks a web server for the sites in its configuration. */
import { existsSync } from 'node:fs';
import { readlink } from 'node:fs/promises';
import { get, type IncomingMessage } from 'node:http';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { nginxSites } from './nginx.ts';
import { outputOf, timeoutMs } from './output-of.ts';
import { requireOnlyRoot } from './owners.ts';
import { addressesOf, portsOf, type Server } from './servers.ts';
import { apacheSites, caddySites, haproxySites, type Site } from './site-lists.ts';

export interface WebServer extends Server {
  readonly program: string;
  readonly sites: readonly Site[];
  /** Why the configuration could not be read. The `sites` are then only the ports 80 and 443. */
  readonly failure?: string;
}

export const caddyAdminPort = 2019;
const executables = {
  nginx: /\/nginx(-debug)?$/,
  Apache: /\/(apache2|httpd(-\w+)?)$/,
  Caddy: /\/caddy$/,
  HAProxy: /\/haproxy$/,
};

/** What the servers of distributions read if no option names a configuration. */
const defaultFiles: Record<string, string[]> = {
  nginx: ['/etc/nginx/nginx.conf'],
  Apache: ['/etc/apache2/apache2.conf', '/etc/apache2/envvars', '/etc/httpd/conf/httpd.conf'],
};

/** Adds the sites to a known web server, and returns other programs unchanged. */
export async function withSites(server: Server): Promise<Server | WebServer> {
  const [program] = Object.entries(executables).find(([, path]) => path.test(server.executable)) ?? [];
  if (program === undefined || server.isPersonal) return server;
  try {
    return { ...server, program, sites: await readSites(program, server) };
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: string };
    // Without the configuration, any protocol may be behind the other ports.
    const ports = portsOf(server).filter((port) => port === 80 || port === 443);
    const sites = ports.map((port) => ({ host: '*', port, name: '' }));
    return { ...server, program, sites, failure: stderr || message };
  }
}

async function readSites(program: string, server: Server): Promise<Site[]> {
  const { executable, commandLine, pid, uid, gid } = server;
  const given = (options: string) =>
    [...commandLine.matchAll(new RegExp(` (${options})[ =](\\S+)`, 'g'))].flatMap((match) => match.slice(1));
  const isRoot = process.getuid?.() === 0;
  const valuesOf = (options: string) => given(options).filter((_, at) => at % 2 === 1);
  const run = async (file: string, ...args: string[]) => {
    if (server.isInContainer) throw new Error('it runs in a container');
    // Anybody can start a program with the name `nginx`. Root runs it again only if root has started it.
    // Programs of the system, such as `grep`, run as the user of the server.
    if (isRoot && uid !== 0 && file.includes('/')) throw new Error('it does not run as root');
    if (isRoot && uid === 0) {
      // A configuration can load modules, so it is as dangerous as the program.
      const cwd = await readlink(`/proc/${pid}/cwd`);
      const folders = program === 'HAProxy' ? [] : valuesOf('-p|-d');
      const paths = [...folders, ...valuesOf('-c|-f|--config').map((path) => resolve(cwd, ...folders, path))];
      if (paths.length === 0) paths.push(...(defaultFiles[program] ?? []).filter(existsSync));
      for (const path of file.includes('/') ? [file, ...paths] : paths)
        await requireOnlyRoot(resolve(cwd, path));
    }
    return outputOf(file, args, { cwd: `/proc/${pid}/cwd`, ...(isRoot && { uid, gid }) });
  };
  if (program === 'nginx') return nginxSites(await run(executable, '-T', ...given('-c|-p')));
  // Unlike cat, grep also reads the files of a folder.
  const files = valuesOf('-f');
  if (program === 'HAProxy') return haproxySites(await run('grep', '-Rh', '', '--', '/dev/null', ...files));
  // On Debian, the configuration needs the variables that apache2ctl sets.
  const apachectl = executable.replace(/apache2$/, 'apache2ctl');
  if (program === 'Apache')
    return apacheSites(await run(apachectl, '-S', ...given('-[fdD]')), portsOf(server));
  const onDisk = () =>
    run(isRoot && uid !== 0 ? 'caddy' : executable, 'adapt', ...given('--config|--adapter'));
  return caddySites(await loadedCaddyConfig(server).catch(onDisk));
}

/** `fetch` cannot be used, because Caddy refuses its headers. */
async function loadedCaddyConfig(server: Server): Promise<string> {
  const [admin] = addressesOf(server, caddyAdminPort);
  if (admin === undefined) throw new Error('the admin API of Caddy is off');
  const request = get({ ...admin, path: '/config/', agent: false, signal: AbortSignal.timeout(timeoutMs) });
  const response: IncomingMessage = await new Promise((ok, no) => request.on('response', ok).on('error', no));
  return response.statusCode === 200 ? text(response) : Promise.reject(new Error(await text(response)));
}
