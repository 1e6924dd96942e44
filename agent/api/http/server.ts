/** Opens the port of the HTTP API, sets its limits, and passes requests to the routes. */

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import {
  ConnectionBudget,
  type OnRefused,
  reportTo,
} from '../../../proto/runtime/listeners/connection-budget.ts';
import { connectionLimit } from '../../../proto/runtime/listeners/connection-limit.ts';
import { asksForWebSocket, nodeHttp } from '../../../proto/runtime/network/node-http.ts';
import { KeyWrites } from '../../../proto/runtime/slices/key-writes.ts';
import { TableReader } from '../../link/reads/table-reader.ts';
import { limitConnections } from './access/blocked-requests.ts';
import { ActiveRequests } from './active-requests.ts';
import { CatalogReader } from './consul/blocking-query.ts';
import type { HttpContext } from './context.ts';
import { fanOutsByToken } from './events/event-fan-out.ts';
import { acceptWebSockets } from './events/event-websocket.ts';
import type { HttpsOptions } from './https.ts';
import { repeatsOf } from './repeated-requests.ts';
import { headersMax, RequestHandler, type Restrictions } from './request-handler.ts';
import { rejectRequest } from './response.ts';

const headerBytesMax = 16 * 1024;
/**
 * Maximum number of unauthenticated connections per listener. Up to three quarters of them (1,152) may come
 * from one address, such as a reverse proxy.
 */
const unauthenticatedMax = Math.min(1_536, connectionLimit.max('http') / 2);
const unauthenticatedBytesMax = 16 * 1024 * 1024;
/**
 * Time in which a client must send the headers of a request. `body-timeout.ts` limits the time for the body.
 */
const headersTimeoutMs = 15_000;
const keepAliveTimeoutMs = 120_000;
/** How long a stopping agent waits for unfinished responses before it closes their connections. */
const drainMs = 1_000;

export interface RunningHttp {
  /**
   * The address that the listener is bound to. If port 0 was requested, it has the port that the system
   * chose.
   */
  readonly address: Endpoint;
  /** Ends streams and blocking queries, waits for short requests, and closes the port. */
  stop(): Promise<void>;
}

export interface ListenerOptions extends Restrictions {
  /** Serve HTTPS with these options. The default is plain HTTP. */
  readonly https?: HttpsOptions;
  /** Called for each connection that is closed because of a limit. */
  readonly onRefused?: OnRefused;
}

/**
 * Starts an HTTP listener. Rejects with the error of Node.js (`EADDRINUSE`, `EADDRNOTAVAIL` …) if it cannot
 * listen on the address.
 */
export async function startHttp(
  httpContext: HttpContext,
  { host, port }: Endpoint,
  { https, onRefused = () => {}, ...restrictions }: ListenerOptions = {},
): Promise<RunningHttp> {
  const { rpc, clock } = httpContext;
  const context = {
    ...httpContext,
    catalog: new CatalogReader(httpContext),
    readers: { kv: new TableReader('kv', httpContext), session: new TableReader('session', httpContext) },
    keyWrites: new KeyWrites(clock),
    repeats: repeatsOf(httpContext),
    fanOutOf: fanOutsByToken(rpc, clock),
    agentRpc: rpc,
  };
  const options = {
    maxHeaderSize: headerBytesMax,
    headersTimeout: headersTimeoutMs,
    keepAliveTimeout: keepAliveTimeoutMs,
    // Turn off the request timeout of Node.js, which would cut off the upload of a large snapshot.
    requestTimeout: 0,
    shouldUpgradeCallback: (request: IncomingMessage) =>
      !restrictions.statusPage && asksForWebSocket(request),
  };
  const report = reportTo(onRefused, `the HTTP port ${port}`);
  const budget = new ConnectionBudget(() => {
    // One IP address may use only 75% of the budget for unauthenticated connections. Enlarge the budget if
    // needed, so that one client can still open as many connections at once as
    // `limits.http_max_conns_per_client` allows.
    const configured = Math.ceil(context.config().httpConnectionsPerClientMax / 0.75);
    return { connectionsMax: Math.max(unauthenticatedMax, configured), bytesMax: unauthenticatedBytesMax };
  }, report);
  // Import the HTTPS code on demand, which saves memory on the many agents that do not use it.
  const server =
    https === undefined
      ? nodeHttp.createServer(options)
      : (await import('./https.ts')).createHttpsServer(options, https, budget);
  // Limit the number of headers, because each needs more memory than its bytes. Keeping one extra header lets
  // the handler see that a request has too many.
  server.maxHeadersCount = headersMax + 1;
  limitConnections(server, () => context.config(), report);
  server.prependListener('connection', (socket: Socket) => {
    const budgeted = budget.add(socket);
    if (!connectionLimit.admit('http', socket))
      budgeted.evict(`the HTTP ports have reached their limit of ${connectionLimit.max('http')} connections`);
  });
  const active = new ActiveRequests();
  const handler = new RequestHandler(context, active, budget, restrictions);
  server.on('connection', () => handler.burst.accepted());
  server.on('request', (request, response) => handler.accept(request, response, false));
  // Without this listener, Node.js would answer every `Expect: 100-continue` itself, before access is
  // checked.
  server.on('checkContinue', (request, response) => handler.accept(request, response, true));
  server.on('clientError', (error: NodeJS.ErrnoException, socket) => rejectRequest(error, socket as Socket));
  const endWebSockets = restrictions.statusPage
    ? () => {}
    : acceptWebSockets(server, context, budget, restrictions.readOnly);
  server.listen({ host, port });
  await once(server, 'listening');
  return {
    address: { host, port: (server.address() as AddressInfo).port },
    stop: async () => {
      const closed = once(server, 'close');
      server.close();
      endWebSockets();
      await Promise.race([active.stop(), pause(drainMs, undefined, { ref: false })]);
      server.closeAllConnections();
      budget.closeAll();
      await closed;
    },
  };
}
