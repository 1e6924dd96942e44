/**
 * Lets the calls of many agents run together. Calls that start in the same turn of the event loop share one
 * message to the leader, one append to each follower, one write to each log and one message to each
 * subscriber. These cost far more than the calls themselves.
 *
 * When the agents send more than the servers can write, the excess waits here, on the server that has
 * received it. In a socket or at the leader it would delay the heartbeats of Raft. A call waits for as long
 * as it takes, because an agent sends nothing more until it has the answer, and would repeat a refused call.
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
 * How many of this server's agents may have a call in progress. Only the end of a call makes room for the next,
 * so a slow leader gets fewer calls.
 */
export const runningMax = 256;
/** Maximum size of all waiting calls of this server's agents. */
export const waitingBytesMax = 128 * 2 ** 20;
/** A server counts as overloaded for `lastsMs` after `agentsMin` agents have waited for an answer at once. */
export const overload = { agentsMin: 200, lastsMs: 10_000 };

interface Waiting {
  readonly bytes: number;
  start(): void;
  refuse(error: ExpectedError): void;
}

export class CallGroups {
  readonly #clock: Clock;
  /** The agents that have called in the current period, up to one more than `quietLoad.agentsMax`. */
  readonly #agents = new Set<string>();
  #periodEndMs = Number.NEGATIVE_INFINITY;
  #busyUntilMs = Number.NEGATIVE_INFINITY;
  #overloadedUntilMs = Number.NEGATIVE_INFINITY;
  /** The waiting calls of this server's agents by node name, in the order of their arrival. */
  readonly #waiting = new Map<string, Waiting>();
  #waitingBytes = 0;
  /** The agents of this server that have a call in progress. */
  readonly #running = new Set<string>();
  /** The calls of `runSoon` that wait for the next group. */
  readonly #next: Array<() => void> = [];
  /** The agents with a call of `runSoon` that has not ended. */
  readonly #forwarded = new Set<string>();
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs the call of the agent `node`, at once or when it is that agent's turn. Rejects with BUSY, without
   * running the call, if too many bytes are waiting, or if a newer call of the agent takes its place.
   */
  run<Result>(node: string, bytes: number, call: () => Promise<Result>): Promise<Result> {
    if (!this.#mustWait(node)) return call();
    // An agent makes one call at a time, so it has given up on the earlier call.
    const earlier = this.#waiting.get(node);
    const totalBytes = this.#waitingBytes + bytes - (earlier?.bytes ?? 0);
    if (totalBytes > waitingBytesMax) return Promise.reject(busyError());
    earlier?.refuse(busyError());
    this.#waitingBytes = totalBytes;
    this.#schedule();
    return new Promise<void>((start, refuse) => this.#waiting.set(node, { bytes, start, refuse })).then(() =>
      call().finally(() => this.#running.delete(node)),
    );
  }

  /** Runs a call that has already waited for its turn on a follower, at once or with the next group. */
  runSoon<Result>(node: string, call: () => Promise<Result>): Promise<Result> {
    if (!this.#mustWait(node)) return call();
    this.#forwarded.add(node);
    this.#schedule();
    return new Promise<void>((start) => this.#next.push(start))
      .then(call)
      .finally(() => this.#forwarded.delete(node));
  }

  get isOverloaded(): boolean {
    return this.#clock.nowMs() < this.#overloadedUntilMs;
  }

  #mustWait(node: string): boolean {
    const nowMs = this.#clock.nowMs();
    if (nowMs >= this.#periodEndMs) {
      this.#agents.clear();
      this.#periodEndMs = nowMs + quietLoad.periodMs;
    }
    if (this.#agents.size <= quietLoad.agentsMax) this.#agents.add(node);
    if (this.#agents.size > quietLoad.agentsMax) this.#busyUntilMs = this.#periodEndMs + quietLoad.periodMs;
    return nowMs < this.#busyUntilMs || this.#isScheduled || this.#running.size >= runningMax;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.after(groupMs, () => {
      this.#isScheduled = false;
      this.#startGroup();
      if (this.#waiting.size > 0) this.#schedule();
    });
  }

  #startGroup(): void {
    if (this.#waiting.size + this.#running.size + this.#forwarded.size >= overload.agentsMin)
      this.#overloadedUntilMs = this.#clock.nowMs() + overload.lastsMs;
    for (const start of this.#next.splice(0)) start();
    for (const [node, { bytes, start }] of this.#waiting) {
      if (this.#running.size >= runningMax) return;
      if (this.#running.has(node)) continue;
      this.#running.add(node);
      this.#waiting.delete(node);
      this.#waitingBytes -= bytes;
      start();
    }
  }
}

function busyError(): ExpectedError {
  return new ExpectedError('BUSY', 'the servers have no leader, or get more changes than they can write');
}
