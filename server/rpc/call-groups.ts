/**
 * Lets the calls of many agents run together. Calls that start in the same turn of the event loop share one message to the leader, one
 * append to each follower, one write to each log and one message to each subscriber. These cost far more than the calls themselves.
 *
 * Calls wait only while many different agents are calling. So neither a quiet cluster nor a single busy agent is delayed.
 */
import type { Clock } from '../../proto/host.ts';

/** Calls are grouped while more than `agentsMax` agents call within `periodMs`, which is about 130 agents a second. */
export const quietLoad = { agentsMax: 32, periodMs: 250 };
/** The longest wait of a call on one server. A forwarded call can wait on the follower and again on the leader. */
export const groupMs = 50;

export class CallGroups {
  readonly #clock: Clock;
  /** The agents that have called in the current period, up to one more than `agentsMax`. */
  readonly #agents = new Set<string>();
  #periodEndMs = Number.NEGATIVE_INFINITY;
  #busyUntilMs = Number.NEGATIVE_INFINITY;
  /** Resolves when the waiting calls may start. Null if none waits. */
  #start: Promise<void> | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs the call of the agent `node`, at once or within `groupMs`. Calls start in the order of their arrival. */
  run<Result>(node: string, call: () => Promise<Result>): Promise<Result> {
    if (this.#isBusyWith(node)) this.#start ??= this.#nextStart();
    return this.#start === null ? call() : this.#start.then(call);
  }

  #isBusyWith(node: string): boolean {
    const nowMs = this.#clock.nowMs();
    if (nowMs >= this.#periodEndMs) {
      this.#agents.clear();
      this.#periodEndMs = nowMs + quietLoad.periodMs;
    }
    if (this.#agents.size <= quietLoad.agentsMax) this.#agents.add(node);
    if (this.#agents.size > quietLoad.agentsMax) this.#busyUntilMs = this.#periodEndMs + quietLoad.periodMs;
    return nowMs < this.#busyUntilMs;
  }

  #nextStart(): Promise<void> {
    return new Promise((resolve) => {
      this.#clock.after(groupMs, () => {
        this.#start = null;
        resolve();
      });
    });
  }
}
