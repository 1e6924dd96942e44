/**
 * Remembers which recipients already have a mail when the mail server has temporarily refused its other
 * recipients. The next attempt skips the recipients that have the mail, whichever rollcall server makes that
 * attempt. The list is kept only in memory, so those recipients receive a duplicate after a change of leader.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import type { DeliveryResult, Notification } from '../notification.ts';

/**
 * How long a mail is retried for recipients that the mail server has temporarily refused. This is longer than
 * greylisting usually lasts.
 */
const retryMinutes = 15;
const entriesMax = 1_000;

export class PartialDeliveries {
  readonly #clock: Pick<Clock, 'nowMs'>;
  /**
   * The mail addresses that have already received a notification, by its idempotency key, oldest entry first.
   * An entry is kept even after its notification was given up, because `rollcall notify failed --retry` may
   * send the notification again.
   */
  readonly #entries = new Map<string, { readonly accepted: readonly string[]; readonly sinceMs?: number }>();

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /**
   * Makes one attempt with `send`, leaving out the recipients that already have the mail. Returns `rejected`
   * if the mail server is still deferring the remaining recipients after `retryMinutes`.
   */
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
    // If it is sent again, as to a corrected address, greylisting needs its time anew.
    this.#entries.set(key, { accepted: result.accepted });
    return { kind: 'rejected', reason: `after ${retryMinutes} minutes still ${result.reason}` };
  }
}
