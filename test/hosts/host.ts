/**
 * A test host: Debian with its own systemd in a container of systemd-nspawn, with its own disk and network
 * interfaces.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { vi } from 'vitest';
import { attempt, type Outcome, run, stdoutOf } from './commands.ts';
import { disabledEngineUnits, engineFiles } from './engines.ts';
import { type Interfaces, internetAddress, ip, type Router } from './router.ts';

export interface HostOptions {
  /** The first interface has the default route. `router.ts` lists the networks. */
  readonly interfaces: Interfaces;
  /** Bridges that only this host reaches, as in `{ docker0: '172.17.0.1/16' }`. Default: none. */
  readonly bridges?: Readonly<Record<string, string>>;
  /** Whether Docker and Podman are installed. Default: false. */
  readonly hasEngines?: boolean;
  /** Whether the web servers, databases and mail servers of `package-layer` are installed. Default: false. */
  readonly hasServers?: boolean;
  /** Whether unattended-upgrades is installed. Default: false. */
  readonly hasUpdates?: boolean;
  /** Whether Caddy is installed. Default: false. */
  readonly hasCaddy?: boolean;
  /** Whether dnsmasq is installed. Default: false. */
  readonly hasDnsmasq?: boolean;
}

export interface RunOptions {
  /** Default: `root`. The ordinary user `admin` may use sudo without a password. */
  readonly user?: 'root' | 'admin';
  /** Text for standard input. Default: none. */
  readonly input?: string;
}

interface Container {
  /** Of the host's systemd, as this process sees it. */
  readonly pid: number;
  readonly ended: Promise<unknown>;
}

const users = { root: { id: 0, home: '/root' }, admin: { id: 1000, home: '/home/admin' } };
const patience = { timeout: 300_000, interval: 100 };

export class Host {
  /** The host name, which is also the name of its node. */
  readonly name: string;
  readonly #router: Router;
  /** Names the network namespace, the control group and the folder of the disk. */
  readonly #id: string;
  #interfaces: Interfaces;
  readonly #bridges: Record<string, string>;
  readonly #options: HostOptions;
  #container: Container | null = null;
  #hasDisk = false;

  /** The host is off until `boot` is called. Scenarios get their hosts from `Scenario.host`. */
  constructor(scenario: string, name: string, router: Router, options: HostOptions) {
    this.name = name;
    this.#id = `${scenario}-${name}`;
    this.#router = router;
    this.#interfaces = options.interfaces;
    this.#bridges = { ...options.bridges };
    this.#options = options;
  }

  get interfaces(): Interfaces {
    return this.#interfaces;
  }

  /** The path at which this process sees the root file system of the host, also while the host is off. */
  get disk(): string {
    return `/run/hosts/${this.#id}/root`;
  }

  /** The file of the host's network namespace, for `nsenter --net`. */
  get networkPath(): string {
    return `/run/netns/${this.#id}`;
  }

  /** Returns the path at which this process sees a file of the running host, also one in `/run`. */
  pathOf(path: string): string {
    return `/proc/${this.#running().pid}/root${path}`;
  }

  /** The command with which a person on this machine opens a shell on the host. */
  get shellCommand(): string {
    const processes = `${process.env.ROLLCALL_HOSTS_CGROUP}/${this.#id}/payload/init.scope/cgroup.procs`;
    return `sudo nsenter --all --target "$(head -n 1 ${processes})" su --login`;
  }

