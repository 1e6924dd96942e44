/**
 * Limits the time that a server's main thread spends on callers without credentials, on all ports together.
 *
 * The budget is a token bucket of milliseconds. Each step, such as a TLS handshake or an answer, takes its
 * time from the bucket, and waits while the bucket is empty. The port that has recently used the least time
 * goes first, and within that port the address that has used the least. A caller that authenticates gets its
 * time refunded, so enrolled agents use up nothing, and stay ahead of a flood.
 */
import type { Duplex } from 'node:stream';
import { RecentUsage } from './recent-usage.ts';

/** The documented limit is a third. The difference allows for machines on which `unmeasuredMs` is too low. */
const share = 1 / 5;
/** Size of the bucket. It covers the several hundred handshakes that are under way after a restart. */
const creditMsMax = 2_000;
/**
 * What each kind of step costs in addition to its measured time. Node.js accepts, reads and closes a
 * connection, and continues a TLS handshake, where no JavaScript can measure that.
 */
const unmeasuredMs = { handshake: 4, request: 0.5, packet: 0.04 } as const;
/** A longer measurement is more likely a pause of the whole process, for which callers should not wait. */
const measuredMsMax = 200;
/** Time for waiting steps in one turn of the event loop. */
const turnMsMax = 20;
/** Maximum number of waiting steps of a port. The second half is kept for addresses with few of them. */
const waitingMax = 4_096;
const fewWaiting = 16;

export type StepKind = keyof typeof unmeasuredMs;

export interface Turn {
  /** Drops the step if it is still waiting. */
  cancel(): void;
  /** Returns the step's time to the budget, because the caller has authenticated. */
  refund(): void;
}

interface Step {
  readonly address: string;
  readonly kind: StepKind;
  readonly work: () => void;
  chargedMs: number;
}

/** The waiting steps of one port. Each listener creates one, and passes it to `TimeBudget`. */
export class PortQueue {
  readonly usage = new RecentUsage<string>(60_000);
  readonly #byAddress = new Map<string, { readonly steps: Step[]; taken: number }>();
  size = 0;

  /** Returns false if the queue is full. */
  add(step: Step): boolean {
    const own = this.#byAddress.get(step.address) ?? { steps: [], taken: 0 };
    if (this.size >= (own.steps.length < fewWaiting ? waitingMax : waitingMax / 2)) return false;
    own.steps.push(step);
    this.#byAddress.set(step.address, own);
    this.size += 1;
    return true;
  }

  remove(step: Step): void {
    const steps = this.#byAddress.get(step.address)?.steps ?? [];
    const index = steps.indexOf(step);
    if (index === -1) return;
    steps.splice(index, 1);
    if (steps.length === 0) this.#byAddress.delete(step.address);
    this.size -= 1;
  }

  /**
   * Chooses the oldest and the newest step of an address in turn. In a long queue, the callers of the oldest
   * steps are about to give up, so serving only those would help nobody.
   */
  next(): Step {
    const own = this.#byAddress.get(this.usage.least(this.#byAddress.keys()))!;
    return own.steps.at(own.taken++ % 2 === 0 ? 0 : -1)!;
  }
}

const freeTurn: Turn = { cancel() {}, refund() {} };

export class TimeBudget {
  /** While this is false, every step runs at once. */
  isEnabled = false;
  readonly #waiting = new Set<PortQueue>();
  readonly #usage = new RecentUsage<PortQueue>(1_000);
  #creditMs = creditMsMax;
  #refilledMs = performance.now();
  #measuredUntilMs = 0;
  #isScheduled = false;

  /**
   * Calls `work` now if the budget has time left, and otherwise when it is the caller's turn. Returns null,
   * and never calls `work`, if too many steps of the port are waiting.
   */
  run(port: PortQueue, address: string, kind: StepKind, work: () => void): Turn | null {
    if (!this.isEnabled) {
      work();
      return freeTurn;
    }
    const step = { address, kind, work, chargedMs: 0 };
    if (this.#waiting.size === 0 && this.#hasCredit()) this.#start(port, step);
    else if (port.add(step)) {
      this.#waiting.add(port);
      if (!this.#isScheduled) this.#schedule();
    } else return null;
    return {
      cancel: () => this.#remove(port, step),
      refund: () => this.#charge(port, step, -step.chargedMs),
    };
  }

  /**
   * Resolves with true when a request on `socket` may be answered, and charges what the caller does next.
   * Resolves with false if the socket closes first. Closes the socket if too many requests are waiting.
   */
  async admit(port: PortQueue, address: string, socket: Duplex): Promise<boolean> {
    if (!this.isEnabled) return true;
    return new Promise((resolve) => {
      const onClose = () => {
        turn?.cancel();
        resolve(false);
      };
      // Each pipelined request adds a listener.
      socket.setMaxListeners(0).once('close', onClose);
      const turn = this.run(port, address, 'request', () => {
        socket.off('close', onClose);
        resolve(true);
      });
      if (turn === null) socket.destroy();
      if (socket.destroyed) onClose();
    });
  }

  #hasCredit(): boolean {
    const nowMs = performance.now();
    this.#creditMs = Math.min(creditMsMax, this.#creditMs + (nowMs - this.#refilledMs) * share);
    this.#refilledMs = nowMs;
    return this.#creditMs > 0;
  }

  #charge(port: PortQueue, step: Step, ms: number): void {
    step.chargedMs += ms;
    this.#creditMs -= ms;
    this.#usage.add(port, ms);
    port.usage.add(step.address, ms);
  }

  #start(port: PortQueue, step: Step, onMeasured?: () => void): void {
    const startMs = performance.now();
    this.#charge(port, step, unmeasuredMs[step.kind]);
    const measure = () => {
      // Steps that start together must not be charged for the same time.
      const fromMs = Math.max(startMs, this.#measuredUntilMs);
      this.#measuredUntilMs = performance.now();
      this.#charge(port, step, Math.min(measuredMsMax, this.#measuredUntilMs - fromMs));
      onMeasured?.();
    };
    // A tick that is queued by a microtask runs after all promise callbacks that the step sets off.
    queueMicrotask(() => process.nextTick(measure));
    step.work();
  }

  #remove(port: PortQueue, step: Step): void {
    port.remove(step);
    if (port.size === 0) this.#waiting.delete(port);
  }

  /** Waking up costs time too, so an empty bucket is looked at only every 10 ms. */
  #schedule(): void {
    this.#isScheduled = true;
    setTimeout(() => this.#startWaiting(performance.now() + turnMsMax), this.#hasCredit() ? 0 : 10).unref();
  }

  #startWaiting(untilMs: number): void {
    if (this.#waiting.size === 0) this.#isScheduled = false;
    else if (!this.#hasCredit() || performance.now() >= untilMs) this.#schedule();
    else {
      const port = this.#usage.least(this.#waiting);
      const step = port.next();
      this.#remove(port, step);
      this.#start(port, step, () => this.#startWaiting(untilMs));
    }
  }
}

/** The budget of this thread. Only a server enables it. */
export const timeBudget = new TimeBudget();
