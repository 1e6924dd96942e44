/**
 * Limits pipelined requests of connections that have not authenticated. One read of 64 KiB can contain 2,000 requests, for which Node.js
 * needs several MiB until the connection has closed.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { BudgetedConnection } from '../../proto/listeners/connection-budget.ts';
import { readMethods } from './access/blocked-requests.ts';

/** For all connections of a listener. Browsers and proxies do not pipeline at all. */
export const pipelinedMax = 64;

export class PipelinedRequests {
  #count = 0;

  /** Calls `handle` when it is the turn of the request, or closes the connection. */
  add(
    request: IncomingMessage,
    response: ServerResponse,
    budgeted: BudgetedConnection,
    handle: () => void,
  ): void {
    if (this.#count >= pipelinedMax) {
      budgeted.evict(`${pipelinedMax} pipelined requests of callers that have not authenticated are waiting`);
      return;
    }
    this.#count += 1;
    // A request that is answered before its body has ended never closes.
    const end = () => {
      request.off('close', end);
      response.off('finish', end);
      this.#count -= 1;
    };
    request.once('close', end);
    response.once('finish', end);
    // A read waits for the responses before it, so that a client that takes none has only one in memory. Writes keep their order.
    if (readMethods.has(request.method!)) response.once('socket', () => process.nextTick(handle));
    else handle();
  }
}

/**
 * Keeps Node.js from parsing the rest of what it has read from a closed connection. It has no public way to do that. The result 2 tells
 * its parser that no more HTTP follows.
 */
export function stopParsing(socket: Socket): void {
  const { parser } = socket as { parser?: { onIncoming: () => number } | null };
  if (parser) parser.onIncoming = () => 2;
}
