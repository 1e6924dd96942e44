/** The clusters of the benchmark that run on real sockets. Each member has its own loopback address. */
import { type ChildProcess, fork } from 'node:child_process';
import { on, once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import {
  type Members,
  memberName,
  memberNumber,
  memberTags,
  type Observation,
  type Plan,
} from '../../sim/gossip/mass-changes.ts';
import { GossipProcess } from '../support/gossip-cluster.ts';
import type { Report, Request } from './member-process.ts';

export function memberAddress(member: number): string {
  return `127.27.${Math.floor(member / 250)}.${(member % 250) + 1}`;
}

/**
 * The delays of one process's event loop, and the current health score (Lifeguard) of each of its members.
 */
export interface ProcessDelays {
  readonly p99Ms: number;
  readonly maxMs: number;
  readonly healthScores: readonly number[];
}

export abstract class RealMembers implements Members {
  protected readonly observations: Observation[] = [];

  nowMs(): number {
    return Date.now();
  }

  async wait(durationMs: number): Promise<readonly Observation[]> {
    await pause(durationMs);
    return this.observations.splice(0);
  }

  abstract start(member: number): Promise<void>;
  abstract freeze(members: readonly number[]): void;
  /** The delays since the last call, for each process that can tell them and is not frozen. */
  abstract delays(): Promise<ProcessDelays[]>;
  abstract stop(): Promise<void>;
}

/**
 * Many members in each process. The members that will be frozen have a process of their own, which gets
 * SIGSTOP.
 */
export class RollcallMembers extends RealMembers {
  readonly #plan: Plan;
  readonly #running: ChildProcess[];
  readonly #toFreeze: ChildProcess;
  readonly #onStarted = new Map<number, () => void>();
  #isFrozen = false;

  private constructor(plan: Plan, processes: number) {
    super();
    this.#plan = plan;
    this.#running = Array.from({ length: processes }, () => this.#fork());
    this.#toFreeze = this.#fork();
  }

  static async open(plan: Plan, processes: number): Promise<RollcallMembers> {
    const members = new RollcallMembers(plan, processes);
    await Promise.all(members.#all().map((child) => once(child, 'message')));
    return members;
  }

  start(member: number): Promise<void> {
    const running = this.#running[member % this.#running.length]!;
    (this.#plan.frozen.includes(member) ? this.#toFreeze : running).send({ start: member } satisfies Request);
    return new Promise((resolve) => this.#onStarted.set(member, resolve));
  }

  freeze(): void {
    this.#isFrozen = this.#toFreeze.kill('SIGSTOP');
  }

  delays(): Promise<ProcessDelays[]> {
    return Promise.all((this.#isFrozen ? this.#running : this.#all()).map(delaysOf));
  }

  async stop(): Promise<void> {
    await Promise.all(this.#all().map((child) => child.kill('SIGKILL') && once(child, 'exit')));
  }

  #all(): ChildProcess[] {
    return [...this.#running, this.#toFreeze];
  }

  #fork(): ChildProcess {
    const child = fork(new URL('./member-process.ts', import.meta.url));
    child.on('message', (report: Report) => {
      if (report === 'ready') return;
      if ('started' in report) this.#onStarted.get(report.started)?.();
      if ('observations' in report) for (const one of report.observations) this.observations.push(one);
    });
    child.on('exit', (code) => {
      if (code !== null) throw new Error(`a process with members has ended with exit code ${code}`);
    });
    // A stopped process cannot notice that its parent has ended.
    process.on('exit', () => child.kill('SIGKILL'));
    return child;
  }
}

async function delaysOf(child: ChildProcess): Promise<ProcessDelays> {
  child.send('delays' satisfies Request);
  for await (const [report] of on(child, 'message') as AsyncIterable<[Report]>) {
    if (report !== 'ready' && 'delays' in report) return report.delays;
  }
  throw new Error('the process has sent no delays');
}

/**
 * One `serf agent` for each member, with the tags of a rollcall agent, so that the messages are equally
 * large.
 */
export class SerfMembers extends RealMembers {
  readonly #agents: GossipProcess[] = [];

  constructor() {
    super();
    process.on('exit', () => {
      for (const agent of this.#agents) agent.signal('SIGKILL');
    });
  }

  async start(member: number): Promise<void> {
    let onJoined = () => {};
    const joined = new Promise<void>((resolve) => {
      onJoined = resolve;
    });
    const agent = new GossipProcess(
      'serf',
      memberName(member),
      memberAddress(member),
      ({ kind, subject }) => {
        if (kind !== 'joined' && kind !== 'failed') return;
        if (subject === memberName(0)) onJoined();
        const isAlive = kind === 'joined';
        this.observations.push({
          observer: member,
          subject: memberNumber(subject),
          isAlive,
          atMs: Date.now(),
        });
      },
    );
    this.#agents.push(agent);
    await agent.start(this.#agents[0]!, memberTags(member));
    await joined;
  }

  freeze(members: readonly number[]): void {
    for (const member of members) this.#agents[member]!.signal('SIGSTOP');
  }

  async delays(): Promise<ProcessDelays[]> {
    return [];
  }

  async stop(): Promise<void> {
    await Promise.all(this.#agents.map((agent) => agent.kill()));
  }
}
