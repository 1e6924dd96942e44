/**
 * Pings the server of a remote agent. The connection is `silent` when no data has arrived for two ping intervals.
 * It has `noLeader` when two answers in a row had none, and the server has had none for a ping interval. After a
 * shorter time an election is probably under way, which the handshakes of all agents would only delay.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import type { Health, Monitor, PingAnswer } from '../servers/server-source.ts';

export interface PingerPorts {
  readonly clock: Clock;
  readonly intervalMs: number;
  /** When data last arrived on the connection, on the monotonic clock. */
  receivedMs(): number;
  ping(): Promise<PingAnswer>;
  onChange(health: Health): void;
}

/** The time between two pings while the server has no leader. Most elections are over after this time. */
const electionMs = 2_500;
/**
 * In a large cluster, such pings would keep the servers from electing a leader. So an agent sends at most
 * this many within `spreadMs`, which grows with the cluster: one in 10 s with 20,000 nodes.
 */
const quickPingsPerSpread = 3;
/** The number of such pings in a row, so that a long outage does not multiply the traffic. */
const quickPingsMax = 24;

export class Pinger implements Monitor {
  readonly #ports: PingerPorts;
  #health: Health = 'good';
  #answersWithoutLeader = 0;
  #pingTimer: Timer | undefined;
  #contactTimer: Timer | undefined;
  #stopped = false;

  /** `answer` is the answer to the first ping, which has just arrived. */
  constructor(ports: PingerPorts, answer: PingAnswer) {
    this.#ports = ports;
    this.#pingIn(ports.intervalMs);
    this.#onAnswer(answer);
  }

  get health(): Health {
    return this.#health;
  }

  get silentSinceMs(): number | undefined {
    return this.#health === 'silent' ? this.#ports.receivedMs() : undefined;
  }

  /**
   * Counts the connection as silent until the next answer. Call it when the connection is probably lost, as
   * after a suspend.
   */
  doubt(): void {
    this.#set('silent');
    this.#pingIn(0);
  }

  stop(): void {
    this.#stopped = true;
    this.#pingTimer?.cancel();
    this.#contactTimer?.cancel();
  }

  /**
   * Other data does not delay a ping: it shows neither that the server hears this agent, nor that the server
   * has a leader.
   */
  #pingIn(delayMs: number): void {
    const { clock, intervalMs, ping } = this.#ports;
    this.#pingTimer?.cancel();
    this.#pingTimer = clock.after(delayMs, () => {
      this.#pingIn(intervalMs);
      ping().then(
        (answer) => this.#onAnswer(answer),
        (error: unknown) => {
          if (!isExpected(error)) throw error;
        },
      );
    });
  }

  #onAnswer({ hasLeader, leaderlessMs = Number.POSITIVE_INFINITY, spreadMs = 0 }: PingAnswer): void {
    if (this.#stopped) return;
    const { intervalMs } = this.#ports;
    this.#answersWithoutLeader = hasLeader ? 0 : this.#answersWithoutLeader + 1;
    const isLost = this.#answersWithoutLeader > 1 && leaderlessMs >= intervalMs;
    // A search goes on until the agent has learned of the new leader.
    if (!hasLeader && this.#answersWithoutLeader <= quickPingsMax)
      this.#pingIn(Math.max(electionMs, Math.min(intervalMs, spreadMs / quickPingsPerSpread)));
    this.#set(isLost ? 'noLeader' : 'good');
    this.#monitorContact();
  }

  #monitorContact(): void {
    const { clock, intervalMs, receivedMs } = this.#ports;
    const leftMs = receivedMs() + 2 * intervalMs - clock.nowMs();
    this.#contactTimer?.cancel();
    if (leftMs < 1) this.#set('silent');
    else this.#contactTimer = clock.after(leftMs, () => this.#monitorContact());
  }

  #set(health: Health): void {
    if (health === this.#health) return;
    this.#health = health;
    this.#ports.onChange(health);
  }
}
