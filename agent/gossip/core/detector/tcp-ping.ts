/**
 * A ping over TCP, for a member that has not answered over UDP. It distinguishes three cases:
 * - An ack: the member is alive, but UDP to it is blocked.
 * - Connection refused: the host is up, but the process is gone. Only an attacker who sees our packets could
 *   forge this, because the reset must quote our 32-bit sequence number.
 * - Connected, but no reply: the process is suspended or overloaded.
 */
import type { Ping } from '../../../../proto/gossip/messages.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import type { StreamRequests, StreamResult } from '../send/stream-requests.ts';

export type TcpPingResult = 'not tried' | 'timeout' | 'no reply' | 'refused' | 'unreachable' | 'answered';

export class TcpPing {
  readonly #requests: StreamRequests;
  readonly #onPortClosed: () => void;
  #result: TcpPingResult = 'not tried';
  #stopped = false;

  constructor(requests: StreamRequests, onPortClosed: () => void) {
    this.#requests = requests;
    this.#onPortClosed = onPortClosed;
  }

  get result(): TcpPingResult {
    return this.#result;
  }

  /** Sends the ping; only the first call does anything. */
  send(target: Endpoint, ping: Ping, timeoutMs: number): void {
    if (this.#result !== 'not tried') return;
    this.#result = 'timeout';
    const onConnected = () => {
      if (this.#result === 'timeout') this.#result = 'no reply';
    };
    const onDone = ({ failure, message }: StreamResult) => {
      if (this.#stopped) return;
      if (message?.type === 'ackResp' && message.seqNo === ping.seqNo) this.#result = 'answered';
      if (failure === 'unreachable') this.#result = 'unreachable';
      if (failure !== 'refused') return;
      this.#result = 'refused';
      this.#onPortClosed();
    };
    this.#requests.request(target, ping, timeoutMs, onDone, onConnected);
  }

  /** Ignores results that arrive later. */
  stop(): void {
    this.#stopped = true;
  }
}
