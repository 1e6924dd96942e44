/** Opens the port of the HTTP API, sets its limits, and passes requests to the routes. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Endpoint } from '../../proto/host.ts';
import { ConnectionBudget, type OnRefused, reportTo } from '../../proto/listeners/connection-budget.ts';
import { openFilesMax } from '../../proto/open-files.ts';
import { KeyWrites } from '../../proto/slices/key-writes.ts';
import { TableReader } from '../reads/table-reader.ts';
import { limitConnections } from './access/blocked-requests.ts';
import { ActiveRequests } from './active-requests.ts';
import { CatalogReader } from './consul/blocking-query.ts';
import type { HttpContext } from './context.ts';
import { fanOutsByToken } from './events/event-fan-out.ts';
import { acceptWebSockets } from './events/event-websocket.ts';
import type { HttpsOptions } from './https.ts';
import { headersMax, RequestHandler, type Restrictions } from './request-handler.ts';
import { rejectRequest } from './response.ts';

const headerBytesMax = 16 * 1024;
/** File descriptors that remain for checks and files when the HTTP API and server RPC, which may take 40 %, are both at their limits. */
const reservedFiles = Math.min(1_024, openFilesMax() * 0.2);
const connectionsMax = Math.min(32_768, Math.floor(openFilesMax() * 0.6 - reservedFiles));
/** For the connections of one listener that have not authenticated. 1,152 of them may come from one address, such as a reverse proxy. */
const unauthenticatedMax = Math.min(1_536, connectionsMax / 2);
const unauthenticatedBytesMax = 16 * 1024 * 1024;
/** For the headers of a request; `body-timeout.ts` limits the time for its body. */
const headersTimeoutMs = 15_000;
const keepAliveTimeoutMs = 120_000;
/** When the agent stops, responses that are not complete after this time are cut off. */
const drainMs = 1_000;

export interface RunningHttp {
  /** With the real port if port 0 was requested. */
  readonly address: Endpoint;
  /** Ends streams and blocking queries, waits for short requests, and closes the port. */
  stop(): Promise<void>;
}

export interface ListenerOptions extends Restrictions {
  /** Default: HTTP without TLS. */
  readonly https?: HttpsOptions;
  /** Gets the connections that were closed because of a limit. */
  readonly onRefused?: OnRefused;
}

/** Rejects with the error of Node.js (`EADDRINUSE`, `EADDRNOTAVAIL` …) when it cannot listen on the address. */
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
    fanOutOf: fanOutsByToken(rpc, clock),
    agentRpc: rpc,
  };
  const options = {
    maxHeaderSize: headerBytesMax,
    headersTimeout: headersTimeoutMs,
    keepAliveTimeout: keepAliveTimeoutMs,
    // Off: it would cut off the upload of a large snapshot.
    requestTimeout: 0,
  };
  const report = reportTo(onRefused, `the HTTP port ${port}`);
  const budget = new ConnectionBudget(() => {
    // An operator who allows more connections from one address also gets room for them to arrive at once.
    const configured = Math.ceil(context.config().httpConnectionsPerClientMax / 0.75);
    return { connectionsMax: Math.max(unauthenticatedMax, configured), bytesMax: unauthenticatedBytesMax };
  }, report);
  // Most agents have no HTTPS, and need no memory for it.
  const server =
    https === undefined
      ? createServer(options)
      : (await import('./https.ts')).createHttpsServer(options, https, budget);
  server.maxConnections = connectionsMax;
  // Each header takes more memory than its bytes. One more than the limit shows that a request has too many.
  server.maxHeadersCount = headersMax + 1;
  limitConnections(server, () => context.config(), report);
  server.prependListener('connection', (socket: Socket) => budget.add(socket));
  const active = new ActiveRequests();
  const handler = new RequestHandler(context, active, budget, restrictions);
  server.on('connection', () => handler.burst.accepted());
  server.on('request', (request, response) => handler.accept(request, response, false));
  // Without this listener, Node.js would invite the body of every request.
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
