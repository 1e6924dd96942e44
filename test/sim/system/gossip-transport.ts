/** The simulated UDP and TCP sockets of gossip. */
import { type StreamReader, type Streams, streamMore } from '../../../agent/gossip/core/stream-transport.ts';
import type { TransportOptions } from '../../../agent/gossip/runtime/transport.ts';
import type { Endpoint, Send } from '../../../proto/runtime/host.ts';
import type { VirtualNetwork } from '../machine/network.ts';
import type { VirtualProcess } from '../machine/process.ts';

export class VirtualTransport implements Streams {
  readonly local: Endpoint;
  readonly counters = {
    packets_unsendable: 0,
    streams_served: 0,
    streams_too_many: 0,
    streams_timed_out: 0,
  };
  readonly #network: VirtualNetwork;
  readonly #process: VirtualProcess;
  readonly #close: () => void;

  constructor(
    network: VirtualNetwork,
    process: VirtualProcess,
    { bind, onPacket, onStream }: Pick<TransportOptions, 'bind' | 'onPacket' | 'onStream'>,
  ) {
    this.local = bind;
    this.#network = network;
    this.#process = process;
    this.#close = network.listen(bind, {
      receivePacket: (from, packet) => process.deliver(() => onPacket(from, packet)),
      // The kernel accepts connections for a paused process, which then does not read from them.
      acceptStream: (from) => (process.receivesMessages ? onStream(from) : neverReads),
    });
  }

  readonly send: Send = (to, packet) => {
    this.#process.emit(() => this.#network.send(this.local, to, packet));
  };

  exchange(to: Endpoint, request: Uint8Array, timeoutMs: number, reader: StreamReader | null): void {
    const whole = reader === null ? null : inProcess(this.#process, reader);
    this.#process.emit(() => this.#network.exchange(this.local, to, request, timeoutMs, whole));
  }

  async close(): Promise<void> {
    this.#close();
  }
}

const neverReads: StreamReader = { receive: () => streamMore, fail: () => {} };

/** Data for a paused process waits, as in the socket buffers of its host. */
function inProcess(process: VirtualProcess, reader: StreamReader): StreamReader {
  let done = false;
  return {
    ...(reader.open && { open: () => process.deliver(() => reader.open?.()) }),
    receive(bytes) {
      if (process.receivesMessages) {
        const step = reader.receive(bytes);
        done = step.done;
        return step;
      }
      process.deliver(() => {
        if (!done) done = reader.receive(bytes).done;
      });
      return streamMore;
    },
    fail(reason) {
      process.deliver(() => {
        if (!done) reader.fail(reason);
        done = true;
      });
    },
  };
}
