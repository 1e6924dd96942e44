/**
 * Trims the event log when it has too many or too old events. The trim is a Raft command, so that all servers keep the same
 * events and subscribers get the same gap.
 */
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { CommandBody } from '../../proto/schema/command.ts';
import { addOffsets, countEvents } from '../fsm/offset-gaps.ts';
import type { EventCount } from '../fsm/state.ts';

export interface RetentionLimits {
  /** Default 1,000,000. */
  readonly eventsMax: number;
  /** By the time of the cluster, precise to the hour. Default 30 days. */
  readonly ageMs: number;
}

export const retentionLimits: RetentionLimits = { eventsMax: 1_000_000, ageMs: 30 * 24 * 60 * 60 * 1000 };

export interface RetentionPorts {
  readonly clock: Clock;
  /** Time of the cluster. */
  elapsedMs(): number;
  /** Offsets of the event log. */
  events(): Readonly<EventCount>;
  propose(body: CommandBody): Promise<unknown>;
}

const intervalMs = 60_000;
/** Share of the limit that may be exceeded, so that not every new event needs a trim command. */
const slackShare = 0.01;

export class Retention {
  readonly #ports: RetentionPorts;
  readonly #limits: RetentionLimits;
  #timer: Timer | null = null;

  constructor(ports: RetentionPorts, limits: Partial<RetentionLimits> = {}) {
    this.#ports = ports;
    this.#limits = { ...retentionLimits, ...limits };
  }

  start(): void {
    this.stop();
    this.#timer = this.#ports.clock.after(intervalMs, () => {
      this.start();
      void this.#trim();
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  async #trim(): Promise<void> {
    const { events, propose } = this.#ports;
    const firstKept = Math.max(this.#firstByCount(), this.#firstByAge());
    if (firstKept <= events().first) return;
    try {
      await propose({ kind: 'events.trim', v: 1, firstKept });
    } catch (error) {
      // This server is no longer leader: the next leader trims.
      if (!isExpected(error)) throw error;
    }
  }

  #firstByCount(): number {
    const { gaps, first, last } = this.#ports.events();
    const excess = countEvents(gaps, first, last) - this.#limits.eventsMax;
    return excess > this.#limits.eventsMax * slackShare ? addOffsets(gaps, first, excess) : first;
  }

  /** The first event of the newest hour that is too old. */
  #firstByAge(): number {
    const { first, hours } = this.#ports.events();
    const oldestMs = this.#ports.elapsedMs() - this.#limits.ageMs;
    return hours.findLast(({ elapsedMs }) => elapsedMs <= oldestMs)?.offset ?? first;
  }
}
