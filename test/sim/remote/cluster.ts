/**
 * A simulated enrolled cluster with remote hosts and sites. The agents and servers are the real ones. See
 * README.md.
 */
import { hashSecret } from '../../../proto/acl/secret.ts';
import { SimHost } from '../machine/host.ts';
import type { VirtualProcess } from '../machine/process.ts';
import { callLeader } from '../system/applying.ts';
import { WholeSystem } from '../system/cluster.ts';
import { enrolledConfig, enrollingHost, startEnrolled } from '../system/enrollment.ts';
import type { SystemHost } from '../system/host.ts';
import { installCredentials } from './credentials.ts';
import { HttpProxy, proxySecrets } from './http-proxy.ts';
import { Internet } from './internet.ts';
import { Observer } from './observer.ts';
import { remoteNetwork } from './remote-network.ts';
import { ReverseProxy } from './reverse-proxy.ts';
import type { Uplink } from './uplink.ts';

export interface RemoteHostOptions {
  /** Default: none, and the host has a link of its own. */
  readonly site?: string;
  /** Further keys of the configuration file. `remote` is merged with the URLs. */
  readonly file?: { readonly remote?: object; readonly [key: string]: unknown };
  /** The patterns of `--service`. Default: none. */
  readonly services?: string[];
  /**
   * Whether the host connects through the HTTP proxy of its site, or through one of its own. Default: false.
   */
  readonly usesHttpProxy?: boolean;
}

export interface RemoteClusterOptions {
  readonly seed: number | string;
  /** Default: 3. */
  readonly servers?: number;
  /** Client agents in the data center. Default: 0. */
  readonly clients?: number;
  /** True gives each server a URL of its own. Default: the servers share the URL of a reverse proxy. */
  readonly isDirect?: boolean;
  /** The remote hosts, by name. */
  readonly hosts?: Readonly<Record<string, RemoteHostOptions>>;
  /**
   * Further keys of the configuration file of the servers. `notify` is merged with the default: all problems
   * go to `ops`.
   */
  readonly serverFile?: { readonly notify?: object; readonly [key: string]: unknown };
}

export const sharedName = 'rollcall.example.com';

/** Returns the entries of `hosts` for a site whose hosts are called `PREFIX-1` and so on. */
export function siteOf(site: string, count: number, prefix = site): Record<string, RemoteHostOptions> {
  return Object.fromEntries(Array.from({ length: count }, (_, n) => [`${prefix}-${n + 1}`, { site }]));
}

/** A check of the device `cloud`, which a remote host reaches only through its link. */
export function cloudCheck(interval: string, more: object = {}): object {
  return { id: `cloud-${interval}`, tcp: 'cloud:443', interval, ...more };
}

export function webhook(name: string): object {
  return { type: 'webhook', name, url: 'https://example.com' };
}

export class RemoteCluster {
  readonly system: WholeSystem;
  readonly internet: Internet;
  readonly proxy: ReverseProxy;
  readonly observer: Observer;
  /** They are not in `system.hosts`. Each has the program `shop`, which a check tests every 5 s. */
  readonly remotes: SystemHost[] = [];
  /** By the name of the host that uses it. */
  readonly httpProxies = new Map<string, HttpProxy>();
  readonly #options: RemoteClusterOptions;
  /** By the name of a host or a site. */
  readonly #uplinks = new Map<string, Uplink>();
  readonly #joinSecrets = new Set<string>();
  readonly #sites = new Map<SystemHost, string>();

  /**
   * Resolves when all hosts have joined and their checks pass. The observer ignores everything before that.
   */
  static async start(options: RemoteClusterOptions): Promise<RemoteCluster> {
    const cluster = await RemoteCluster.create(options);
    await cluster.start();
    return cluster;
  }

  /** Starts nothing, so that the caller can first change the hosts of `system`. */
  static async create(options: RemoteClusterOptions): Promise<RemoteCluster> {
    const { seed, servers = 3, clients = 0 } = options;
    return new RemoteCluster(await WholeSystem.create({ seed, servers, agents: clients }), options);
  }

