/**
 * Pings that wait for an ack. As in memberlist, an ack is matched by its sequence number and not by its
 * sender.
 */
import type { Endpoint, Random } from '../../../proto/runtime/host.ts';

export interface AckHandler {
  /** Called when the ack arrives. It is called at most once, after the handler has been removed. */
  onAck(payload: Uint8Array | null): void;
  /** Called when a member that pinged the target on our behalf reports that it received no ack. */
  onNack?(from: Endpoint): void;
  /** Called when a rollcall agent that pinged the target on our behalf reports "connection refused". */
  onHelperRefused?(helper: string): void;
}

const seqNoMax = 0xffff_ffff;

export class AckHandlers {
  readonly #handlers = new Map<number, AckHandler>();
  readonly #handlersMax: number;
  #last = 0;

  constructor(handlersMax: number) {
    this.#handlersMax = handlersMax;
  }

  get full(): boolean {
    return this.#handlers.size >= this.#handlersMax;
  }

  /** Registers a handler, and returns the sequence number to put in the ping. */
  register(handler: AckHandler): number {
    this.#last = this.#last === seqNoMax ? 1 : this.#last + 1;
    this.#handlers.set(this.#last, handler);
    return this.#last;
  }

  /**
   * Like `register`, but with a random sequence number, so that only the receiver of the ping can answer it.
   */
  registerSecret(handler: AckHandler, random: Pick<Random, 'unit'>): number {
    let seqNo = 1 + Math.floor(random.unit() * seqNoMax);
    while (this.#handlers.has(seqNo)) seqNo = (seqNo % seqNoMax) + 1;
    this.#handlers.set(seqNo, handler);
    return seqNo;
  }

  remove(seqNo: number): void {
    this.#handlers.delete(seqNo);
  }

  /** Passes an ack to its handler. Returns false if the ack came too late or was never expected. */
  receiveAck(seqNo: number, payload: Uint8Array | null): boolean {
    const handler = this.#handlers.get(seqNo);
    this.#handlers.delete(seqNo);
    handler?.onAck(payload);
    return handler !== undefined;
  }

  receiveNack(seqNo: number, from: Endpoint): void {
    this.#handlers.get(seqNo)?.onNack?.(from);
  }

  receiveRefused(seqNo: number, helper: string): void {
    this.#handlers.get(seqNo)?.onHelperRefused?.(helper);
  }
}