  /**
   * Turns the host on, and resolves when systemd has started all enabled services. The disk is as the last
   * boot has left it.
   */
  async boot(): Promise<void> {
    if (this.#container !== null) throw new Error(`${this.name} is already running`);
    if (!this.#hasDisk) await this.#createDisk();
    await run(['ip', 'netns', 'add', this.#id]);
    await ip(this.#id, ['link set lo up']);
    await this.#router.connect(this.#id, this.#interfaces);
    for (const [name, address] of Object.entries(this.#bridges)) await this.addBridge(name, address);
    this.#container = await this.#startContainer();
    // "degraded" means that some unit has failed, which the scenario may want to examine.
    await vi.waitFor(() => this.run('[[ $(systemctl is-system-running) =~ running|degraded ]]'), patience);
  }

  /** Stops all services in order and turns the host off, with `systemctl poweroff`. */
  async shutDown(): Promise<void> {
    await this.#stopWith('poweroff');
  }

  /** Runs `systemctl reboot`, and resolves when the host has booted again. */
  async reboot(): Promise<void> {
    await this.#stopWith('reboot');
    await this.boot();
  }

  /** Waits until a program on the host reboots it, and resolves when the host has booted again. */
  async awaitReboot(): Promise<void> {
    await this.#awaitStop();
    await this.boot();
  }

  /**
   * Cuts the power: all processes end at once, and other hosts get no further packet. Does nothing if the
   * host is off. Unlike after a real loss of power, the disk keeps writes that were not flushed.
   */
  async powerOff(): Promise<void> {
    if (this.#container === null) return;
    // The cables go first, or the kernel would tell the other hosts that the connections are closed.
    await this.#router.disconnect(this.#id);
    process.kill(this.#container.pid, 'SIGKILL');
    await this.#removeContainer();
  }

  /**
   * Runs a Bash script in the home folder of the user, and resolves with its standard output, without the
   * final line break. Rejects with all output as soon as one of its commands fails.
   */
  async run(script: string, options: RunOptions = {}): Promise<string> {
    return stdoutOf(await this.attempt(script, options), `${this.name}: ${script}`);
  }

  /** Like `run`, for a script that may fail. */
  async attempt(script: string, { user = 'root', input }: RunOptions = {}): Promise<Outcome> {
    const { id, home } = users[user];
    const enter = ['nsenter', '--all', `--target=${this.#running().pid}`, `--setuid=${id}`, `--setgid=${id}`];
    const variables = [`HOME=${home}`, 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', 'LANG=C.UTF-8'];
    const shell = ['bash', '-e', '-c', `umask 022\n${script}`];
    return attempt([...enter, 'env', '--ignore-environment', `--chdir=${home}`, ...variables, ...shell], {
      input,
    });
  }

  /** Writes a file as root, and creates its folder. `mode` is as for chmod. */
  async write(path: string, content: string, mode = '644'): Promise<void> {
    await this.run(`cat | install -D --mode=${mode} /dev/stdin '${path}'`, { input: content });
  }

  /**
   * Resolves with the journal of all boots, also while the host is off. `options` are those of journalctl,
   * such as `--unit=rollcall`.
   */
  async journal(...options: string[]): Promise<string> {
    const directory = `--directory=${this.disk}/var/log/journal`;
    return run(['journalctl', directory, '--no-pager', '--all', '--output=short-precise', ...options]);
  }

  /**
   * Adds a bridge with one running container, as installing Docker or libvirt does. It is there again after
   * each boot.
   */
  async addBridge(name: string, addressWithPrefix: string): Promise<void> {
    this.#bridges[name] = addressWithPrefix;
    const suffix = randomBytes(3).toString('hex');
    await ip(this.#id, [
      `link add ${name} up type bridge`,
      `address add ${addressWithPrefix} dev ${name}`,
      `link add veth${suffix} master ${name} up type veth peer name peer${suffix}`,
      `link set peer${suffix} up`,
    ]);
  }

  /** Replaces the addresses from the next boot on, as a DHCP server may do. */
  changeAddresses(interfaces: Interfaces): void {
    this.#interfaces = interfaces;
  }

  /**
   * The disk is in memory and has a fixed size, so that checks of the disk do not depend on how full this
   * machine is.
   */
  async #createDisk(): Promise<void> {
    const folder = `/run/hosts/${this.#id}`;
    await mkdir(folder, { recursive: true });
    await run(['mount', '--types=tmpfs', '--options=size=4g', 'tmpfs', folder]);
    for (const name of ['changes', 'work', 'root']) await mkdir(`${folder}/${name}`);
    const lower = (['Engines', 'Servers', 'Updates', 'Caddy', 'Dnsmasq'] as const)
      .filter((name) => this.#options[`has${name}`])
      .map((name) => `${process.env[`ROLLCALL_HOSTS_${name.toUpperCase()}`]}:`);
    const layers = `lowerdir=${lower.join('')}${process.env.ROLLCALL_HOSTS_SYSTEM},upperdir=${folder}/changes,workdir=${folder}/work`;
    await run(['mount', '--types=overlay', `--options=${layers}`, 'overlay', this.disk]);
    this.#hasDisk = true;
    await writeFile(`${this.disk}/etc/hostname`, `${this.name}\n`);
    await writeFile(`${this.disk}/etc/machine-id`, `${randomBytes(16).toString('hex')}\n`);
    if (this.#options.hasEngines) {
      for (const [path, content] of Object.entries(engineFiles)) await writeFile(this.disk + path, content);
      await run(['systemctl', `--root=${this.disk}`, 'disable', ...disabledEngineUnits]);
    }
    const names = [
      '127.0.0.1 localhost',
      `127.0.1.1 ${this.name}`,
      `${internetAddress} blog.example.com hooks.example.com rollcall.example.com`,
    ];
    await writeFile(`${this.disk}/etc/hosts`, `${names.join('\n')}\n`);
  }

  /** Powers the host off, and frees the memory of its disk. */
  async destroy(): Promise<void> {
    await this.powerOff();
    if (this.#hasDisk) await run(['umount', '--lazy', this.disk, `/run/hosts/${this.#id}`]);
    this.#hasDisk = false;
  }

  async #startContainer(): Promise<Container> {
    const group = `/sys/fs/cgroup/${this.#id}`;
    await mkdir(group);
    const nspawn = [
      'systemd-nspawn',
      '--boot',
      `--directory=${this.disk}`,
      `--machine=${this.#id}`,
      `--hostname=${this.name}`,
      `--network-namespace-path=${this.networkPath}`,
      // The machine that runs the tests need not have a running systemd.
      '--register=no',
      '--keep-unit',
      '--link-journal=no',
      '--resolv-conf=off',
      '--timezone=off',
      '--console=pipe',
      ...(this.#options.hasEngines
        ? ['--capability=CAP_NET_ADMIN', '--system-call-filter=@keyring bpf']
        : []),
    ];
    const child = spawn('sh', ['-c', `echo $$ >${group}/cgroup.procs && exec "$@" 2>&1`, 'sh', ...nspawn], {
      env: { ...process.env, SYSTEMD_NSPAWN_UNIFIED_HIERARCHY: '1' },
      stdio: ['ignore', 'pipe', 'ignore'],
      // Ctrl-C must not reach the container: the script `run` ends it.
      detached: true,
    });
    const consoleOutput = text(child.stdout);
    const ended = once(child, 'exit');
    const findSystemd = async () => {
      if (child.exitCode !== null) return null;
      const processes = await readFile(`${group}/payload/init.scope/cgroup.procs`, 'utf8');
      // Children of systemd are briefly in its group too. The last number of NSpid is the pid inside the
      // container.
      for (const pid of processes.trim().split('\n'))
        if (/^NSpid:.*\t1$/m.test(await readFile(`/proc/${pid}/status`, 'utf8'))) return Number(pid);
      throw new Error(`the systemd of ${this.name} has not started`);
    };
    const pid = await vi.waitFor(findSystemd, patience);
    if (pid === null) throw new Error(`${this.name} does not boot:\n${await consoleOutput}`);
    return { pid, ended };
  }

  async #stopWith(command: 'poweroff' | 'reboot'): Promise<void> {
    // The shutdown may kill the command before it returns.
    await this.attempt(`systemctl ${command}`);
    await this.#awaitStop();
  }

  async #awaitStop(): Promise<void> {
    await this.#running().ended;
    await this.#router.disconnect(this.#id);
    await this.#removeContainer();
  }

  async #removeContainer(): Promise<void> {
    await this.#running().ended;
    this.#container = null;
    await run(['ip', 'netns', 'delete', this.#id]);
    const removeGroups = ['find', `/sys/fs/cgroup/${this.#id}`, '-depth', '-type', 'd', '-delete'];
    await vi.waitFor(() => run(removeGroups), patience);
  }

  #running(): Container {
    if (this.#container === null) throw new Error(`${this.name} is off`);
    return this.#container;
  }
}
