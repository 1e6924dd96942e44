/**
 * Runs proxies with the configurations of the guide, on top of Debian's own. Only addresses, paths and users
 * differ.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { until } from '../../bench/support/program.ts';
import { blocksOf, read, sectionOf } from '../../docs/documents.ts';
import { type Installation, publicName } from './installation.ts';

const folder = '/run/proxies';

function documentedBlocks(heading: string): string[] {
  const blocks = blocksOf(sectionOf(read('docs/how-to/remote-agents-behind-a-proxy.md'), heading));
  return blocks.map(({ text }) =>
    text.replaceAll('10.0.0.', '10.99.0.').replaceAll('/etc/ssl/', `${folder}/`),
  );
}

function save(name: string, text: string): string {
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${folder}/${name}`, text);
  return `${folder}/${name}`;
}

/** Makes a self-signed certificate, and returns its path. Its key is in the same path with `.key`. */
function certificate(name: string, commonName: string): string {
  const path = `${folder}/${name}.pem`;
  if (existsSync(path)) return path;
  save(`${name}.pem`, '');
  const subject = ['-subj', `/CN=${commonName}`, '-addext', `subjectAltName=DNS:${commonName}`];
  const args = [
    'req',
    '-x509',
    '-newkey',
    'rsa:2048',
    '-nodes',
    ...subject,
    '-out',
    path,
    '-keyout',
    `${path}.key`,
  ];
  execFileSync('openssl', args, { stdio: 'ignore' });
  execFileSync('chmod', ['644', `${path}.key`]);
  return path;
}

export type ReverseProxy = 'nginx' | 'HAProxy' | 'Traefik' | 'Caddy';

/** Each writes the configuration, and returns the command. */
const commands: Record<ReverseProxy, (blocks: string[]) => string[]> = {
  nginx([site = '', limits = '']) {
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (kind) => `${kind}_temp_path ${folder}/${kind};`,
    );
    const main = readFileSync('/etc/nginx/nginx.conf', 'utf8')
      .replace(/include .*sites-enabled.*/, '')
      .replace(/\/run\/|\/var\/log\/nginx\//g, `${folder}/`)
      // The test may run in a container that cannot raise its limit of open files that far.
      .replace(/^events \{[^}]*\}/m, limits.replace(/worker_rlimit_nofile.*/, ''))
      .replace(/include .*conf\.d.*/, () => [...temporary, site].join('\n'));
    return ['nginx', '-e', 'stderr', '-c', save('nginx.conf', main), '-g', 'daemon off;'];
  },
  HAProxy([sections]) {
    const main = readFileSync('/etc/haproxy/haproxy.cfg', 'utf8').replace(
      /^\s*(chroot|stats|user|group|daemon)\b.*/gm,
      '',
    );
    return ['haproxy', '-W', '-f', save('haproxy.cfg', main + sections)];
  },
  Traefik([main = '', routes = '']) {
    const local = main.replace('/etc/traefik/rollcall-remote.yml', save('routes.yml', routes));
    return ['traefik', `--configFile=${save('traefik.yml', `${local}global: {checkNewVersion: false}`)}`];
  },
  Caddy: ([site = '']) => ['caddy', 'run', '--config', save('Caddyfile', site)],
};

/**
 * Starts the reverse proxy on `edge`, and lets the public name lead there. `edit` changes the configuration
 * of the guide.
 */
export async function startReverseProxy(
  it: Installation,
  name: ReverseProxy,
  edit = (text: string) => text,
): Promise<void> {
  certificate('rollcall', publicName);
  it.resolveTo('edge');
  it.start('edge', 'edge', ...commands[name](documentedBlocks(name).map(edit)));
  const health = () => it.run('edge', 'curl', '-fksS', '-m3', `https://${publicName}/health`);
  await until(`${name} answers`, health, 60_000);
}

export async function reloadReverseProxy(it: Installation, name: ReverseProxy): Promise<void> {
  if (name === 'nginx') it.signal('edge', 'SIGHUP');
  else if (name === 'HAProxy') it.signal('edge', 'SIGUSR2');
  else if (name === 'Traefik')
    commands.Traefik(documentedBlocks(name).map((text) => text.replace('3s', '4s')));
  else await it.run('edge', 'caddy', 'reload', '--force', '--config', `${folder}/Caddyfile`);
}

export const proxyPassword = 'pass-w0rd-of-squid';

export interface SquidOptions {
  /** Default: Squid only tunnels. */
  readonly inspects?: { readonly trustsServer: boolean; readonly allowsUpgrade: boolean };
}

/** Starts a Squid on port 3128 of `exit`, which wants the user `till` with `proxyPassword`. */
export async function startSquid(it: Installation, { inspects }: SquidOptions = {}): Promise<void> {
  const hash = execFileSync('openssl', ['passwd', '-apr1', proxyPassword], { encoding: 'utf8' });
  const own = certificate('squid', 'squid.example.com');
  const lines = [
    `auth_param basic program /usr/lib/squid/basic_ncsa_auth ${save('passwords', `till:${hash}`)}`,
    'acl known proxy_auth REQUIRED',
    'http_access allow known',
    'pid_filename none\naccess_log none\ncache_log /dev/null\nnetdb_filename none\npinger_enable off',
    'visible_hostname exit\ndns_nameservers 127.0.0.1\ndns_timeout 2 seconds\ncoredump_dir none',
    inspects
      ? `http_port 3128 ssl-bump generate-host-certificates=off tls-cert=${own} tls-key=${own}.key\nssl_bump bump all`
      : 'http_port 3128',
    inspects?.trustsServer ? `tls_outgoing_options cafile=${certificate('rollcall', publicName)}` : '',
    inspects?.allowsUpgrade ? documentedBlocks("If a proxy leads out of the host's network")[0] : '',
  ];
  const config = readFileSync('/etc/squid/squid.conf', 'utf8')
    .replace(/^(http_port|coredump_dir) .*/gm, '')
    .replace(/^include .*/m, lines.join('\n'));
  // Its name keeps this Squid from the shared memory of another.
  it.start('squid', 'exit', 'squid', '-N', '-d1', '-n', 'rollcalltest', '-f', save('squid.conf', config));
  await until('Squid answers', () => it.run('exit', 'curl', '-sS', '-m3', 'http://127.0.0.1:3128/'));
}
