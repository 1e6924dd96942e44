/** One direction of a simulated connection: everything arrives once and in order. */
import type { Clock } from '../../../proto/runtime/host.ts';
import type { VirtualNetwork } from './network.ts';
import type { VirtualProcess } from './process.ts';
import type { Trace } from './trace.ts';

export interface ChannelEnvironment {
  readonly clock: Clock;
  readonly network: VirtualNetwork;
  readonly trace: Trace;
}

export interface ChannelEnd {
  readonly site: string;
  readonly process: VirtualProcess;
}

/** Interval of retransmissions while the link is cut. */
const retransmitMs = 200;
/** Maximum delay caused by packet loss. */
const delayMsMax = 5_000;

export class ReliableChannel {
  readonly #environment: ChannelEnvironment;
  readonly #from: ChannelEnd;
  readonly #to: ChannelEnd;
  readonly #waiting: (() => void)[] = [];
  #isSending = false;
  readonly #onReset: () => void;

  /** `onReset`: data arrived at the host after the receiving process had ended. */
  constructor(environment: ChannelEnvironment, from: ChannelEnd, to: ChannelEnd, onReset: () => void) {
    this.#environment = environment;
    this.#from = from;
    this.#to = to;
    this.#onReset = onReset;
  }

  /** `arrive` runs at the receiver. Data of a process that has ended is not sent. */
  push(arrive: () => void): void {
    if (this.#from.process.stopped) return;
    this.#waiting.push(arrive);
    if (this.#isSending) return;
    this.#isSending = true;
    this.#arriveIn(Math.min(delayMsMax, this.#environment.network.streamDelayMs()));
  }

  #arriveIn(delayMs: number): void {
    this.#environment.clock.after(delayMs, () => {
      const { clock, network, trace } = this.#environment;
      if (!network.reaches(this.#from.site, this.#to.site)) {
        this.#arriveIn(retransmitMs);
        return;
      }
      trace.mix(Math.round(clock.nowMs() * 1_000) | 0);
      this.#isSending = false;
      if (this.#to.process.stopped) this.#onReset();
      for (const arrive of this.#waiting.splice(0)) this.#to.process.deliver(arrive);
    });
  }
}
