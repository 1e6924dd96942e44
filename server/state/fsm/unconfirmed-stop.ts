/**
 * Keeps a clock that is wrong after a boot from causing false notifications. If the hosts of all servers have
 * booted, only their wall clocks say how long the servers were stopped. The length of that stop is
 * *unconfirmed* for two minutes, in which NTP may still set those clocks. In that time the stop ends no
 * silence, makes no cron job late, and is part of no stated duration.
 */
import { clockSetMs } from '../../../proto/schema/constants.ts';
import type { BootStop } from '../../../proto/schema/rpc/silences.ts';

interface Input {
  readonly clock: { readonly bootStop: BootStop | null };
}

/** Returns the stop of all servers whose length is still unconfirmed at `wallMs`, or null. */
export function unconfirmedStop({ clock: { bootStop } }: Input, wallMs: number): BootStop | null {
  return bootStop !== null && wallMs < bootStop.untilWallMs + clockSetMs ? bootStop : null;
}

/**
 * Returns by how many milliseconds the present time `wallMs` may be ahead: the length of the unconfirmed
 * stop, or 0.
 */
export function unconfirmedMs(state: Input, wallMs: number): number {
  const stop = unconfirmedStop(state, wallMs);
  return stop === null ? 0 : Math.max(0, stop.untilWallMs - stop.fromWallMs);
}

/**
 * The length of a stop up to which durations are stated at once, so that an ordinary reboot is reported
 * without a delay.
 */
const ordinaryRebootMs = 120_000;

/** Whether a message that is written at `wallMs` may say how long something has lasted. */
export function mayStateDurations(state: Input, wallMs: number): boolean {
  return unconfirmedMs(state, wallMs) <= ordinaryRebootMs;
}
