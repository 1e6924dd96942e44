/**
 * Runs reverse proxies with the configurations of the guide, on top of Debian's own. Only paths, ports and
 * users differ.
 */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { blocksOf, read, sectionOf } from '../../docs/documents.ts';
import { PeerProcess } from '../../interop/programs/peer-process.ts';

export const guide = 'docs/how-to/serve-over-https.md#use-a-reverse-proxy';

interface Place {
  readonly folder: string;
  readonly port: number;
  /** Saves a file in `folder` with the paths and ports of the test, and returns its path. */
  save(name: string, text: string): string;
}

export interface ProxySetup {
  readonly name: string;
  /** The path under which the proxy serves the agent. Default: none. */
  readonly prefix?: string;
  /**
   * Whether the proxy is told only the agent's address. It then has no TLS, no WebSockets, and its own
   * limits.
   */
  readonly hasDefaults?: boolean;
  /** Writes the configuration, and returns the command. */
  prepare(place: Place): [program: string, ...args: string[]];
}

function documented(heading: string): string[] {
  return blocksOf(sectionOf(read(guide), heading)).map(({ text }) => text);
}

export function nginxWith(site: string): ProxySetup['prepare'] {
  return ({ folder, save }) => {
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (kind) => `${kind}_temp_path ${folder}/${kind};`,
    );
    const main = readFileSync('/etc/nginx/nginx.conf', 'utf8')
      .replace(/^user .*|include .*sites-enabled.*/gm, '')
      .replace(/\/run\/|\/var\/log\/nginx\//g, `${folder}/`)
      .replace(/include .*conf\.d.*/, () => [...temporary, site].join('\n'));
    return ['nginx', '-e', 'stderr', '-c', save('nginx.conf', main), '-g', 'daemon off; master_process off;'];
  };
}

const [nginxSite = '', , nginxPrefix = ''] = documented('nginx');

export const nginxSetups: readonly ProxySetup[] = [
  { name: 'nginx', prepare: nginxWith(nginxSite) },
  {
    name: 'nginx with a prefix',
    prefix: '/rollcall',
    prepare: nginxWith(nginxSite.replace(/location .*\n.*\n/, nginxPrefix)),
  },
  {
    name: 'nginx with its defaults',
    hasDefaults: true,
    prepare: nginxWith('server { listen 443; location / { proxy_pass http://127.0.0.1:8500; } }'),
  },
];

export const otherSetups: readonly ProxySetup[] = [
  {
    name: 'HAProxy',
    prepare({ save }) {
      const main = readFileSync('/etc/haproxy/haproxy.cfg', 'utf8').replace(
        /^\s*(chroot|stats|user|group|daemon)\b.*/gm,
        '',
      );
      return ['haproxy', '-f', save('haproxy.cfg', main + documented('HAProxy')[0])];
    },
  },
  {
    name: 'Traefik',
    prepare({ save }) {
      const [main = '', routes = ''] = documented('Traefik');
      const local = main.replace('/etc/traefik/rollcall.yml', save('rollcall.yml', routes));
      return ['traefik', `--configFile=${save('traefik.yml', `${local}global: {checkNewVersion: false}`)}`];
    },
  },
  {
    name: 'Caddy',
    prepare({ save }) {
      const noOtherPorts = '{\nadmin off\nauto_https disable_redirects\ndefault_bind 127.0.0.1\n}\n';
      return ['caddy', 'run', '--config', save('Caddyfile', noOtherPorts + documented('Caddy')[0])];
    },
  },
  {
    name: 'Apache',
    prepare({ folder, port, save }) {
      const [site = '', commands = ''] = documented('Apache');
      // `a2enmod` also enables the modules that the named ones depend on.
      const modules = ['socache_shmcb', 'proxy', .../a2enmod (.*)/.exec(commands)![1]!.split(' ')];
      const includes = modules.map((name) => `Include mods-available/${name}.*`);
      const main = readFileSync('/etc/apache2/apache2.conf', 'utf8')
        .replace(/^Include ports.conf/m, [...includes, `Listen 127.0.0.1:${port}`].join('\n'))
        .replace(/^IncludeOptional sites-enabled.*/m, site);
      const variables = {
        RUN_DIR: folder,
        LOG_DIR: folder,
        PID_FILE: `${folder}/pid`,
        RUN_USER: 'www-data',
        RUN_GROUP: 'www-data',
      };
      const defined = Object.entries(variables).map(([name, value]) => `Define APACHE_${name} ${value}\n`);
      // With FOREGROUND, Apache would stay in the process group of the test, and send SIGTERM to that group
      // at its end.
      return ['apache2', '-D', 'NO_DETACH', '-f', save('apache2.conf', defined.join('') + main)];
    },
  },
];

/**
 * Starts a proxy on `port` of loopback. `home` must contain the certificate and the key that the guide names.
 */
export function startProxy(setup: ProxySetup, home: string, port: number, agentPort: number): PeerProcess {
  const folder = mkdtempSync(join(home, 'proxy-'));
  const save = (name: string, text: string) => {
    const local = text
      .replace(/(listen |bind |address: "):?443\b/g, (_all, key) => `${key}127.0.0.1:443`)
      .replace(/:(443|8500)\b/g, (found) => `:${found === ':443' ? port : agentPort}`)
      .replaceAll('/etc/ssl/rollcall', `${home}/rollcall`);
    writeFileSync(join(folder, name), local);
    return join(folder, name);
  };
  const [program, ...args] = setup.prepare({ folder, port, save });
  return new PeerProcess(program, args, { env: { XDG_CONFIG_HOME: folder, XDG_DATA_HOME: folder } });
}
