/**
 * Limits the time that a server's main thread spends on callers without credentials, on all ports together.
 *
 * The budget is a token bucket of milliseconds. Each step, such as a TLS handshake or an answer, takes its
 * time from the bucket, and waits while the bucket is empty. The port that has recently used the least time
 * goes first, and within that port the address that has used the least. A caller that authenticates gets its
 * time refunded.
 *
 * A flood keeps that bucket empty, but returning agents need hundreds of handshakes under way before the first
 * refund. So a second bucket is reserved for the handshakes of addresses that are new or mostly authenticate.
 */
import type { Duplex } from 'node:stream';
import { RecentUsage } from './recent-usage.ts';

/** An address may use the reserve while its recent usage is below this, which is about two handshakes. */
const reserveUsageMsMax = 10;
/**
 * A port with UDP queries gets this many times the time of another port. With an equal share, a flood of the
 * other ports would keep DNS below the rate at which it begins to answer from its cache.
 */
const packetWeight = 8;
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
  /** Set when the step starts. */
  bucket?: Bucket;
}

class Bucket {
  creditMs: number;
  readonly #share: number;
  readonly #sizeMs: number;
  #refilledMs = performance.now();

  constructor(share: number, sizeMs: number) {
    this.#share = share;
    this.#sizeMs = sizeMs;
    this.creditMs = sizeMs;
  }

  hasCredit(): boolean {
    const nowMs = performance.now();
    this.creditMs = Math.min(this.#sizeMs, this.creditMs + (nowMs - this.#refilledMs) * this.#share);
    this.#refilledMs = nowMs;
    return this.creditMs > 0;
  }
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
    const own = this.#byAddress.get(step.address);
    if (!own?.steps.includes(step)) return;
    own.steps.splice(own.steps.indexOf(step), 1);
    if (step.bucket !== undefined) own.taken += 1;
    if (own.steps.length === 0) this.#byAddress.delete(step.address);
    this.size -= 1;
  }

  /**
   * Chooses the oldest and the newest step of an address in turn. In a long queue, the callers of the oldest
   * steps are about to give up, so serving only those would help nobody.
   */
  next(): Step {
    const own = this.#byAddress.get(this.usage.least(this.#byAddress.keys()))!;
    return own.steps.at(own.taken % 2 === 0 ? 0 : -1)!;
  }
}

const freeTurn: Turn = { cancel() {}, refund() {} };

export class TimeBudget {
  /** While this is false, every step runs at once. */
  isEnabled = false;
  readonly #waiting = new Set<PortQueue>();
  readonly #usage = new RecentUsage<PortQueue>(1_000);
  /** Both shares together stay below the documented third, because `unmeasuredMs` is too low for some machines. */
  readonly #common = new Bucket(1 / 5, 2_000);
  readonly #reserve = new Bucket(1 / 30, 3_000);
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
    const bucket = this.#waiting.size === 0 ? this.#bucketFor(port, step) : null;
    if (bucket !== null) this.#start(port, step, bucket, performance.now());
    else if (port.add(step)) {
      this.#waiting.add(port);
      if (!this.#isScheduled) this.#schedule(0);
    } else return null;
    return {
      cancel: () => this.#remove(port, step),
      refund: () => {
        // The address gets the time back twice, so each agent behind a proxy makes room for two more.
        port.usage.add(address, -step.chargedMs);
        this.#charge(port, step, -step.chargedMs);
      },
    };
  }

  /**
   * Resolves when a request on `socket` may be answered, and charges what the caller does next.
   * Resolves with null if the socket closes first. Closes the socket if too many requests are waiting.
   */
  async admit(port: PortQueue, address: string, socket: Duplex): Promise<Turn | null> {
    if (!this.isEnabled) return freeTurn;
    return new Promise((resolve) => {
      const onClose = () => {
        turn?.cancel();
        resolve(null);
      };
      // Each pipelined request adds a listener.
      socket.setMaxListeners(0).once('close', onClose);
      const turn: Turn | null = this.run(port, address, 'request', () => {
        socket.off('close', onClose);
        // `turn` is not assigned yet if the step starts at once.
        queueMicrotask(() => resolve(turn));
      });
      if (turn === null) socket.destroy();
      if (socket.destroyed) onClose();
    });
  }

  /** Returns null if the step has to wait. */
  #bucketFor(port: PortQueue, { kind, address }: Step): Bucket | null {
    if (kind === 'handshake' && port.usage.of(address) < reserveUsageMsMax && this.#reserve.hasCredit())
      return this.#reserve;
    return this.#common.hasCredit() ? this.#common : null;
  }

  #charge(port: PortQueue, step: Step, ms: number): void {
    if (step.bucket === undefined) return;
    step.chargedMs += ms;
    step.bucket.creditMs -= ms;
    // A port must not save up refunds, or a later flood of that port would hold up the others.
    this.#usage.add(port, Math.max(-this.#usage.of(port), step.kind === 'packet' ? ms / packetWeight : ms));
    port.usage.add(step.address, ms);
  }

  #start(port: PortQueue, step: Step, bucket: Bucket, startMs: number, onMeasured?: () => void): void {
    step.bucket = bucket;
    this.#remove(port, step);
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

  #schedule(delayMs: number): void {
    this.#isScheduled = true;
    setTimeout(() => this.#startWaiting(performance.now() + turnMsMax), delayMs).unref();
  }

  #startWaiting(untilMs: number): void {
    // Choosing among thousands of addresses can take longer than the step, so it is charged too.
    const startMs = performance.now();
    const ports = new Set(this.#waiting);
    while (ports.size > 0 && startMs < untilMs) {
      const port = this.#usage.least(ports);
      const step = port.next();
      const bucket = this.#bucketFor(port, step);
      if (bucket !== null) {
        this.#start(port, step, bucket, startMs, () => this.#startWaiting(untilMs));
        return;
      }
      ports.delete(port);
    }
    if (this.#waiting.size === 0) this.#isScheduled = false;
    // Waking up costs time too, so empty buckets are looked at only every 10 ms.
    else this.#schedule(ports.size > 0 ? 0 : 10);
  }
}

/** The budget of this thread. Only a server enables it. */
export const timeBudget = new TimeBudget();
