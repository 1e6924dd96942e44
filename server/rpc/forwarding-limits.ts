/**
 * Limits the requests that this server sends to another server for one client host. All hosts share one connection to
 * that server, so without a limit one host could use all its calls (`callsServedMax`) or streams (`streamsServedMax`).
 */
import { ExpectedError } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { ServerId } from '../../proto/raft.ts';
import { callsWaitingMax, callTimeoutMsDefault } from '../../proto/rpc/pending-calls.ts';
import type { CallMethod, Rpc } from '../../proto/rpc.ts';
import { Admission } from '../../proto/slices/admission.ts';
import { methods } from './methods/index.ts';

/** Maximum number of running calls of one host to one server, in each of the three queues of `queueOf`. */
export const forwardedCallsMax = 256;
/** Maximum number of forwarded streams of one host. Watches and subscriptions without a cursor are not forwarded. */
export const forwardedStreamsMax = 4_096;

const overload = () => new ExpectedError('BUSY', 'this host has too many requests for another server');

/** Separate queues keep the API clients of an agent from delaying its health changes, and reads from delaying writes. */
function queueOf(name: CallMethod): 'journal' | 'reads' | 'others' {
  if (name.startsWith('journal.')) return 'journal';
  const method = methods[name];
  return method.kind === 'calls' && method.idempotency === 'read' ? 'reads' : 'others';
}

export class ForwardingLimits {
  readonly #clock: Clock;
  readonly #queues = new Map<string, Admission>();
  readonly #streams = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns `rpc`, the connection to `server`, with the limits of `host`. A call beyond the limit waits, and rejects with
   * BUSY if it cannot start within its timeout. A stream beyond the limit throws BUSY.
   */
  limit(host: string, server: ServerId, rpc: Rpc): Rpc {
    return {
      call: (method, params, options) =>
        this.#call(
          `${queueOf(method)} ${server} ${host}`,
          options?.timeoutMs ?? callTimeoutMsDefault,
          (timeoutMs) =>
            rpc.call(method, params, { ...options, timeoutMs, ...(options?.relay && { relayHost: host }) }),
        ),
      stream: (method, params, options) => this.#stream(host, () => rpc.stream(method, params, options)),
      send: (method, params) => rpc.send(method, params),
    };
  }

  async #call<Answer>(
    key: string,
    timeoutMs: number,
    call: (leftMs: number) => Promise<Answer>,
  ): Promise<Answer> {
    const clock = this.#clock;
    const queue =
      this.#queues.get(key) ??
      new Admission(clock, forwardedCallsMax, callsWaitingMax, undefined, { isOrdered: true, overload });
    this.#queues.set(key, queue);
    const deadlineMs = clock.nowMs() + timeoutMs;
    try {
      return await queue.run(1, () => call(Math.max(1, Math.round(deadlineMs - clock.nowMs()))), timeoutMs);
    } finally {
      if (this.#queues.get(key)?.isIdle) this.#queues.delete(key);
    }
  }

  async *#stream<Item>(host: string, open: () => AsyncIterable<Item>): AsyncGenerator<Item, void, undefined> {
    const count = this.#streams.get(host) ?? 0;
    if (count >= forwardedStreamsMax) throw overload();
    this.#streams.set(host, count + 1);
    try {
      yield* open();
    } finally {
      const left = this.#streams.get(host)! - 1;
      if (left === 0) this.#streams.delete(host);
      else this.#streams.set(host, left);
    }
  }
}
