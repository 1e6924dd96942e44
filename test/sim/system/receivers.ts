/**
 * Receivers of notifications outside of the cluster. They are slow, refuse some requests, and some of their
 * answers are lost.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type { DeliveryResult, Receiver } from '../../../server/notify/notification.ts';
import type { NotificationsChecker } from '../checkers/notifications.ts';
import { type Arrival, heartbeatIntervalMs } from '../checkers/own-failures.ts';
import type { SeededRandom } from '../machine/random.ts';

export const receiverNames: readonly string[] = ['steady', 'unsteady'];
/** A request that a firewall drops fails after this time. */
const timeoutMs = 10_000;

/**
 * Every problem of a node or check is notified at once. `test/sim/notify` simulates groups, silences,
 * dependencies, flapping and outages.
 */
export const notifySettings: NotifySettings = {
  routes: [
    { receiver: [...receiverNames], match: { kind: ['node', 'check'] }, delay: '0s', flapping: false },
    { receiver: 'nobody' },
  ],
  outage: { min: 1_000 },
  heartbeat: { url: 'https://example.com/heartbeat', interval: `${heartbeatIntervalMs}ms` },
  receivers: receiverNames.map((name) => ({ type: 'webhook', name, url: 'https://example.com' })),
};

export class SimReceivers {
  readonly arrivals: Arrival[] = [];
  readonly heartbeatsMs: number[] = [];
  /** Rises with each change of `reaches`. */
  changes = 0;
  readonly #blocks = new Set<{ readonly servers: readonly object[]; readonly names: readonly string[] }>();
  /** By receiver and key, of all servers together: they take turns when an attempt fails. */
  readonly #attempts = new Map<string, number>();
  readonly #random: SeededRandom;
  readonly #checker: NotificationsChecker;

  constructor(random: SeededRandom, checker: NotificationsChecker) {
    this.#random = random;
    this.#checker = checker;
  }

  /**
   * These servers cannot reach these receivers, of which `heartbeat` is one. Returns the function that
   * repairs it.
   */
  block(servers: readonly object[], names = receiverNames): () => void {
    const block = { servers, names };
    this.#blocks.add(block);
    this.changes += 1;
    return () => {
      this.#blocks.delete(block);
      this.changes += 1;
    };
  }

  reaches(server: object, name: string): boolean {
    return ![...this.#blocks].some(({ servers, names }) => servers.includes(server) && names.includes(name));
  }

  /** The receivers as one server reaches them. `clock` is its process. */
  of(server: object, clock: Clock) {
    return {
      makeReceiver: async ({ name }: { readonly name: string }) => this.make(name, clock, server),
      ping: async () => {
        if (!this.reaches(server, 'heartbeat')) throw new Error('connect EHOSTUNREACH');
        this.heartbeatsMs.push(clock.nowMs());
      },
    };
  }

  make(name: string, clock: Clock, server: object = clock): Receiver {
    const random = this.#random;
    const sender = {};
    const wait = (ms: number) => new Promise<void>((resolve) => void clock.after(ms, resolve));
    return {
      name,
      send: async (notification): Promise<DeliveryResult> => {
        const id = `${name} ${notification.key}`;
        const attempt = (this.#attempts.get(id) ?? 0) + 1;
        this.#attempts.set(id, attempt);
        if (!this.reaches(server, name)) {
          await wait(timeoutMs);
          return { kind: 'retry', reason: 'timeout' };
        }
        // After more failures, the back-off would be longer than the time in which the system must converge.
        const isUnsteady = name === 'unsteady' && attempt <= 2;
        await wait(random.between(1, isUnsteady ? 300 : 20));
        if (isUnsteady && random.chance(0.3)) return { kind: 'retry', reason: 'HTTP 503' };
        this.arrivals.push({ atMs: clock.nowMs(), notification });
        // These are sent without Raft, so each side of a split may send its own.
        const isAlarm = notification.kind.startsWith('quorum_');
        const answered = isAlarm ? () => {} : this.#checker.receive(notification, sender);
        await wait(random.between(1, isUnsteady ? 300 : 20));
        if (isUnsteady && random.chance(0.1)) return { kind: 'retry', reason: 'the connection was lost' };
        answered();
        return { kind: 'delivered', detail: 'HTTP 200' };
      },
    };
  }
}
