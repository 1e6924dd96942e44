/**
 * One simulated run of notifications. Checks fail and recover, with a silence and dependencies, while leaders
 * are killed and cut off, the quorum is lost and snapshots are restored. After each round, all receivers must
 * be up to date.
 */
import { isExpected } from '../../../proto/errors.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import { forwarded } from '../../server/api/rpc/forwarded.ts';
import { TestCluster, type TestServer, until } from '../../server/cluster.ts';
import { webhook } from '../../server/notify/receivers.ts';
import { restoreSnapshot, saveSnapshot } from '../../server/snapshots.ts';
import { NotificationsChecker } from '../checkers/notifications.ts';
import { NotifiedProblems } from '../checkers/notified-problems.ts';
import { type Violation, Violations } from '../checkers/violations.ts';
import type { SeededRandom } from '../machine/random.ts';
import { SimReceivers } from '../system/receivers.ts';
import { type AppliedState, Fleet, nodes, parent } from './fleet.ts';

export interface NotifyRunOptions {
  readonly seed: number | string;
  /** Virtual minutes with faults. */
  readonly minutes: number;
}

export interface NotifyRunResult {
  readonly violations: readonly Violation[];
  readonly timeline: readonly string[];
  /** By kind of fault and of notification. */
  readonly counts: Readonly<Record<string, number>>;
}

const receivers = ['unsteady', 'grouped', 'chat'];
const settings: NotifySettings = {
  receivers: [webhook('unsteady'), webhook('grouped'), { ...webhook('chat'), type: 'slack' }],
  routes: [
    { receiver: 'unsteady', delay: '0s', flapping: false },
    { receiver: 'grouped', group: 'datacenter', group_interval: '10s', delay: '3s', repeat: '1m' },
    { receiver: 'chat' },
  ],
};
/** A flapping check is steady after at most 20 minutes. */
const convergeMsMax = 25 * 60_000;

export function runNotifySeed({ seed, minutes }: NotifyRunOptions): Promise<NotifyRunResult> {
  return new NotifySimulation(`${seed}`).run(minutes * 60_000);
}

export function repeatNotifyRun({ seed, minutes }: NotifyRunOptions): string {
  return `npm run sim -- --notify --seed ${seed} --minutes ${minutes}`;
}

