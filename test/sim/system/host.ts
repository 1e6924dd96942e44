/**
 * One host in the simulation of the whole system: the real agent, and on servers the real server, with
 * simulated time, network, disk and programs to check.
 */

import { setMaxListeners } from 'node:events';
import type { HttpContext } from '../../../agent/api/http/context.ts';
import type { AgentConfig } from '../../../agent/config/agent-config.ts';
import type { OwnCertificate } from '../../../agent/link/enrollment/renewal.ts';
import type { AgentLogger } from '../../../agent/logger.ts';
import { type Agent, startAgent } from '../../../agent/run/agent.ts';
import { takeNewNodeId } from '../../../agent/run/daemon/new-node-id.ts';
import { type ServerHostPorts, startServer } from '../../../agent/run/daemon/start-server.ts';
import type { AgentHost } from '../../../agent/run/start/context.ts';
import { isExpected } from '../../../proto/errors.ts';
import { MemoryDisk } from '../../../proto/runtime/disk/memory-disk.ts';
import type { Clock, Disk, Endpoint } from '../../../proto/runtime/host.ts';
import { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import { parseCheckDefinition } from '../../../proto/schema/definitions.ts';
import { noOutside } from '../../../server/leader/targets/outside-hosts.ts';
import { NodeHistory } from '../checkers/node-history.ts';
import { SimDisk } from '../machine/disk.ts';
import type { SimHost } from '../machine/host.ts';
import type { VirtualNetwork } from '../machine/network.ts';
import type { VirtualProcess } from '../machine/process.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { VirtualTcp } from '../machine/tcp.ts';
import { agentPorts } from './agent-ports.ts';
import type { Devices } from './devices.ts';
import type { SimReceivers } from './receivers.ts';

/** A program on the host. One TCP check connects to it. */
export interface Program {
  readonly name: string;
  readonly port: number;
  isUp: boolean;
  /** The value of the check's label `team`. */
  team?: string | undefined;
}

export interface SystemHostPorts {
  readonly host: SimHost;
  readonly clock: Clock;
  readonly network: VirtualNetwork;
  readonly tcp: VirtualTcp;
  readonly random: SeededRandom;
  readonly config: AgentConfig;
  readonly logger: AgentLogger;
  readonly receivers: SimReceivers;
  readonly devices: Devices;
  /** The agent has started or was resumed. */
  onReturn(): void;
  isOnlyServerDown(): boolean;
  /** The agent ended by itself, and not because of a full disk. */
  onEnd(host: SystemHost, error: Error | null): void;
}

const folderPath = 'data';
/** `RestartSec` of the systemd unit. */
const restartMs = 2_000;
const checkInterval = '5s';

export class SystemHost {
  readonly host: SimHost;
  /** One history for each `node_name` that the host had; the last name is in use. */
  readonly histories: NodeHistory[];
  /** After a change, `reload` updates the agent. */
  programs: readonly Program[] = [
    { name: 'shop', port: 80, isUp: true, team: 'red' },
    { name: 'queue', port: 81, isUp: true },
  ];
  /** Changes the configuration at the next start or reload. */
  configure = (config: AgentConfig): AgentConfig => config;
  /** The gossip keys at the next start, in base64. */
  keys: readonly string[] = [];
  /** Called with each new process, before the agent runs in it. */
  onStart: (process: VirtualProcess) => void = () => {};
  /** Replaces ports of the server at the next start. */
  serverPorts: (process: VirtualProcess) => Partial<ServerHostPorts> = () => ({});
  /** Replaces ports of the agent at the next start. */
  hostPorts: (process: VirtualProcess) => Partial<AgentHost> = () => ({});
  /** Adds ports for the checks at the next start. */
  checkPorts: (process: VirtualProcess) => Partial<AgentHost['checkHost']> = () => ({});
  /** The certificate that the agent renews, from the next start on. Default: none. */
  certificate: OwnCertificate | undefined;
  /** The logger at the next start. */
  logger: AgentLogger;
  /** The agent has ended because of an error, and the service manager will start it again. */
  isRestarting = false;
  readonly #ports: SystemHostPorts;
  #agent: Agent | null = null;
  #api: HttpContext | null = null;
  #stopping = false;
  /** Whether `systemctl start` would have returned. */
  isReady = false;
  /** A server that moves its agents away is stopping, but is not absent yet. */
  #isDraining = false;
  /** `host.boots` at the last start of the agent. */
  #boots = 0;
  /** The files in /run, which a boot deletes. */
  #memory = new MemoryDisk();
  #apiEnd = new AbortController();

  constructor(ports: SystemHostPorts) {
    this.#ports = ports;
    this.host = ports.host;
    this.logger = ports.logger;
    this.histories = [new NodeHistory(ports.host.name)];
  }

  get history(): NodeHistory {
    return this.histories.at(-1)!;
  }

  get name(): string {
    return this.history.name;
  }

  get isServer(): boolean {
    return this.#ports.config.server;
  }

  /** The agent runs and is not stopping. */
  get up(): boolean {
    return this.host.up && !this.#stopping;
  }

  /** Null until the agent is ready. */
  get api(): HttpContext | null {
    return this.host.up ? this.#api : null;
  }

  /** Aborts when the agent of `api` ends by itself, for example to take a new node id. */
  get apiEnd(): AbortSignal {
    return this.#apiEnd.signal;
  }

  get isLeader(): boolean {
    return this.api?.raftStatus()?.state === 'Leader';
  }

  start(): void {
    const process = this.host.boot();
    if (this.host.boots !== this.#boots) {
      this.history.booted();
      this.#memory = new MemoryDisk();
    }
    this.#boots = this.host.boots;
    this.#stopping = false;
    this.isReady = false;
    this.#isDraining = false;
    this.isRestarting = false;
    this.#api = null;
    this.#agent = null;
    // With a full disk it may not get far enough to return, and with a slow disk it returns seconds later.
    if (!this.host.disk.isFull && this.host.disk.slowFlushMs === 0) this.#returned();
    this.onStart(process);
    void this.#run(process)
      .catch((error: Error) => error)
      .then((failure) => {
        if (!process.stopped) this.#exit(failure);
      });
  }

  /** SIGTERM: a server moves its agents away, and then the agent leaves and ends. */
  stop(): void {
    const { host } = this;
    const { starts } = host;
    this.#stopping = true;
    this.#isDraining = this.isServer && this.#agent !== null;
    if (!this.#isDraining) this.#leave();
    else
      void this.#agent!.drain(new AbortController().signal).then(() => {
        if (host.up && host.starts === starts && this.#isDraining) this.#leave();
      });
  }

  #leave(): void {
    const { host, clock } = this.#ports;
    const { starts } = host;
    this.#isDraining = false;
    this.history.unsentRecords = this.api?.journalLength() ?? 0;
    this.history.left('stop', clock.nowMs());
    // If the agent fails while it leaves, `#runAgent` stops it too, which cancels the leave. `rollcall agent`
    // stops it only once.
    const ended = Promise.resolve(this.#agent?.stop()).catch((error: unknown) => {
      if (!isExpected(error, 'STOPPING')) throw error;
    });
    void ended.then(() => {
      if (host.up && host.starts === starts) host.kill();
    });
  }

  /** The agent stops in order because its host shuts down. The next start has another boot id. */
  shutDown(): void {
    this.stop();
    this.host.boots += 1;
  }

  /** Kills the process, or cuts the power, so that the disk loses unsynced writes. */
  end(how: 'kill' | 'power'): void {
    this.history.unsentRecords = this.api?.journalLength() ?? 0;
    if (how === 'kill') this.host.kill();
    else this.host.crash('all');
    // A save flushes the file and its folder.
    const saveMs = 2 * this.host.disk.slowFlushMs;
    if (!this.#stopping || this.#isDraining)
      this.history.left(
        'kill',
        this.#ports.clock.nowMs(),
        saveMs,
        !this.isServer,
        this.#ports.isOnlyServerDown(),
      );
  }

  /** Returns a copy of the disk, as a snapshot of the virtual machine makes it. */
  takeImage(): SimDisk {
    const image = new SimDisk({ random: this.#ports.random.fork('image') });
    image.copyFrom(this.host.disk);
    return image;
  }

  /**
   * Cuts the power, and replaces all files but `except` with an image from `takeImage`. Does not start the
   * host.
   */
  restore(image: SimDisk, except?: RegExp): void {
    if (this.host.up) this.end('power');
    this.host.disk.copyFrom(image, except);
  }

  /** SIGSTOP. */
  pause(): void {
    this.host.pause();
    this.history.left('pause', this.#ports.clock.nowMs());
  }

  resume(): void {
    this.host.resume();
    this.#returned();
  }

  #returned(): void {
    this.history.returned(this.#ports.clock.nowMs());
    this.#ports.onReturn();
  }

  /**
   * The next start uses another `node_name`. Like every start, it must continue with the last results of the
   * checks.
   */
  rename(name: string): void {
    const renamed = new NodeHistory(name);
    renamed.hasSavedResults = true;
    for (const [check, status] of this.history.statuses())
      if (status !== '') renamed.ran(check, status, this.#ports.clock.nowMs());
    this.histories.push(renamed);
  }

  /** The agent reloads its configuration with the current programs. */
  async reload(): Promise<void> {
    await this.#agent?.reload();
  }

  /** The agent ends by itself. */
  #fail(): void {
    this.isRestarting = true;
    if (!this.#stopping || this.#isDraining) this.history.left('error', this.#ports.clock.nowMs());
    this.#isDraining = false;
    this.#stopping = true;
  }

  #exit(failure: Error | null): void {
    const { host, clock, onEnd } = this.#ports;
    if (!/ENOSPC|disk is full|no space/i.test(`${failure} ${failure?.cause}`)) {
      onEnd(this, failure);
      return;
    }
    const { starts } = host;
    this.#fail();
    host.kill();
    clock.after(restartMs, () => {
      if (host.starts === starts) this.start();
    });
  }

  async #run(process: VirtualProcess): Promise<Error | null> {
    const { host, random } = this.#ports;
    const own = random.fork(`process ${host.starts}`);
    const disk = host.disk.ofProcess();
    const folder = await DataFolder.open(folderPath, { disk, random: own, clock: process });
    let failure = await this.#runAgent(process, { disk, folder, random: own });
    // A copied data directory gets a new node id, as in `rollcall agent`.
    while (isExpected(failure, 'NODE_ID_IN_USE')) {
      if (this.#config().enrollment === null) await folder.takeNewId();
      else {
        const refusal = await takeNewNodeId(folder, this.#config(), failure, this.logger).catch(
          (error: Error) => error,
        );
        if (refusal) return refusal;
      }
      failure = await this.#runAgent(process, { disk, folder, random: own });
    }
    return failure;
  }

  /** Resolves when the agent has ended, with the error. */
  async #runAgent(
    process: VirtualProcess,
    { disk, folder, random }: { disk: Disk; folder: DataFolder; random: SeededRandom },
  ): Promise<Error | null> {
    let end: (failure: Error | null) => void = () => {};
    const ended = new Promise<Error | null>((resolve) => {
      end = resolve;
    });
    const onApi = (api: HttpContext) => {
      this.#api = api;
      this.#apiEnd = new AbortController();
      setMaxListeners(0, this.apiEnd);
    };
    // With a slow disk, the rest of the start takes seconds longer.
    const onGossip = () => {
      if (this.up && this.host.disk.slowFlushMs > 0 && !this.host.disk.isFull) this.#returned();
    };
    const isListening = (to: Endpoint) =>
      to.host === this.host.site ? this.#isListening(to.port) : this.#ports.devices.accepts(this, to.host);
    const canTry = (to: Endpoint) => to.host === this.host.site || !this.#ports.devices.unable.has(this);
    const ports = agentPorts({
      ...this.#ports,
      process,
      disk,
      memory: this.#memory,
      random,
      isListening,
      canTry,
      onApi,
      onGossip,
    });
    try {
      const agent = await startAgent({
        config: this.#config(),
        host: {
          ...ports,
          checkHost: { ...ports.checkHost, ...this.checkPorts(process) },
          ...this.hostPorts(process),
        },
        folder,
        logger: this.logger,
        startServer: this.isServer
          ? (context) =>
              startServer(context, {
                ...this.#ports.receivers.of(this, process),
                // The real test opens real sockets.
                testPorts: async () => ({ gossipTcp: true, gossipUdp: true, rpc: true }),
                outside: noOutside,
                ...this.serverPorts(process),
              })
          : null,
        keys: this.keys,
        certificate: this.certificate,
        readConfig: async () => this.#config(),
        configSignature: async () => '',
        onEnd: end,
      });
      if (process.stopped) return null;
      this.#agent = agent;
      void agent.ready().then(() => {
        this.isReady = true;
      });
      if (this.up) this.#returned();
      const failure = await ended;
      if (!isExpected(failure, 'NODE_ID_IN_USE')) this.#fail();
      this.#api = null;
      this.#agent = null;
      this.#apiEnd.abort();
      await agent.stop(failure);
      return failure;
    } catch (error) {
      return error as Error;
    }
  }

  #config(): AgentConfig {
    const { config, host } = this.#ports;
    const address = { host: host.site, port: config.bind.port };
    const checks = this.programs.map(({ name, port, team }) => {
      const parsed = parseCheckDefinition({
        name,
        tcp: `${host.site}:${port}`,
        interval: checkInterval,
        start_period: '0s',
        ...(team !== undefined && { labels: { team } }),
      });
      if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
      return parsed.definition;
    });
    const configured = this.configure(config);
    checks.push(...configured.checks);
    const addresses = configured.remote === null ? { bind: address, advertise: address } : {};
    return { ...configured, nodeName: this.name, ...addresses, checks };
  }

  /** The check calls this once per run, so the result is recorded here. */
  #isListening(port: number): boolean {
    const program = this.programs.find((each) => each.port === port);
    if (program === undefined) return false;
    this.history.ran(program.name, program.isUp ? 'passing' : 'critical', this.#ports.clock.nowMs());
    return program.isUp;
  }
}
