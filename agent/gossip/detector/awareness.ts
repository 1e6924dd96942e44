/**
 * Local health (LHA-Probe in the Lifeguard paper): how reliable this node's own judgement is. The score grows when probes fail
 * and the helpers do not reply either, when this node has to refute a suspicion, and when its process stalls. It shrinks with
 * every successful probe. Probe timeouts grow with the score.
 */
import { scaleTimeout } from '../formulas.ts';

/** A stall is mentioned in the evidence of a failure for this long. */
const stallRememberedMs = 60_000;

export class Awareness {
  readonly #scoreMax: number;
  #score = 0;
  #worstStall = { ms: 0, atMs: 0 };
  #lastPacketMs = 0;
  /** Probes since then that were answered over TCP. */
  #tcpAcks = 0;
  #lastTcpAckMs = 0;

  /** With `maxMultiplier` 8 the score is at most 7, and timeouts are at most eight times as long. */
  constructor(maxMultiplier: number) {
    this.#scoreMax = maxMultiplier - 1;
  }

  /** 0 is healthy. */
  get score(): number {
    return this.#score;
  }

  scaleTimeout(intervalMs: number): number {
    return scaleTimeout(intervalMs, this.#score);
  }

  onProbeSucceeded(): void {
    this.#change(-1);
  }

  /** Each nack shows that this node can still receive, so only missing nacks count. Without helpers the failure counts as one. */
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

  /** Members answer over TCP, and no packet arrives. */
  get isUdpBlocked(): boolean {
    return this.#tcpAcks >= 2;
  }

  /** Time since the last packet or TCP ack from any member. */
  silenceMs(nowMs: number): number {
    return nowMs - Math.max(this.#lastPacketMs, this.#lastTcpAckMs);
  }

  /** The longest stall within the last minute, in milliseconds; 0 without one. */
  loopLagMs(nowMs: number): number {
    return nowMs - this.#worstStall.atMs < stallRememberedMs ? this.#worstStall.ms : 0;
  }

  #change(delta: number): void {
    this.#score = Math.min(this.#scoreMax, Math.max(0, this.#score + delta));
  }
}
