/**
 * Sends each status change of a local check as a gossip event, so that all agents learn of it even when no server is running.
 * The first passing result of a check is not sent, because at the start of a fleet these would crowd out the failures. The rate
 * is limited to one event a second after a burst of five, so a host where everything fails does not overload the cluster.
 */
import type { Clock, Timer } from '../../proto/host.ts';
import type { StatusTransition } from '../local/local-state.ts';
import { checkEventName, encodeCheckEvent } from './check-event.ts';

export interface CheckEventSenderPorts {
  readonly node: string;
  readonly clock: Clock;
  /** Sends a user event, without confirmation. */
  fire(name: string, payload: Uint8Array): void;
}

/** Checks with an event in the queue. Events of a longer queue would be out of date when they are sent. */
const queueMax = 256;
/** Events that may be sent at once after a pause, and the time between further ones. */
const burst = 5;
const intervalMs = 1_000;

export class CheckEventSender {
  readonly #ports: CheckEventSenderPorts;
  /** The newest change of each check, in the order in which they are sent. */
  readonly #queue = new Map<string, StatusTransition>();
  /** End of the interval of the last event. After a burst this is in the future. */
  #freeAtMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;
  #sent = 0;
  #omitted = 0;
  /** Changes that were omitted since the last event; the next event has their number. */
  #omittedSinceEvent = 0;

  constructor(ports: CheckEventSenderPorts) {
    this.#ports = ports;
  }

  receive(change: StatusTransition): void {
    if (change.from === 'pending' && change.to === 'passing') return;
    const { id } = change.check;
    const isFull = this.#queue.size >= queueMax;
    if (this.#queue.has(id) || isFull) this.#countOmitted(1);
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
      this.#countOmitted(1);
      return;
    }
    this.#ports.fire(checkEventName, payload);
    this.#sent += 1;
    this.#omittedSinceEvent = 0;
  }

  #countOmitted(count: number): void {
    this.#omitted += count;
    this.#omittedSinceEvent += count;
  }
}