  private constructor(system: WholeSystem, options: RemoteClusterOptions) {
    this.system = system;
    this.#options = options;
    this.internet = new Internet(system.clock, system.random.fork('internet'));
    this.observer = new Observer(system);
    this.proxy = this.addProxy(sharedName);
    system.devices.add('cloud');
    system.devices.hasRoute = (host, name) => name !== 'cloud' || this.link((host as SystemHost).name).isUp;
    for (const host of system.hosts) {
      host.programs = [];
      this.#followLog(host);
    }
    for (const server of system.servers) {
      this.internet.names.set(`${server.name}.example.com`, server.host.site);
      server.serverPorts = (process) => ({
        makeReceiver: async ({ name }) => this.observer.receiver(name, process),
      });
      server.hostPorts = (process) => ({ remoteNetwork: this.networkOf(server, process) });
    }
  }

  /** `clientFile` returns further keys of the configuration file of a client agent. */
  async start(clientFile = (_host: SystemHost): object => ({})): Promise<void> {
    const { hosts = {}, serverFile } = this.#options;
    const notify = { routes: [{ receiver: 'ops' }], receivers: [webhook('ops')], ...serverFile?.notify };
    // The receivers of a scenario get only what its routes select.
    const isNarrow = notify.routes?.every((route) => 'match' in route);
    const fileOf = (server: SystemHost) => ({
      ports: { remote: 8443 },
      remote: { advertise_url: this.urlOf(server) },
      ...serverFile,
      notify: {
        ...notify,
        routes: notify.routes && [...notify.routes, ...(isNarrow ? [{ receiver: 'nobody' }] : [])],
      },
    });
    await startEnrolled(this.system, {
      isEncrypted: false,
      fileOf: (host) => (host.isServer ? fileOf(host) : clientFile(host)),
    });
    this.observer.subscribe();
    for (const host of await this.enroll(hosts)) host.start();
    await this.run(20_000);
    this.observer.mark();
  }

  /** Lets virtual time pass. */
  run(durationMs: number): Promise<void> {
    return this.system.clock.settleFor(durationMs);
  }

  /** Starts a reverse proxy in front of all servers, and points the name to it. */
  addProxy(name: string): ReverseProxy {
    const { system, internet } = this;
    const host = new SimHost(system, { name, site: system.newSite() });
    const servers = () => system.servers.map((server) => server.host.site);
    const proxy = new ReverseProxy(host, internet, system.random.fork('proxy'), servers);
    internet.names.set(name, host.site);
    proxy.start();
    return proxy;
  }

  host(name: string): SystemHost {
    return [...this.remotes, ...this.system.hosts].find((host) => host.name === name)!;
  }

  hostsOf(site: string): SystemHost[] {
    return this.remotes.filter((host) => this.siteOf(host) === site);
  }

  /** '' for a host without a site. */
  siteOf(host: SystemHost): string {
    return this.#sites.get(host) ?? '';
  }

  /** The link of a site or of a remote host. */
  link(name: string): Uplink {
    const uplink = this.#uplinks.get(name) ?? this.internet.newUplink();
    this.#uplinks.set(name, uplink);
    return uplink;
  }

  /**
   * Does what `join-token create --role remote` and `enroll` do, and starts no agent. A client agent of that
   * name is converted.
   */
  async enroll(hosts: Readonly<Record<string, RemoteHostOptions>>): Promise<SystemHost[]> {
    const { system } = this;
    const enrolled: SystemHost[] = [];
    for (const [name, { site, services }] of Object.entries(hosts)) {
      const token = { ...(site && { site }), ...(services && { services }) };
      const secretHash = hashSecret(JSON.stringify(token));
      if (!this.#joinSecrets.has(secretHash)) {
        const limits = { usesMax: null, ttlMs: 3_600_000 };
        await callLeader(system, 'joinToken.createLimited', {
          role: 'remote',
          ...token,
          ...limits,
          secretHash,
          description: '',
        });
        this.#joinSecrets.add(secretHash);
      }
      const index = system.hosts.findIndex((each) => each.name === name);
      const host = index === -1 ? system.newHost(name, false) : system.hosts.splice(index, 1)[0]!;
      const { refusal } = await callLeader(system, 'enrollment.enroll', {
        host: { ...enrollingHost(host), role: 'remote' },
        joinSecretHash: secretHash,
        clusterId: '',
      });
      if (refusal !== null) throw new Error(`${name} cannot enroll: ${JSON.stringify(refusal)}`);
      if (index === -1) host.programs = [{ name: 'shop', port: 80, isUp: true }];
      await this.install(host, hosts[name]!);
      enrolled.push(host);
    }
    return enrolled;
  }

