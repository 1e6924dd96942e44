/** Receivers of notifications outside of the cluster. They are slow, refuse some requests, and some of their answers are lost. */
import type { Clock } from '../../../proto/host.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type { DeliveryResult, Receiver } from '../../../server/notify/notification.ts';
import type { NotificationsChecker } from '../checkers/notifications.ts';
import type { SeededRandom } from '../machine/random.ts';

/** Every problem is notified at once. `test/sim/notify` simulates groups, silences, dependencies, flapping and outages. */
export const notifySettings: NotifySettings = {
  routes: [{ receiver: ['steady', 'unsteady'], flapping: false }],
  outage: { min: 1_000 },
  receivers: ['steady', 'unsteady'].map((name) => ({ type: 'webhook', name, url: 'https://example.com' })),
};

export class SimReceivers {
  readonly #random: SeededRandom;
  readonly #checker: NotificationsChecker;

  constructor(random: SeededRandom, checker: NotificationsChecker) {
    this.#random = random;
    this.#checker = checker;
  }

  /** Called once per term of a leader. `clock` is its process. */
  make(name: string, clock: Clock): Receiver {
    const random = this.#random;
    const sender = {};
    const attempts = new Map<string, number>();
    const wait = (ms: number) => new Promise<void>((resolve) => void clock.after(ms, resolve));
    return {
      name,
      send: async (notification): Promise<DeliveryResult> => {
        attempts.set(notification.key, (attempts.get(notification.key) ?? 0) + 1);
        // After more failures, the back-off would be longer than the time in which the system must converge.
        const isUnsteady = name === 'unsteady' && attempts.get(notification.key)! <= 2;
        await wait(random.between(1, isUnsteady ? 300 : 20));
        if (isUnsteady && random.chance(0.3)) return { kind: 'retry', reason: 'HTTP 503' };
        const answered = this.#checker.receive(notification, sender);
        await wait(random.between(1, isUnsteady ? 300 : 20));
        if (isUnsteady && random.chance(0.1)) return { kind: 'retry', reason: 'the connection was lost' };
        answered();
        return { kind: 'delivered', detail: 'HTTP 200' };
      },
    };
  }
}
