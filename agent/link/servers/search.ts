/**
 * Tries to connect until it is stopped. A round of attempts begins after each random delay. An attempt that
 * is in progress gets the longest delay unless the search is urgent, because a second attempt would only add
 * to the work of servers that are busy with handshakes. Within a round, a failed attempt is followed at once
 * by one at the next address. A server that answers without a leader ends the round, because handshakes burden
 * servers that try to elect one.
 */
import { setMaxListeners } from 'node:events';
import { type ExpectedError, isExpected } from '../../../proto/errors.ts';
import { RemoteDialError } from '../../../proto/remote/network.ts';
import type { Clock, Random } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';

export interface SearchPace {
  /** The longest delay between the starts of two rounds doubles from `firstMs` to `maxMs`. */
  readonly firstMs: number;
  readonly maxMs: number;
  /** Whether the host is failed if it stays without a connection. Only then can a search be urgent. */
  readonly hasDeadline: boolean;
}

export interface SearchPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly pace: SearchPace;
  /** The delay before the first round. */
  readonly delayMs: number;
  /** Whether the search is urgent from the start, because the current server is broken. */
  readonly isUrgent: boolean;
  /** Returns the addresses in the order in which to try them. */
  addresses(): string[];
  /** Whether a server is expected to answer at this address. */
  isKnown(address: string): boolean;
  /** Makes one attempt. An attempt that succeeds stops the search. */
  attempt(address: string, signal: AbortSignal): Promise<void>;
  onFailure(address: string, error: ExpectedError): void;
  /** Called when each known address has been tried in vain. */
  onAllFailed(): void;
}

/** Extra attempts in one round after a reverse proxy has chosen a server that is down. */
const retriesAtOnceMax = 3;
const roundsMax = 16;
/** The delays before the early rounds. An early round also waits until the round before it has ended. */
const earlyDelaysMs = [250, 500, 1_000];
/**
 * For this many of the longest delays, a search has twice as many rounds. The host is then about to be
 * failed, and behind a shared URL each attempt may reach the broken server again: among thousands of agents,
 * a few would miss the other servers seven times in a row.
 */
const urgentDelays = 4;
/**
 * After this many of the longest delays, every search becomes urgent. Before that, the agents that connect at
 * once need time.
 */
const patientDelays = 3;

export class Search {
  /** When a round was last started ahead of its time, on the monotonic clock. */
  hurriedMs = Number.NEGATIVE_INFINITY;
  readonly #ports: SearchPorts;
  readonly #stopping = new AbortController();
  readonly #needed = new AbortController();
  /** The addresses that have not had their turn yet. */
  #untried: string[] = [];
  /** The known addresses at which no attempt has ended yet. Undefined during the first delay. */
  #awaited: Set<string> | undefined;
  #failedMs = 0;
  #rounds = 0;
  #lastRound = { startedMs: 0, ended: Promise.resolve() };

  constructor(ports: SearchPorts) {
    setMaxListeners(0, this.#stopping.signal);
    this.#ports = ports;
    void this.#run();
  }

  /** The time since each known address has been tried in vain; undefined until then. */
  get failedForMs(): number | undefined {
    return this.#awaited?.size === 0 ? this.#ports.clock.nowMs() - this.#failedMs : undefined;
  }

  /** Ends the first delay, and adds a few early rounds. Call it when a request needs the connection. */
  hurry(): void {
    if (this.#ports.delayMs === 0 || this.#needed.signal.aborted) return;
    this.hurriedMs = this.#ports.clock.nowMs();
    this.#needed.abort();
    void this.#runEarlyRounds();
  }

  /** Forgets the failures and starts a round, except during the first delay. */
  tryAgain(): void {
    if (this.#awaited === undefined) return;
    this.hurriedMs = this.#ports.clock.nowMs();
    this.#reset();
    this.#startRound();
  }

  stop(): void {
    this.#stopping.abort();
    this.#needed.abort();
  }

  #reset(): void {
    this.#untried = this.#ports.addresses();
    this.#awaited = new Set(this.#untried.filter(this.#ports.isKnown));
    this.#failedMs = this.#ports.clock.nowMs();
  }

  async #run(): Promise<void> {
    const { clock, random, pace } = this.#ports;
    const { signal } = this.#stopping;
    const urgentFromMs = clock.nowMs() + (this.#ports.isUrgent ? 0 : patientDelays * pace.maxMs);
    if (this.#ports.delayMs > 0) await sleep(clock, this.#ports.delayMs, this.#needed.signal);
    this.#reset();
    let longestMs = pace.firstMs / 2;
    const patienceMs = () => this.#lastRound.startedMs + longestMs - clock.nowMs();
    while (!signal.aborted) {
      const urgentForMs = clock.nowMs() - urgentFromMs;
      const isUrgent = pace.hasDeadline && urgentForMs >= 0 && urgentForMs < urgentDelays * pace.maxMs;
      if (this.#rounds === 0 || isUrgent || patienceMs() < 1) {
        longestMs = Math.min(2 * longestMs, pace.maxMs);
        this.#startRound();
      }
      const delayMs = (isUrgent ? longestMs / 2 : longestMs) * (0.1 + 0.9 * random.unit());
      await sleep(clock, patienceMs() < 1 ? delayMs : Math.min(delayMs, patienceMs()), signal);
    }
  }

  async #runEarlyRounds(): Promise<void> {
    for (const delayMs of earlyDelaysMs) {
      await sleep(this.#ports.clock, delayMs, this.#stopping.signal);
      await this.#lastRound.ended;
      if (this.#rounds === 0) this.#startRound();
    }
  }

  #startRound(): void {
    if (this.#rounds >= roundsMax || this.#stopping.signal.aborted) return;
    this.#rounds += 1;
    const ended = this.#runRound().finally(() => {
      this.#rounds -= 1;
    });
    this.#lastRound = { startedMs: this.#ports.clock.nowMs(), ended };
  }

  async #runRound(): Promise<void> {
    const { addresses, attempt, onFailure } = this.#ports;
    const { signal } = this.#stopping;
    const { length } = addresses();
    let retries = 0;
    for (let count = 0; count < length + retries && !signal.aborted; count++) {
      if (this.#untried.length === 0) this.#untried = addresses();
      const address = this.#untried.shift();
      if (address === undefined) return;
      try {
        return await attempt(address, signal);
      } catch (error) {
        if (!isExpected(error)) throw error;
        if (!signal.aborted) onFailure(address, error);
        if (error instanceof RemoteDialError && error.isRetryableAtOnce && retries < retriesAtOnceMax)
          retries += 1;
      } finally {
        this.#noteTried(address);
      }
    }
  }

  #noteTried(address: string): void {
    if (this.#stopping.signal.aborted || !this.#awaited?.delete(address) || this.#awaited.size > 0) return;
    this.#failedMs = this.#ports.clock.nowMs();
    this.#ports.onAllFailed();
  }
}

/**
 * Joins groups of addresses without duplicates. Each group is shuffled, so that the agents spread over the
 * servers, and `avoided` comes last in its group.
 */
export function inRandomOrder(
  groups: ReadonlyArray<readonly string[]>,
  random: Random,
  avoided?: string,
): string[] {
  const shuffled = (group: readonly string[]) =>
    group
      .map((address) => ({ address, key: address === avoided ? 1 : random.unit() }))
      .sort((one, other) => one.key - other.key)
      .map(({ address }) => address);
  return [...new Set(groups.flatMap(shuffled))];
}