class NotifySimulation {
  readonly #cluster: TestCluster;
  readonly #random: SeededRandom;
  readonly #hasOutageGuard: boolean;
  readonly #violations = new Violations();
  readonly #timeline: string[] = [];
  readonly #counts: Record<string, number> = {};
  readonly #problems = new NotifiedProblems(this.#violations);
  readonly #notifications = new NotificationsChecker(this.#violations, {
    combinesReturns: true,
    people: ['chat'],
    onFirst: (notification) => {
      const { receiver, kind, number, incident, alerts } = notification;
      this.#count(
        kind,
        `  ${receiver} gets ${kind} ${number} of ${incident}: ${alerts.map(({ node }) => node)}`,
      );
      this.#problems.receive(notification);
    },
  });
  readonly #fleet = new Fleet(this.#problems, async (body, text) => {
    await this.#onLeader((leader) => leader.consensus.raftNode.propose(body));
    this.#note(text);
  });
  /** The server that is killed or cut off now, or ''. */
  #downServer = '';
  #snapshot: { readonly pieces: Uint8Array[]; readonly state: AppliedState } | null = null;

  constructor(seed: string) {
    this.#cluster = new TestCluster(seed);
    this.#random = this.#cluster.random.fork('scenario');
    this.#hasOutageGuard = this.#random.chance(0.5);
    const config = notifyConfigOf({ ...settings, outage: { min: this.#hasOutageGuard ? 5 : 1_000 } });
    const outside = new SimReceivers(this.#random.fork('receivers'), this.#notifications);
    this.#cluster.notify = (process) => ({
      config: () => config,
      makeReceiver: async ({ name }) => outside.make(name, process),
      ping: async () => {},
    });
  }

  async run(durationMs: number): Promise<NotifyRunResult> {
    await this.#cluster.grow(3);
    await this.#cluster.settle(3_000);
    for (const node of nodes) await this.#fleet.recover(node);
    for (let leftMs = durationMs; leftMs > 0 && this.#violations.none;) {
      leftMs -= await this.#round();
      await this.#converge(() => this.#difference());
      await this.#restoreOrSave();
    }
    for (const node of nodes) await this.#fleet.recover(node);
    const isFlapping = () => receivers.some((name) => this.#problems.nodes(name, true).length > 0);
    await this.#converge(() => this.#difference() || (isFlapping() ? 'a check is still flapping' : ''));
    return { violations: this.#violations.list, timeline: this.#timeline, counts: this.#counts };
  }

  /** Returns its duration in milliseconds. */
  async #round(): Promise<number> {
    const random = this.#random;
    const startMs = this.#cluster.clock.nowMs();
    for (let left = random.int(5, 20); left > 0; left--) {
      if (random.chance(0.15)) await this.#fleet.toggleSilence();
      else await this.#fleet.toggle(random.chance(0.15) ? parent : random.pick(nodes));
      // Often between saving, sending and recording a notification.
      await this.#cluster.settle(random.between(0, random.pick([5, 300, 6_000])));
      if (random.chance(0.25)) await this.#injectFault();
    }
    await this.#heal();
    return this.#cluster.clock.nowMs() - startMs;
  }

  /** The fault lasts until the next one, so that checks change in the meantime. */
  async #injectFault(): Promise<void> {
    const cluster = this.#cluster;
    await this.#heal();
    const leader = await cluster.leader();
    const others = cluster.servers.filter((server) => server !== leader);
    const kind = this.#random.pick(['kill', 'kill', 'partition', 'partition', 'quorum loss']);
    this.#count(kind, `${kind} of the leader ${leader.name}`);
    this.#downServer = leader.name;
    if (kind === 'partition') cluster.network.partition([[leader.name], others.map(({ name }) => name)]);
    else leader.crash(this.#random.chance(0.5));
    if (kind !== 'quorum loss') return;
    others[0]!.crash();
    await cluster.settle(this.#random.between(1_000, 15_000));
    await this.#heal();
  }

  async #heal(): Promise<void> {
    this.#downServer = '';
    this.#cluster.network.heal();
    for (const server of this.#cluster.servers) if (!server.isUp) await server.start();
  }

  /** Each snapshot is restored one round later. */
  async #restoreOrSave(): Promise<void> {
    const snapshot = this.#snapshot;
    if (snapshot === null) {
      this.#snapshot = {
        pieces: await this.#onLeader(({ rpc }) => saveSnapshot(rpc)),
        state: this.#fleet.save(),
      };
      this.#note('a snapshot is saved');
      return;
    }
    this.#snapshot = null;
    this.#count('restore', 'the snapshot is restored');
    this.#fleet.restore(snapshot.state);
    const id = `restore-${this.#counts.restore}`;
    await this.#onLeader(({ rpc }) => restoreSnapshot(rpc, id, snapshot.pieces));
    if (this.#random.chance(0.5)) await this.#injectFault();
    await this.#converge(() => this.#difference());
  }

  async #onLeader<T>(act: (leader: TestServer) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await until(this.#cluster, act(await this.#cluster.leader()));
      } catch (error) {
        if (!isExpected(error) || attempt === 100) throw error;
        await this.#cluster.settle(100);
      }
    }
  }

  #difference(): string {
    const getsEach = (name: string) => name === 'unsteady' && !this.#hasOutageGuard;
    return (
      receivers
        .map((name) => this.#fleet.difference(name, getsEach(name), this.#downServer))
        .find((text) => text !== '') ?? ''
    );
  }

  async #converge(difference: () => string): Promise<void> {
    let missing = '';
    for (let waitedMs = 0; waitedMs < convergeMsMax && this.#violations.none; waitedMs += 5_000) {
      await this.#cluster.settle(5_000);
      const markRecorded = this.#notifications.markerOfAnswered();
      const { Receivers: statuses } = await this.#onLeader(({ rpc }) =>
        rpc.call('GET /v1/notify/status', forwarded()),
      );
      const isIdle = statuses.length > 0 && statuses.every(({ Waiting }) => Waiting === 0);
      missing = isIdle ? difference() : 'notifications are waiting';
      if (missing !== '') continue;
      await this.#cluster.settle(1_000);
      markRecorded();
      return;
    }
    if (this.#violations.none) this.#violations.add('nothing is lost', missing);
  }

  #count(kind: string, text: string): void {
    this.#counts[kind] = (this.#counts[kind] ?? 0) + 1;
    this.#note(text);
  }

  #note(text: string): void {
    this.#timeline.push(`${(this.#cluster.clock.nowMs() / 1_000).toFixed(3)} s  ${text}`);
  }
}
