/**
 * One simulated run of an enrolled cluster in which one client host lies, while other hosts and their
 * programs fail. See README.md.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { Violation } from '../checkers/violations.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { WholeSystem } from '../system/cluster.ts';
import type { SystemHost } from '../system/host.ts';
import { AlertsChecker, programMs } from './alerts-checker.ts';
import {
  createFleet,
  type Fleet,
  liarName,
  liarSite,
  programOf,
  services,
  startFleet,
  targetName,
} from './fleet.ts';
import { Liar } from './liar.ts';
import { Sites } from './sites.ts';
import { Truth } from './truth.ts';

export interface LiarRunOptions {
  readonly seed: number | string;
  /**
   * Virtual minutes with new failures. The run continues until the receivers know all of them, or a deadline
   * has passed.
   */
  readonly minutes: number;
  /** The liar is a remote host. Default: a client host. */
  readonly isRemote?: boolean;
}

export interface LiarRunResult {
  readonly violations: readonly Violation[];
  readonly timeline: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

/** A run in which one of these counts is 0 proves nothing. */
const requiredCounts = {
  client: ['accepted reports', 'accepted gossip', 'told failures'],
  remote: ['accepted reports', 'told failures', 'told failures of remote hosts'],
};
const remoteVictims = ['neighbor', 'neighbor', 'p1', 'porto', liarSite];
/** No run writes this many events. Servers that believe that they have lost history continue far above it. */
const offsetMax = 1_000_000;

export async function runLiarSeed({
  seed,
  minutes,
  isRemote = false,
}: LiarRunOptions): Promise<LiarRunResult> {
  const fleet = await createFleet(seed, isRemote);
  return fleet.system.recordBugs(() => new LiarRun(fleet).run(minutes * 60_000));
}

export function repeatLiarRun({ seed, minutes, isRemote }: LiarRunOptions): string {
  return `npm run sim -- --liar${isRemote ? ' --remote' : ''} --seed ${seed} --minutes ${minutes}`;
}

class LiarRun {
  readonly #fleet: Fleet;
  readonly #system: WholeSystem;
  readonly #sites: Sites | null;
  readonly #random: SeededRandom;
  readonly #isLimited: boolean;
  readonly #truth: Truth;
  readonly #checker: AlertsChecker;
  readonly #counts: Record<string, number> = {};
  readonly #count = (what: string) => {
    this.#counts[what] = (this.#counts[what] ?? 0) + 1;
  };
  #endMs = 0;

  constructor(fleet: Fleet) {
    const { system, remote } = fleet;
    this.#fleet = fleet;
    this.#sites = remote && new Sites(remote, this.#count);
    this.#system = system;
    this.#random = system.random.fork('faults');
    this.#isLimited = this.#random.chance(0.75) || remote !== null;
    this.#truth = new Truth(system, this.#isLimited);
    this.#checker = new AlertsChecker(system, this.#truth, this.#count);
    this.#checker.checkElsewhere = (...alert) => this.#sites?.receive(...alert) ?? false;
  }

