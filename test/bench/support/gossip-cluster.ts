/**
 * Two clusters that a benchmark compares: processes that only run rollcall's gossip (`gossip-member.ts`), and
 * stock `serf agent`s. Each member has its own loopback address. Both print events as lines, which get a
 * timestamp when this process reads them.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { until } from './program.ts';

export type Make = 'rollcall' | 'serf';

export interface GossipEvent {
  readonly kind: 'ready' | 'joined' | 'failed' | 'event';
  /** Name of the member or of the user event. */
  readonly subject: string;
  readonly atMs: number;
}

export const gossipPort = 8301;
const serfRpcPort = 7373;
const startTimeoutMs = 120_000;
const memberProgram = fileURLToPath(new URL('./gossip-member.ts', import.meta.url));

const parsers: Record<Make, (line: string) => Omit<GossipEvent, 'atMs'> | undefined> = {
  rollcall: (line) => {
    const [word = '', subject = ''] = line.split(' ');
    const kind = word === 'recovered' ? 'joined' : word;
    return kind === 'ready' || kind === 'joined' || kind === 'failed' || kind === 'event'
      ? { kind, subject }
      : undefined;
  },
  serf: (line) => {
    if (line.includes('Serf agent running!')) return { kind: 'ready', subject: '' };
    const [, what, member] = /serf: EventMember(Join|Failed): (\S+)/.exec(line) ?? [];
    if (member !== undefined) return { kind: what === 'Join' ? 'joined' : 'failed', subject: member };
    const event = /Received event: user-event: (\S+)/.exec(line)?.[1];
    return event === undefined ? undefined : { kind: 'event', subject: event };
  },
};

/** One process of a cluster. It can be killed and started again with the same name and address. */
export class GossipProcess {
  readonly name: string;
  readonly address: string;
  /** Other members that it considers alive. */
  readonly alive = new Set<string>();
  readonly #make: Make;
  readonly #onEvent: (event: GossipEvent) => void;
  #child: ChildProcess | null = null;
  #isReady = false;

  constructor(make: Make, name: string, address: string, onEvent: (event: GossipEvent) => void) {
    this.#make = make;
    this.name = name;
    this.address = address;
    this.#onEvent = onEvent;
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  async start(first: GossipProcess, serfTags: Readonly<Record<string, string>> = {}): Promise<void> {
    const [command, ...args] = this.#make === 'serf' ? this.#serf(first, serfTags) : this.#rollcall(first);
    this.#isReady = false;
    this.alive.clear();
    const child = spawn(command!, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#child = child;
    createInterface({ input: child.stdout }).on('line', (line) => this.#onLine(line));
    await until(
      `${this.name} runs`,
      async () => {
        if (child.exitCode !== null) throw new Error(`${this.name} has ended`);
        return this.#isReady || undefined;
      },
      startTimeoutMs,
    );
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
  }

  async fireEvent(name: string): Promise<void> {
    if (this.#make === 'rollcall') this.#child?.stdin?.write(`event ${name}\n`);
    else {
      const rpc = `-rpc-addr=${this.address}:${serfRpcPort}`;
      await promisify(execFile)('serf', ['event', rpc, '-coalesce=false', name, 'x'.repeat(64)]);
    }
  }

  #rollcall(first: GossipProcess): string[] {
    const join = first === this ? [] : [`${first.address}:${gossipPort}`];
    return [process.execPath, memberProgram, this.name, this.address, ...join];
  }

  #serf(first: GossipProcess, tags: Readonly<Record<string, string>>): string[] {
    const join = first === this ? [] : [`-join=${first.address}:${gossipPort}`];
    const own = [`-bind=${this.address}:${gossipPort}`, `-rpc-addr=${this.address}:${serfRpcPort}`];
    const tagFlags = Object.entries(tags).map(([name, value]) => `-tag=${name}=${value}`);
    return ['serf', 'agent', `-node=${this.name}`, ...own, ...tagFlags, ...join];
  }

  #onLine(line: string): void {
    const event = parsers[this.#make](line);
    if (event === undefined) return;
    if (event.kind === 'ready') this.#isReady = true;
    if (event.subject !== this.name && event.kind === 'joined') this.alive.add(event.subject);
    if (event.kind === 'failed') this.alive.delete(event.subject);
    this.#onEvent({ ...event, atMs: performance.now() });
  }
}

export class GossipCluster {
  readonly make: Make;
  readonly members: readonly GossipProcess[];
  readonly #listeners = new Set<(event: GossipEvent, from: GossipProcess) => void>();

  /** `net` is the third byte of the addresses, different for each cluster on one machine. */
  private constructor(make: Make, net: number, size: number) {
    this.make = make;
    this.members = Array.from({ length: size }, (_, index) => {
      const member: GossipProcess = new GossipProcess(
        make,
        `${make}-${index}`,
        `127.0.${net}.${index + 1}`,
        (event) => {
          for (const listener of this.#listeners) listener(event, member);
        },
      );
      return member;
    });
  }

  /** Resolves when each member has all others in its list. */
  static async start(make: Make, net: number, size: number): Promise<GossipCluster> {
    const cluster = new GossipCluster(make, net, size);
    const [first] = cluster.members;
    await first!.start(first!);
    await Promise.all(cluster.members.slice(1).map((member) => member.start(first!)));
    await cluster.converged();
    return cluster;
  }

  async converged(): Promise<void> {
    const others = this.members.length - 1;
    await until(
      `the ${this.make} cluster converges`,
      async () => this.members.every(({ alive }) => alive.size === others) || undefined,
      startTimeoutMs,
    );
  }

  /** Returns a function that removes the listener. */
  onEvent(listener: (event: GossipEvent, from: GossipProcess) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
  }
}
