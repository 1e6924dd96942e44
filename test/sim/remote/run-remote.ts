/** One simulated run of remote hosts and sites, with random faults on both sides. See README.md. */

import type { Violation } from '../checkers/violations.ts';
import { SeededRandom } from '../machine/random.ts';
import { type SystemFaultKind, SystemFaults } from '../system/faults.ts';
import { cloudCheck, RemoteCluster, type RemoteHostOptions, siteOf, webhook } from './cluster.ts';
import { falseFailures, falseRecoveries, lateFailures, type Run, wrongReasons } from './event-rules.ts';
import { RemoteFaults } from './faults.ts';
import {
  needlessPages,
  openProblemsDifference,
  untoldFailures,
  wrongSiteReasons,
} from './notification-rules.ts';
import { selections, subscribersDifference } from './subscriber-rules.ts';
import { RemoteTruth } from './truth.ts';

export interface RemoteRunOptions {
  readonly seed: number | string;
  /** Virtual minutes in which rounds of faults begin. */
  readonly minutes: number;
}

export interface RemoteRunResult {
  readonly violations: readonly Violation[];
  readonly timeline: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

const serverFaultKinds: readonly SystemFaultKind[] = [
  ...(['restartServer', 'transferLeadership', 'pause', 'restoreDisk', 'loseQuorum'] as const),
  ...(['split', 'repeatedSplit', 'oneWayCut', 'partialCut', 'loss', 'reject', 'sizeLimit'] as const),
  ...(['fullDisk', 'slowDisks', 'wrongClock'] as const),
];

const rules = {
  'a living host never fails': falseFailures,
  'a silent host never recovers': falseRecoveries,
  'a silent host fails in time': lateFailures,
  'a silent host is told in time': untoldFailures,
  'the reason of a recovery is true': (run: Run) => [...wrongReasons(run), ...wrongSiteReasons(run)],
  'a site is one problem': needlessPages,
};

export async function runRemoteSeed({ seed, minutes }: RemoteRunOptions): Promise<RemoteRunResult> {
  const random = new SeededRandom(`size of ${seed}`);
  const failedAfterMs = random.pick([60_000, 60_000, 30_000, 15_000]);
  const isDirect = random.chance(0.3);
  const checks = [cloudCheck('10s'), cloudCheck('1m', { success_before_passing: 2 })];
  const file = { checks, remote: { failed_after: `${failedAfterMs}ms` } };
  const hosts: Record<string, RemoteHostOptions> = Object.assign(
    { r1: {}, ...(random.chance(0.5) && { r2: {} }) },
    ...['lisbon', 'porto', 'faro'].slice(0, random.int(1, 4)).map((site) => siteOf(site, random.int(2, 5))),
  );
  const withProxy = ['r1', 'lisbon', 'porto'].filter(() => random.chance(0.4));
  const completed = (name: string, host: RemoteHostOptions) => ({
    ...host,
    file,
    usesHttpProxy: withProxy.includes(host.site ?? name),
  });
  const cluster = await RemoteCluster.create({
    seed,
    servers: random.pick([3, 3, 3, 5]),
    isDirect,
    hosts: Object.fromEntries(Object.entries(hosts).map(([name, host]) => [name, completed(name, host)])),
    serverFile: {
      notify: {
        receivers: ['ops', ...selections.map(({ receiver }) => receiver)].map(webhook),
        routes: [
          { receiver: 'ops', flapping: false },
          ...selections.map(({ receiver, match }) => ({ receiver, match })),
        ],
        outage: { min: 1_000 },
      },
    },
  });
  const { system } = cluster;
  system.note(
    `failed_after is ${failedAfterMs / 1_000} s, and the hosts connect ${isDirect ? 'directly' : 'through the proxy'}`,
  );
  return system.recordBugs(async () => {
    await cluster.start();
    return new RemoteRun(cluster, failedAfterMs, isDirect).run(minutes * 60_000);
  });
}

export function repeatRemoteRun({ seed, minutes }: RemoteRunOptions): string {
  return `npm run sim -- --remote --seed ${seed} --minutes ${minutes}`;
}

class RemoteRun {
  readonly #cluster: RemoteCluster;
  readonly #failedAfterMs: number;
  readonly #random: SeededRandom;
  readonly #truth: RemoteTruth;
  readonly #faults: RemoteFaults;
  readonly #serverFaults: SystemFaults;

