/**
 * Asks the server of a client agent whether it has a leader: while a call is slow, and for a while after a read.
 * An idle agent does not ask, because gossip tells it of a failed server.
 */
import type { ReadAnswer } from '../../../proto/rpc/rpc.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import type { Health, Monitor, PingAnswer } from './server-source.ts';

/** How long the server may be silent or without a leader before the agent asks. Most elections take less time. */
const electionMs = 1_500;
/** After a read, the agent keeps asking, so that the next read is not answered by a server that is cut off. */
const afterRead = { intervalMs: 4_000, durationMs: 10 * 60_000 };

export interface LeaderProbePorts {
  readonly clock: Clock;
  /** When the agent last served a read, on the monotonic clock. It outlasts a connection. */
  readonly lastRead: { ms: number };
  /** A random delay before a question; 0 in a small cluster. */
  delayMs(): number;
  ping(): Promise<PingAnswer>;
  onChange(health: Health): void;
}

export class LeaderProbe implements Monitor {
  health: Health = 'good';
  readonly #ports: LeaderProbePorts;
  readonly #stopping = new AbortController();
  readonly #startedMs: number;
  #isAsking = false;
  /** Whether `health` comes from a NO_LEADER error. A server can know a leader that it cannot reach. */
  #isReported = false;
  #next: Timer | undefined;
  /** Only one call is timed at once. */
  #slowCall: Timer | undefined;

  constructor(ports: LeaderProbePorts) {
    this.#ports = ports;
    this.#startedMs = ports.clock.nowMs();
    this.#askLater();
  }

  async observe<Answer>(call: Promise<Answer>): Promise<Answer> {
    const isTimed = this.#slowCall === undefined;
    if (isTimed) this.#askWhileSlow();
    try {
      const answer = await call;
      if (isReadAnswer(answer)) {
        this.#ports.lastRead.ms = this.#ports.clock.nowMs();
        this.#askLater();
        if (!answer.knownLeader && answer.lastContactMs >= electionMs) this.doubt();
      }
      return answer;
    } finally {
      if (isTimed) {
        this.#slowCall?.cancel();
        this.#slowCall = undefined;
      }
    }
  }

  /** Asks the server, unless it is already known to have no leader. */
  doubt(): void {
    if (this.health === 'good') void this.#ask();
  }

  async noteNoLeader(): Promise<void> {
    if (this.health !== 'good' || this.#ports.delayMs() > 0) return this.doubt();
    // A new server is asked first. Otherwise each call could cause a handshake.
    if (this.#ports.clock.nowMs() - this.#startedMs < electionMs) return this.#ask();
    this.#set(false, true);
  }

  /** An election may just have ended, and replacing the connection would then fail its calls for nothing. */
  async confirm(): Promise<void> {
    if (!this.#isReported) this.#set((await this.#ports.ping()).hasLeader);
  }

  stop(): void {
    this.#stopping.abort();
    this.#next?.cancel();
    this.#slowCall?.cancel();
  }

  async #ask(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const delayMs = this.#ports.delayMs();
    if (delayMs > 0) await sleep(this.#ports.clock, delayMs, this.#stopping.signal);
    this.#set((await this.#ports.ping()).hasLeader);
    this.#isAsking = false;
  }

  /** A server without a leader holds a request for seconds before it reports NO_LEADER. */
  #askWhileSlow(): void {
    this.#slowCall = this.#ports.clock.after(electionMs, () => {
      this.doubt();
      this.#askWhileSlow();
    });
  }

  #askLater(): void {
    const { clock, lastRead } = this.#ports;
    const isIdle = this.health === 'good' && clock.nowMs() - lastRead.ms > afterRead.durationMs;
    if (isIdle || this.#stopping.signal.aborted) return;
    this.#next ??= clock.after(afterRead.intervalMs, () => {
      this.#next = undefined;
      void this.#ask();
    });
  }

  #set(hasLeader: boolean, isReported = false): void {
    if (this.#stopping.signal.aborted) return;
    const before = this.health;
    this.health = hasLeader ? 'good' : 'noLeader';
    this.#isReported = isReported;
    this.#askLater();
    if (this.health !== before) this.#ports.onChange(this.health);
  }
}

function isReadAnswer(answer: unknown): answer is ReadAnswer<unknown> {
  return typeof answer === 'object' && answer !== null && 'knownLeader' in answer;
}
