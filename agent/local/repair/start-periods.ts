/**
 * Keeps a repair from restarting a service in the middle of its start.
 *
 * | what `rollcall repair` has seen of the service | the repair waits                                         |
 * | ---------------------------------------------- | -------------------------------------------------------- |
 * | it does not run                                | not at all                                               |
 * | it was started after the check last worked     | one start period from that start                         |
 * | its supervisor has started it again            | the same, but only once until the check works            |
 * | it is about to be started                      | until then, for at most one start period                 |
 * | nothing, as with a script                      | one start period from the failure, which may be a start  |
 */

/** The state of the unit or container that the command of a repair starts. */
export interface ServiceState {
  /** `pending` means that a start will follow, as while systemd waits for `RestartSec=`. */
  readonly state: 'stopped' | 'pending' | 'started';
  /** How long ago it was started. */
  readonly ageMs: number;
  /** Whether its supervisor has started it, or will start it, because it has ended. */
  readonly isAutomatic: boolean;
}

/** A timer, or `Upholds=`, starts a crashing service for ever, and looks like a person. */
const startsMax = 3;
/** Two readings of one start differ by the time that their requests have taken. */
const sameStartMs = 1_000;

/** The starts of one service. All times are of the monotonic clock. */
export class StartPeriods {
  #workedMs = -Infinity;
  #failedMs: number | undefined;
  /** The newest start that has got a period. */
  #startedMs = -Infinity;
  #isPending = false;
  /** How many starts have got a period since the check has worked. All attempts together count as one. */
  #count = 0;
  #seen: ServiceState | undefined;

  /** When the check has failed for the first time since it has worked. */
  get failedMs(): number {
    return this.#failedMs ?? -Infinity;
  }

  noteWorking(nowMs: number): void {
    this.#workedMs = nowMs;
    this.#failedMs = undefined;
    this.#startedMs = -Infinity;
    this.#isPending = false;
    this.#count = 0;
  }

  noteFailure(nowMs: number): void {
    this.#failedMs ??= nowMs;
  }

  /** Work on a service often ends with its start. */
  noteMaintenanceEnd(nowMs: number): void {
    if (this.#failedMs !== undefined) this.#failedMs = nowMs;
    this.#count = 0;
  }

  noteAttempt(): void {
    this.#isPending = false;
    this.#count = 1;
  }

  see(service: ServiceState | undefined, nowMs: number, periodMs: number): void {
    this.#seen = service;
    if (service === undefined || service.state === 'stopped') return;
    const isPending = service.state === 'pending';
    const startedMs = isPending ? nowMs : nowMs - service.ageMs;
    if (this.#isPending) {
      if (!isPending) [this.#startedMs, this.#isPending] = [Math.max(startedMs, this.#startedMs), false];
      return;
    }
    const isNew = startedMs > Math.max(this.#workedMs, this.#startedMs + sameStartMs, nowMs - periodMs);
    if (!isNew || this.#count >= (service.isAutomatic ? 1 : startsMax)) return;
    [this.#startedMs, this.#isPending] = [startedMs, isPending];
    this.#count += 1;
  }

  /** Returns why the repair waits, or ''. */
  obstacle(nowMs: number, periodMs: number): string {
    if (this.#seen === undefined)
      return nowMs - this.failedMs < periodMs
        ? 'waiting for one start period, in case somebody has just started the service'
        : '';
    return this.#seen.state !== 'stopped' && nowMs - this.#startedMs < periodMs
      ? 'waiting for the end of the start period, because the service has just been started'
      : '';
  }
}