  constructor(cluster: RemoteCluster, failedAfterMs: number, isDirect: boolean) {
    this.#cluster = cluster;
    this.#failedAfterMs = failedAfterMs;
    this.#random = cluster.system.random.fork('rounds');
    this.#truth = new RemoteTruth(cluster, !isDirect);
    this.#faults = new RemoteFaults(cluster, failedAfterMs, () => this.#truth.sample());
    this.#serverFaults = new SystemFaults(cluster.system, serverFaultKinds);
  }

  async run(durationMs: number): Promise<RemoteRunResult> {
    const { system, observer } = this.#cluster;
    const { clock, violations, timeline } = system;
    const endMs = clock.nowMs() + durationMs;
    this.#truth.start();
    while (violations.none && clock.nowMs() < endMs) {
      await this.#round();
      await this.#converge();
      for (const [rule, find] of Object.entries(rules))
        for (const text of find(this.#observed())) violations.add(rule, text);
    }
    const failures = observer.events.filter(({ Kind }) => Kind === 'node.failed').map(({ Node }) => Node);
    const counts = {
      'failed hosts': failures.filter((node) => this.#truth.hosts.some(({ name }) => name === node)).length,
      'failed sites': failures.filter((node) => this.#truth.sites.includes(node)).length,
      notifications: observer.messages.length,
    };
    return { violations: violations.list, timeline, counts };
  }

  async #round(): Promise<void> {
    const random = this.#random;
    const serverShare = random.pick([0, 0.2, 0.5]);
    for (let left = random.int(2, 9); left > 0; left--) {
      if (random.chance(serverShare)) this.#serverFaults.inject();
      else this.#faults.inject();
      this.#truth.sample();
      await this.#cluster.run(random.between(0, random.pick([0.02, 0.4]) * this.#failedAfterMs));
    }
    await this.#cluster.run(random.pick([0.3, 1, 1.5, 1.5, 3.3]) * this.#failedAfterMs);
    for (const faults of random.shuffle([this.#serverFaults, this.#faults])) {
      faults.heal();
      this.#truth.sample();
      await this.#cluster.run(random.between(0, random.pick([0, 0.5]) * this.#failedAfterMs));
    }
    await this.#cluster.run((2 / 3) * this.#failedAfterMs);
  }

  /**
   * A dead host of a site that has just recovered takes longest. After faults of the network, Raft may need a
   * minute.
   */
  async #converge(): Promise<void> {
    const { system } = this.#cluster;
    const endMs = system.clock.nowMs() + 2 * this.#failedAfterMs + 60_000;
    let difference: string;
    do {
      await this.#cluster.run(2_000);
      difference = await this.#difference();
    } while (difference !== '' && system.clock.nowMs() < endMs);
    system.violations.check(difference === '', 'convergence', () => difference);
    system.note('end of the round');
  }

  /**
   * The first difference between the truth and the catalog, the event log or the receiver; '' if there is
   * none.
   */
  async #difference(): Promise<string> {
    const { system, observer } = this.#cluster;
    const last = system.leader?.api?.raftStatus()?.last_offset;
    if (last === undefined || Number(last) !== observer.events.length) return 'the subscriber is behind';
    const catalog = await this.#cluster.catalog();
    for (const { name, host } of this.#truth.hosts) {
      if ((catalog[name] === 'alive') !== host.up) return `${name} is ${catalog[name]}`;
      if (!host.up) continue;
      if (catalog[`${name}/shop`] !== (host.programs[0]!.isUp ? 'passing' : 'critical'))
        return `${name}/shop is ${catalog[`${name}/shop`]}`;
      const lost = host.history.compareResults(observer.events);
      if (lost !== '') return lost;
    }
    for (const site of this.#truth.sites) {
      const states = this.#truth.hostsOf(site).map(({ name }) => catalog[name]);
      const isWrong = states.includes('alive')
        ? catalog[site] !== 'alive'
        : states.every((state) => state === 'failed') && catalog[site] !== 'failed';
      if (isWrong) return `${site} is ${catalog[site]}, and its hosts are ${states.join(', ')}`;
    }
    const failed = new Set(Object.keys(catalog).filter((name) => catalog[name] === 'failed'));
    return openProblemsDifference(this.#observed(), failed) || subscribersDifference(observer);
  }

  #observed(): Run {
    const { system, observer } = this.#cluster;
    const { events, messages } = observer;
    return {
      truth: this.#truth,
      events,
      messages: messages.filter(({ receiver }) => receiver === 'ops'),
      failedAfterMs: this.#failedAfterMs,
      nowMs: system.clock.nowMs(),
    };
  }
}
