/**
 * Lets the calls of many agents run together. Calls that start in the same turn of the event loop share one
 * message to the leader, one append to each follower, one write to each log and one message to each
 * subscriber. These cost far more than the calls themselves.
 *
 * When the agents send more than the servers can write, the excess waits here, on the server that has
 * received it. In a socket or at the leader it would delay the heartbeats of Raft, and the leader would
 * return it to the agents because its times have become inexact.
 *
 * Calls wait only while many different agents are calling. So neither a quiet cluster nor a single busy agent
 * is delayed.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import type { Clock } from '../../../proto/runtime/host.ts';

/**
 * Calls are grouped while more than `agentsMax` agents call within `periodMs`, which is about 130 agents a
 * second.
 */
export const quietLoad = { agentsMax: 32, periodMs: 250 };
/**
 * The time between two groups. A forwarded call can wait for a group on the follower and again on the leader.
 */
export const groupMs = 50;
/**
 * At most `agentsMax` of this server's agents have a call in progress. A call counts for `countedMs` at most,
 * because it may be waiting for its own agent or for that agent's rate limit, which is no load.
 */
export const running = { agentsMax: 256, countedMs: 2_000 };
/**
 * A call that has waited for this long is refused, so that the agent hears of it before its call times out.
 */
export const waitMsMax = 5_000;
/**
 * Roughly how long a slow cluster needs for each call of one server, while the other servers have as many.
 */
const msPerCall = 5;

interface Waiting {
  readonly node: string;
  readonly sinceMs: number;
  start(): void;
  refuse(error: ExpectedError): void;
}

export class CallGroups {
  readonly #clock: Clock;
  /** The agents that have called in the current period, up to one more than `quietLoad.agentsMax`. */
  readonly #agents = new Set<string>();
  #periodEndMs = Number.NEGATIVE_INFINITY;
  #busyUntilMs = Number.NEGATIVE_INFINITY;
  /**
   * The calls of this server's agents, and those that a follower has forwarded. Both are in the order of
   * their arrival.
   */
  readonly #waiting = { own: new Set<Waiting>(), forwarded: new Set<Waiting>() };
  /** By node name: when the call in progress has started, oldest first. */
  readonly #startedMs = new Map<string, number>();
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs the call of the agent `node`, at once or with a later group. A forwarded call always runs with the
   * next group, because it has already waited for its turn on the follower. Rejects with BUSY after
   * `waitMsMax`, and then the call has not run.
   */
  run<Result>(node: string, call: () => Promise<Result>, isForwarded = false): Promise<Result> {
    if (!this.#isBusyWith(node) && !this.#isScheduled) return call();
    this.#schedule();
    const turn = new Promise<void>((start, refuse) => {
      this.#waiting[isForwarded ? 'forwarded' : 'own'].add({
        node,
        sinceMs: this.#clock.nowMs(),
        start,
        refuse,
      });
    });
    return turn.then(isForwarded ? call : () => call().finally(() => this.#startedMs.delete(node)));
  }

  /** Whether more calls wait than the next group can take. */
  get isFull(): boolean {
    return this.#waiting.own.size + this.#startedMs.size > running.agentsMax;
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

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.after(groupMs, () => {
      this.#isScheduled = false;
      this.#startGroup();
      if (this.#waiting.own.size > 0) this.#schedule();
    });
  }

  #startGroup(): void {
    const { own, forwarded } = this.#waiting;
    const nowMs = this.#clock.nowMs();
    for (const call of forwarded) call.start();
    forwarded.clear();
    for (const [node, startedMs] of this.#startedMs) {
      if (nowMs - startedMs < running.countedMs) break;
      this.#startedMs.delete(node);
    }
    for (const call of own) {
      if (this.#startedMs.size < running.agentsMax) {
        if (!this.#startedMs.has(call.node)) this.#startedMs.set(call.node, nowMs);
        call.start();
      } else if (nowMs - call.sinceMs >= waitMsMax) {
        call.refuse(busyError(own.size));
      } else return;
      own.delete(call);
    }
  }
}

/**
 * An agent comes back when the calls that are waiting now are done. Otherwise refusing the same calls would
 * keep the server busy.
 */
function busyError(waitingCalls: number): ExpectedError {
  const text = 'the servers have no leader, or get more changes than they can write';
  return new ExpectedError('BUSY', text, { data: { retryAfterMs: waitingCalls * msPerCall } });
}
