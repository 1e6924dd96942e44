/**
 * Limits HTTP pipelining on connections that have not authenticated. A single socket read of 64 KiB can
 * contain 2,000 requests, and Node.js would keep several MiB of objects for them until the connection has
 * closed.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { BudgetedConnection } from '../../../proto/runtime/listeners/connection-budget.ts';
import { readMethods } from './access/blocked-requests.ts';

/**
 * Maximum number of waiting pipelined requests, over all connections of a listener. Browsers and proxies do
 * not pipeline at all.
 */
export const pipelinedMax = 64;

export class PipelinedRequests {
  #count = 0;

  /**
   * Calls `handle` when it is this request's turn. If too many requests are already waiting, closes the
   * connection instead.
   */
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
    // Listen on the response too, because a request that is answered before its body has ended never emits
    // `close`.
    const end = () => {
      request.off('close', end);
      response.off('finish', end);
      this.#count -= 1;
    };
    request.once('close', end);
    response.once('finish', end);
    // A read request waits until the earlier responses are sent, so that a client that never reads keeps only
    // one response in memory. Write requests start at once, which keeps their order.
    if (readMethods.has(request.method!)) response.once('socket', () => process.nextTick(handle));
    else handle();
  }
}

/**
 * Stops Node.js from parsing further requests that it has already read from a closed connection. There is no
 * public API for that, so this function replaces the parser's internal callback. The return value 2 tells the
 * parser that no more HTTP follows.
 */
export function stopParsing(socket: Socket): void {
  const { parser } = socket as { parser?: { onIncoming: () => number } | null };
  if (parser) parser.onIncoming = () => 2;
}
