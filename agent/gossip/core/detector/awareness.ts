/**
 * Tracks this node's local health (LHA-Probe in the Lifeguard paper), that is, how reliable its own judgement
 * of other members is. The score rises when a probe fails and the members asked for indirect pings do not
 * reply either, when this node has to refute a suspicion, and when its process stalls. It falls with every
 * successful probe. A higher score makes probe timeouts longer.
 */
import { scaleTimeout } from '../formulas.ts';

/**
 * How long a stall (a time in which this process did not run) is remembered. When this agent declares a
 * member failed, the `node.failed` event mentions the longest remembered stall.
 */
const stallRememberedMs = 60_000;

export class Awareness {
  readonly #scoreMax: number;
  #score = 0;
  #worstStall = { ms: 0, atMs: 0 };
  #lastPacketMs = 0;
  /** Number of pings that were answered over TCP since the last UDP packet arrived. */
  #tcpAcks = 0;
  #lastTcpAckMs = 0;

  /** With `maxMultiplier` 8 the score is at most 7, and timeouts are at most eight times as long. */
  constructor(maxMultiplier: number) {
    this.#scoreMax = maxMultiplier - 1;
  }

  /** The current health score. 0 is healthy, and higher is worse. */
  get score(): number {
    return this.#score;
  }

  scaleTimeout(intervalMs: number): number {
    return scaleTimeout(intervalMs, this.#score);
  }

  onProbeSucceeded(): void {
    this.#change(-1);
  }

  /**
   * Raises the score after a failed probe, by one for each missing nack. A nack that arrives shows that this
   * node can still receive, so it does not count. If no nacks were expected, the score rises by one.
   */
  onProbeFailed(nacksExpected: number, nacksReceived: number): void {
    this.#change(nacksExpected === 0 ? 1 : Math.max(0, nacksExpected - nacksReceived));
  }

  onRefuted(): void {
    this.#change(1);
  }

  onStall(stallMs: number, probeTimeoutMs: number, nowMs: number): void {
    if (stallMs >= this.loopLagMs(nowMs)) this.#worstStall = { ms: stallMs, atMs: nowMs };
    this.#change(1 + Math.floor(stallMs / probeTimeoutMs));
  }

  onPacketReceived(nowMs: number): void {
    this.#lastPacketMs = nowMs;
    this.#tcpAcks = 0;
  }

  onTcpAck(nowMs: number): void {
    this.#lastTcpAckMs = nowMs;
    this.#tcpAcks += 1;
  }

  /** Whether UDP seems to be blocked: members answer pings over TCP, but no UDP packet arrives. */
  get isUdpBlocked(): boolean {
    return this.#tcpAcks >= 2;
  }

  /** Time since the last packet or TCP ack from any member. */
  sinceContactMs(nowMs: number): number {
    return nowMs - Math.max(this.#lastPacketMs, this.#lastTcpAckMs);
  }

  /**
   * Returns the longest stall (a time in which this process did not run) within the last minute, in
   * milliseconds; 0 if there was none.
   */
  loopLagMs(nowMs: number): number {
    return nowMs - this.#worstStall.atMs < stallRememberedMs ? this.#worstStall.ms : 0;
  }

  #change(delta: number): void {
    this.#score = Math.min(this.#scoreMax, Math.max(0, this.#score + delta));
  }
}
