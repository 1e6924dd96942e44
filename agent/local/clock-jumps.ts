/**
 * Reports when the wall clock jumps, because the time was set or the host was suspended. The event log uses
 * wall clock times, so this event explains why times may be out of order.
 */

import type { Clock } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import { every } from '../../proto/runtime/tasks/tasks.ts';
import type { JournalDraft } from '../../proto/schema/journal.ts';
import { durationText } from '../../proto/time/duration.ts';

const intervalMs = 5_000;
/** Smallest jump that is reported. Smaller corrections by NTP are normal. */
const jumpMinMs = 5_000;

export interface ClockJumpsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  record(draft: JournalDraft): void;
}

export function reportClockJumps(
  { clock, logger, record }: ClockJumpsOptions,
  signal: AbortSignal,
): Promise<void> {
  // The difference between the wall clock and the monotonic clock only changes when the wall clock jumps.
  const measure = () => clock.wallMs() - clock.nowMs();
  let differenceMs = measure();
  return every({ clock, signal, intervalMs }, () => {
    const beforeMs = differenceMs;
    differenceMs = measure();
    const jumpMs = Math.round(differenceMs - beforeMs);
    if (Math.abs(jumpMs) < jumpMinMs) return;
    const direction = jumpMs > 0 ? 'forward' : 'backward';
    const size = durationText(Math.abs(jumpMs));
    const output = `the wall clock of this host jumped ${direction} by ${size}`;
    logger.warn(output);
    record({
      kind: 'event',
      observedAtWallMs: clock.wallMs(),
      event: 'agent.clock_jumped',
      output,
      evidence: { JumpMs: jumpMs },
    });
  });
}
