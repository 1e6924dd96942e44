/**
 * Sends each status change of a local check as a gossip user event, so that all agents learn of it even when
 * no server is running. A change to pending, or from pending to passing, is not sent, because when a whole
 * fleet starts, those events would crowd out the events about failures. After a burst of five, at most one
 * event per second is sent, so that a host on which everything fails does not overload the cluster.
 */
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import type { StatusTransition } from '../../../proto/schema/status-transition.ts';
import { checkEventName, encodeCheckEvent } from './check-event.ts';

export interface CheckEventSenderPorts {
  readonly node: string;
  readonly clock: Clock;
  /** Broadcasts a user event. Delivery is not confirmed. */
  fire(name: string, payload: Uint8Array): void;
}

/**
 * Maximum number of checks with a queued event. In a longer queue, events would be out of date by the time
 * they are sent.
 */
const queueMax = 256;
/**
 * Rate limit: up to `burst` events may be sent at once after a pause, and then one event per `intervalMs`.
 */
const burst = 5;
const intervalMs = 1_000;

export class CheckEventSender {
  readonly #ports: CheckEventSenderPorts;
  /** The newest unsent change of each check, keyed by check id, in sending order. */
  readonly #queue = new Map<string, StatusTransition>();
  /**
   * Time at which the rate limit has fully recovered. Each sent event moves it `intervalMs` further into the
   * future.
   */
  #freeAtMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;
  #sent = 0;
  #omitted = 0;
  /** Number of changes that were dropped since the last event. The next event reports this number. */
  #omittedSinceEvent = 0;

  constructor(ports: CheckEventSenderPorts) {
    this.#ports = ports;
  }

  receive(change: StatusTransition): void {
    if (change.to === 'pending' || (change.from === 'pending' && change.to === 'passing')) return;
    const { id } = change.check;
    const isFull = this.#queue.size >= queueMax;
    if (this.#queue.has(id) || isFull) this.#countOmitted();
    if (isFull && !this.#queue.has(id)) this.#queue.delete(this.#queue.keys().next().value!);
    this.#queue.set(id, change);
    this.#sendDue();
  }

  counts() {
    return { sent: this.#sent, omitted: this.#omitted, waiting: this.#queue.size };
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #sendDue(): void {
    const { clock } = this.#ports;
    this.#timer?.cancel();
    this.#timer = null;
    for (const [id, change] of this.#queue) {
      const nowMs = clock.nowMs();
      const waitMs = this.#freeAtMs - nowMs - (burst - 1) * intervalMs;
      if (waitMs > 0) {
        this.#timer = clock.after(waitMs, () => this.#sendDue());
        return;
      }
      this.#queue.delete(id);
      this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + intervalMs;
      this.#send(change);
    }
  }

  #send({ check, serviceName, from, to, output, cause, observedAtWallMs }: StatusTransition): void {
    const payload = encodeCheckEvent({
      node: this.#ports.node,
      service: check.serviceId,
      serviceName,
      check: check.id,
      from,
      to,
      cause,
      output,
      observedAtWallMs,
      omitted: this.#omittedSinceEvent,
    });
    if (payload === undefined) {
      this.#countOmitted();
      return;
    }
    this.#ports.fire(checkEventName, payload);
    this.#sent += 1;
    this.#omittedSinceEvent = 0;
  }

  #countOmitted(): void {
    this.#omitted += 1;
    this.#omittedSinceEvent += 1;
  }
}
