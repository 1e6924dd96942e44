/**
 * Holds back the new failures of this host's checks while the host shuts down, because its programs are
 * stopped on purpose. Such a check is reported as pending, so its instance leaves DNS and nobody is notified.
 */
import type { StatusChange } from '../../checks/reports.ts';
import type { Clock, Timer } from '../../proto/runtime/host.ts';

export interface ShutdownFailuresPorts {
  readonly clock: Clock;
  /** See `AgentHost.isShuttingDown`. */
  readonly isShuttingDown?: (() => Promise<boolean | null>) | undefined;
  report(change: StatusChange): void;
}

/** A shutdown that hangs is a failure. This time counts from the first failure in the shutdown. */
const heldMsMax = 10 * 60_000;
/** How often the agent asks whether the shutdown was cancelled. */
const askAgainMs = 10_000;
const ranks = { pending: 0, passing: 0, warning: 1, critical: 2, stale: 2 } as const;
/** Must not be empty: see `isInReboot`. */
const output = 'The host is shutting down.';

export class ShutdownFailures {
  readonly #ports: ShutdownFailuresPorts;
  /** The failures that wait for the answer of the host, and those that are held back, by check id. */
  readonly #undecided = new Map<string, StatusChange>();
  readonly #held = new Map<string, StatusChange>();
  /** Null unless the last answer was that the host is shutting down. */
  #sinceMs: number | null = null;
  #isAsking = false;
  #isStopped = false;
  #timer: Timer | null = null;

  constructor(ports: ShutdownFailuresPorts) {
    this.#ports = ports;
  }

  receive(change: StatusChange): void {
    const { id } = change.definition;
    const wasHeld = this.settle(id);
    const isNew = ranks[change.to] > (wasHeld ? 0 : ranks[change.from]);
    if (!isNew || this.#ports.isShuttingDown === undefined) this.#ports.report(change);
    else {
      this.#undecided.set(id, change);
      void this.#ask();
    }
  }

  /**
   * Call it before the next change or the removal of a check. Reports a failure that still waits for the
   * answer, so that no change is lost. Forgets a failure that is held back, and returns true if it did.
   */
  settle(id: string): boolean {
    const change = this.#undecided.get(id);
    if (change !== undefined) this.#decide(change);
    return this.#held.delete(id);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #ask(): Promise<void> {
    if (this.#isAsking) return;
    const { clock, isShuttingDown } = this.#ports;
    this.#isAsking = true;
    const answer = await isShuttingDown!();
    if (answer !== null) this.#sinceMs = answer ? (this.#sinceMs ?? clock.nowMs()) : null;
    this.#isAsking = false;
    this.#timer?.cancel();
    if (this.#isStopped) return;
    if (this.#sinceMs !== null) this.#timer = clock.after(askAgainMs, () => void this.#ask());
    // A report can change an alias, so read each entry only when it is its turn.
    for (const changes of [this.#held, this.#undecided])
      for (const id of [...changes.keys()]) if (changes.has(id)) this.#decide(changes.get(id)!);
  }

  #decide(change: StatusChange): void {
    const { clock, report } = this.#ports;
    const { id } = change.definition;
    const isHeld = this.#sinceMs !== null && clock.nowMs() < this.#sinceMs + heldMsMax;
    this.#undecided.delete(id);
    if (isHeld) this.#held.set(id, change);
    else this.#held.delete(id);
    report(isHeld ? { ...change, to: 'pending', output, resultCause: undefined } : change);
  }
}
