/**
 * Reports jumps of the wall clock, after the time was set or the host was suspended. The event log has wall clock times, so this
 * explains times that are out of order.
 */

import type { Clock, Timer } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { JournalDraft } from '../../proto/schema/journal.ts';
import { formatDuration } from '../../proto/text/duration.ts';

const intervalMs = 5_000;
/** Smaller corrections by NTP are normal. */
const jumpMinMs = 5_000;

export interface ClockJumpsPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  record(draft: JournalDraft): void;
}

export class ClockJumps {
  readonly #ports: ClockJumpsPorts;
  /** Wall clock minus monotonic clock, which only changes when the wall clock jumps. */
  #differenceMs: number;
  #timer: Timer;

  constructor(ports: ClockJumpsPorts) {
    this.#ports = ports;
    this.#differenceMs = this.#measure();
    this.#timer = this.#wait();
  }

  stop(): void {
    this.#timer.cancel();
  }

  #wait(): Timer {
    return this.#ports.clock.after(intervalMs, () => {
      this.#timer = this.#wait();
      this.#compare();
    });
  }

  #measure(): number {
    const { clock } = this.#ports;
    return clock.wallMs() - clock.nowMs();
  }

  #compare(): void {
    const { clock, logger, record } = this.#ports;
    const differenceMs = this.#measure();
    const jumpMs = Math.round(differenceMs - this.#differenceMs);
    this.#differenceMs = differenceMs;
    if (Math.abs(jumpMs) < jumpMinMs) return;
    const direction = jumpMs > 0 ? 'forward' : 'backward';
    const size = formatDuration(Math.round(Math.abs(jumpMs) / 1000) * 1000);
    const output = `the wall clock of this host jumped ${direction} by ${size}`;
    logger.warn(output);
    record({
      kind: 'event',
      observedAtMs: clock.wallMs(),
      event: 'agent.clock_jumped',
      output,
      evidence: { JumpMs: jumpMs },
    });
  }
}