  /**
   * Gives a host the configuration and the certificate of a remote agent with its name, and puts the host
   * behind NAT.
   */
  async install(
    host: SystemHost,
    { site = '', file, services, usesHttpProxy }: RemoteHostOptions,
  ): Promise<void> {
    const { system } = this;
    const { name } = host;
    if (usesHttpProxy) this.httpProxies.set(name, this.#httpProxyOf(site || name));
    await this.configure(host, file);
    const forbidden = (what: string) => () => {
      system.violations.add('a remote agent only dials its URLs', `${name} ${what}`);
      return Promise.reject(new Error(`${name} ${what}`));
    };
    host.keys = [];
    host.hostPorts = (process) => {
      const network = this.networkOf(host, process);
      return {
        remoteNetwork: { ...network, listen: forbidden('opens a remote port') },
        enrollmentDialer: network,
        network: { dial: forbidden('dials an internal address'), listen: forbidden('opens a port') },
        startGossip: forbidden('starts gossip'),
      };
    };
    installCredentials(system, host, site, services);
    this.#uplinks.set(name, this.link(site || name));
    this.#sites.set(host, site);
    this.#followLog(host);
    this.remotes.push(host);
  }

  /** Replaces the further keys of the configuration file of a remote host. */
  async configure(host: SystemHost, file: RemoteHostOptions['file']): Promise<void> {
    const urls = [...new Set(this.system.servers.map((server) => this.urlOf(server)))];
    const proxy = this.httpProxies.get(host.name)?.url;
    const config = await enrolledConfig(host.name, {
      ...file,
      remote: { urls, ...(proxy && { proxy }), ...file?.remote },
    });
    host.configure = () => config;
  }

  /** The network of a process on this host, with the certificate of the host. */
  networkOf({ host, name, isServer }: SystemHost, process: VirtualProcess) {
    const proxy = this.httpProxies.get(name);
    return remoteNetwork({
      internet: this.internet,
      owner: { host, process },
      uplink: isServer ? null : this.link(name),
      proxy: proxy === undefined ? null : new URL(proxy.url),
      certificate: () => this.system.tcp.certificates.get(host.site) ?? null,
    });
  }

  /** The state of each node and the status of each `NODE/CHECK`, as the leader has them. */
  async catalog(): Promise<Record<string, string>> {
    const params = { query: { of: 'all' }, mode: 'stale', maxStaleMs: null } as const;
    const { nodes, checks } = (await callLeader(this.system, 'catalog.query', params)).rows;
    return Object.fromEntries([
      ...nodes.map(({ name, state }) => [name, state]),
      ...checks.map(({ node, id, status }) => [`${node}/${id}`, status]),
    ]);
  }

  /** The HTTP proxy on the link with this name. The first call starts it. */
  #httpProxyOf(link: string): HttpProxy {
    const { system } = this;
    const name = `proxy of ${link}`;
    const running = [...this.httpProxies.values()].find(({ host }) => host.name === name);
    if (running !== undefined) return running;
    const proxy = new HttpProxy(
      new SimHost(system, { name, site: system.newSite() }),
      this.internet,
      this.link(link),
    );
    proxy.start();
    return proxy;
  }

  urlOf(server: SystemHost): string {
    return `https://${this.#options.isDirect ? `${server.name}.example.com` : sharedName}`;
  }

  #followLog(host: SystemHost): void {
    const { system } = this;
    const logAt = (level: string) => (text: string, fields?: object) => {
      const line = `${text} ${JSON.stringify(fields)}`;
      if (proxySecrets.some((secret) => line.includes(secret)))
        system.violations.add('the password of a proxy is in no log', `${host.name} logs: ${line}`);
      if (level !== 'debug') system.note(`    ${host.name} logs: ${text}`);
      if (level === 'error' && text.startsWith('internal error')) system.noteBug(host.name, line);
    };
    const [debug, info, warn, error] = [logAt('debug'), logAt('info'), logAt('warn'), logAt('error')];
    host.logger = { ...host.logger, debug, info, warn, error };
  }
}