  async run(durationMs: number): Promise<LiarRunResult> {
    const system = this.#system;
    const random = this.#random;
    const { clock, violations, timeline } = system;
    const honest = system.hosts.filter(({ name }) => name !== liarName);
    this.#watchProcesses(honest);
    await startFleet(this.#fleet, this.#isLimited, (notification) => this.#checker.receive(notification));
    this.#endMs = clock.nowMs() + durationMs;
    const victims = [...honest.map(({ name }) => name), ...(this.#sites ? remoteVictims : [])];
    const victim = random.chance(0.6) ? random.pick(victims) : null;
    system.note(
      `the liar may register ${this.#isLimited ? 'some' : 'all'} services; its victim is ${victim ?? 'any host'}`,
    );
    this.#checker.sample();
    if (this.#sites === null) this.#countAcceptedGossip(honest);
    new Liar(this.#fleet, victim, this.#count).start();
    this.#sites?.start(() => this.#hasTime());
    void this.#askLiar();
    clock.after(random.between(0, durationMs / 2), () => void this.#failPrograms(targetName, [targetName]));
    for (const host of honest) if (!host.isServer) void this.#failRepeatedly(host);
    if (random.chance(0.5))
      void this.#failServer(
        system.servers.find(({ name }) => name === victim) ??
          random.pick([system.leader!, ...system.servers]),
      );
    if (random.chance(0.5)) void this.#revoke(random.between(10_000, durationMs / 2));
    const nodes = [targetName, ...honest.map(({ name }) => name)];
    const isAllTold = () => nodes.every((name) => this.#checker.isTold(name)) && !this.#sites?.untold;
    while (violations.none && (this.#hasTime() || !isAllTold())) {
      void this.#sites?.checkSiteOfLiar().catch(ignoreExpected);
      await clock.settleFor(1_000);
      this.#checker.sample();
    }
    const offset = Number(system.leader?.api?.raftStatus()?.last_offset ?? 0);
    violations.check(
      offset < offsetMax,
      'no lost history',
      () => `the event log has jumped to offset ${offset}`,
    );
    for (const what of violations.none ? requiredCounts[this.#sites ? 'remote' : 'client'] : [])
      violations.check(what in this.#counts, 'the run tests something', () => `no ${what}`);
    return { violations: violations.list, timeline, counts: this.#counts };
  }

  #hasTime(): boolean {
    return this.#system.clock.nowMs() < this.#endMs;
  }

  #watchProcesses(honest: readonly SystemHost[]): void {
    const system = this.#system;
    system.onEnd = (host, error) =>
      system.violations.check(
        host.name === liarName,
        'no other process ends',
        () => `${host.name}: ${error}`,
      );
    for (const host of honest) {
      const note = (text: string) => system.note(`    ${host.name} logs: ${text}`);
      const error = (text: string, fields?: object) => {
        note(text);
        if (text.startsWith('internal error')) system.noteBug(host.name, `${text} ${JSON.stringify(fields)}`);
      };
      host.logger = { ...host.logger, info: note, warn: note, error };
    }
  }

  /**
   * Counts the events and the changes of members that only a lie explains, as the first process of each host
   * sees them.
   */
  #countAcceptedGossip(honest: readonly SystemHost[]): void {
    for (const { api } of honest) {
      api!.gossip!.membership.onChange(({ member }) => {
        const real = honest.find(({ name }) => name === member.name);
        if (real === undefined ? member.name !== liarName : real.up && real.host.starts === 1)
          this.#count('accepted gossip');
      });
      api!.gossip!.membership.onUserEvent(({ name }) => {
        if (name !== 'rollcall:check') this.#count('accepted gossip');
      });
    }
  }

  /** An operator makes the servers call the agent of the stolen host. */
  async #askLiar(): Promise<void> {
    while (!this.#truth.isRevoked) {
      await this.#sleep(4_000);
      const method = this.#random.pick(['agent.output', 'agent.values', 'agent.run'] as const);
      const params = { node: liarName, check: 'own-port', checks: ['own-port'] };
      void this.#random.pick(this.#system.servers).api?.rpc.call(method, params).catch(ignoreExpected);
    }
  }

  async #failRepeatedly(host: SystemHost): Promise<void> {
    const random = this.#random;
    const own = services.filter(({ nodes }) => nodes.includes(host.name));
    await this.#sleep(random.between(0, 20_000));
    while (this.#hasTime()) {
      if (random.chance(0.45)) await this.#failHost(host);
      else
        await this.#failPrograms(
          host.name,
          random.pick([own, [own[0]!]]).map(({ name }) => programOf(name, host.name)),
        );
    }
  }

  async #failPrograms(node: string, programs: readonly string[]): Promise<void> {
    for (const isUp of [false, true]) {
      if (!this.#hasTime()) return;
      for (const program of programs) this.#system.devices.set(program, isUp);
      await this.#hold(node, `${programs.join(' and ')}: ${isUp ? 'up' : 'down'}`);
    }
  }

  async #failServer(server: SystemHost): Promise<void> {
    await this.#sleep(this.#random.between(0, 40_000));
    this.#checker.serverFailed();
    await this.#failHost(server);
  }

  async #failHost(host: SystemHost): Promise<void> {
    const how =
      !host.isServer && this.#random.chance(0.2) ? 'stop' : this.#random.pick(['kill', 'power'] as const);
    if (how === 'stop') {
      this.#truth.stopped.add(host.name);
      host.stop();
    } else host.end(how);
    await this.#hold(host.name, `${host.name} goes down: ${how}`);
    while (host.host.up) await this.#sleep(1_000);
    if (!this.#hasTime()) return;
    this.#truth.stopped.delete(host.name);
    host.start();
    await this.#hold(host.name, `${host.name} starts`);
    // No receiver is told of the return after an orderly stop. A host that dies before it has reached a
    // server still counts as shut down.
    if (how === 'stop') await this.#sleep(programMs);
  }

  /**
   * Keeps a new state until the receivers know it, so that no change escapes its deadline, and then for a
   * random time.
   */
  async #hold(node: string, change: string): Promise<void> {
    this.#system.note(change);
    this.#checker.sample();
    while (!this.#checker.isTold(node)) await this.#sleep(1_000);
    await this.#sleep(this.#random.between(6_000, 25_000));
  }

  /** As `rollcall force-leave --revoke`, which the operator repeats while the servers have no leader. */
  async #revoke(afterMs: number): Promise<void> {
    const { violations } = this.#system;
    await this.#sleep(afterMs);
    for (let attempt = 1; !this.#truth.isRevoked; attempt++) {
      violations.check(attempt <= 6, 'the liar can be revoked', () => 'force-leave has failed for 30 s');
      const api = this.#system.leader?.api;
      void api?.gossip?.membership
        .forceLeave(liarName, { prune: false })
        .then(() => api.rpc.call('node.retire', { node: liarName, evenIfAlive: true }))
        .then(() => {
          this.#system.note('the liar is revoked');
          this.#count('revocations');
          this.#truth.isRevoked = true;
        }, ignoreExpected);
      await this.#sleep(5_000);
    }
  }

  #sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => void this.#system.clock.after(durationMs, resolve));
  }
}

function ignoreExpected(error: unknown): void {
  if (!isExpected(error)) throw error;
}
