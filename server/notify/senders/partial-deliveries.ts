/**
 * Remembers who has got a mail that was deferred for other recipients, so that the next attempt leaves them out, whichever server makes
 * it. It is kept in memory: after a change of leader they get a copy.
 */
import type { Clock } from '../../../proto/host.ts';
import type { DeliveryResult, Notification } from '../notification.ts';

/** Longer than usual greylisting. */
const retryMinutes = 15;
const entriesMax = 1_000;

export class PartialDeliveries {
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** By key of the notification, oldest first. One that was given up stays, for `rollcall notify failed --retry`. */
  readonly #entries = new Map<string, { readonly accepted: readonly string[]; readonly sinceMs: number }>();

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** Calls `send` once. The result is `rejected` when some recipients have been deferred for too long. */
  async attempt(
    notification: Notification,
    send: (notification: Notification) => Promise<DeliveryResult>,
  ): Promise<DeliveryResult> {
    const { key } = notification;
    const before = this.#entries.get(key);
    const result = await send(before ? { ...notification, accepted: before.accepted } : notification);
    if (result.kind === 'delivered') this.#entries.delete(key);
    if (result.kind !== 'retry' || result.accepted === undefined) return result;
    const sinceMs = before?.sinceMs ?? this.#clock.nowMs();
    this.#entries.set(key, { accepted: result.accepted, sinceMs });
    if (this.#entries.size > entriesMax) this.#entries.delete(this.#entries.keys().next().value!);
    if (this.#clock.nowMs() - sinceMs < retryMinutes * 60_000) return result;
    return { kind: 'rejected', reason: `after ${retryMinutes} minutes still ${result.reason}` };
  }
}
