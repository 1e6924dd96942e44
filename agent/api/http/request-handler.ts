/**
 * Applies the rules that all HTTP routes share: access checks, allowed methods, body limits and error
 * responses. Each route then contains only its own logic.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { countJson } from '../../../proto/encoding/count-values.ts';
import { ExpectedError, errorCodeHeader, isExpected, retryAfterMsOf } from '../../../proto/errors.ts';
import { QueryParameters } from '../../../proto/parse/query-parameters.ts';
import {
  type BudgetedConnection,
  type ConnectionBudget,
  waitForTurn,
} from '../../../proto/runtime/listeners/connection-budget.ts';
import { PortQueue, type Turn } from '../../../proto/runtime/listeners/time-budget.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { answerChallenge } from './access/agent-proof.ts';
import {
  authenticate,
  authorize,
  authorizeForAnyName,
  forClient,
  hasToken,
  isTrusted,
} from './access/authorize.ts';
import { deniedReason, readMethods } from './access/blocked-requests.ts';
import { otherSiteReason } from './access/browser-check.ts';
import { readOnlyReason } from './access/read-only.ts';
import type { ActiveRequests } from './active-requests.ts';
import { publicReportRoutes, wrongReportPathText } from './applied/cron-jobs.ts';
import {
  announcedBytes,
  bodyBytesMax,
  checkAnnouncedBytes,
  checkJsonValues,
  discardBody,
  readBody,
} from './body.ts';
import { monitorBody } from './body-timeout.ts';
import { ConnectionBurst } from './connection-burst.ts';
import { refuseForeignRequest } from './consul/foreign-data.ts';
import { openApiRoutes } from './openapi/routes.ts';
import { PipelinedRequests, stopParsing } from './pipelining.ts';
import { ApiRequest, decodePath, parseTarget, type RequestParts, type RequestTarget } from './request.ts';
import { type ApiResponse, empty, type Headers, sendResponse, text } from './response.ts';
import { type Route, type RouteContext, Router } from './route.ts';
import { allRoutes } from './routes.ts';
import { statusListenerRoutes } from './ui/status-page.ts';
import { Uploads } from './uploads.ts';

/** Restricts what a listener serves. By default it serves the whole API. */
export interface Restrictions {
  /** Serve only the web page and the data that it reads. See `read-only.ts`. */
  readonly readOnly?: boolean;
  /** Serve only the public status page and, with `status_page.cron_reports`, the URLs of cron jobs. */
  readonly statusPage?: boolean;
}

/** A request with its connection. */
interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /**
   * The connection's entry in the memory budget for unauthenticated connections. Undefined if the connection
   * has already authenticated.
   */
  readonly budgeted: BudgetedConnection | undefined;
  /** The client has sent `Expect: 100-continue`, and waits for permission to send the body. */
  readonly expectsContinue: boolean;
  /**
   * Whether the request still has to wait for the time budget. This is decided for each request, because a
   * proxy sends requests with and without a token over the same connection.
   */
  needsTurn: boolean;
}

/** Estimated memory of a waiting request, not counting its headers. */
const requestBytes = 12 * 1024;
/** Approximate number of body bytes that Node.js buffers before a handler asks for them. */
const readAheadBytes = 64 * 1024;
/**
 * Maximum size of a body that is read although the token has no write permission at all. Reading the body
 * lets the permission error name the service or node, as in Consul. With a larger body, the request is
 * refused unread.
 */
const smallBodyBytesMax = 16 * 1024;

/**
 * Maximum number of headers in a request. A request with more must be refused, because Node.js drops the
 * extra headers but still obeys a `Content-Length` among them.
 */
export const headersMax = 100;
/**
 * Maximum body size for routes that need no token. Such bodies normally count toward the memory budget for
 * unauthenticated connections, but not if an earlier request has authenticated the connection, so the limit
 * is small.
 */
const publicBodyBytesMax = 32 * 1024;
/**
 * Maximum number of JSON values in the body of a caller without credentials. A login with 64 metadata keys
 * has 135.
 */
export const publicValuesMax = 160;

/**
 * How long the agent delays a rate limit error. A client that ignores `Retry-After` then retries only four
 * times a second.
 */
const rateLimitedDelayMs = 250;

const pingRouter = new Router(publicReportRoutes);

export class RequestHandler {
  readonly burst = new ConnectionBurst();
  readonly #context: RouteContext;
  readonly #active: ActiveRequests;
  readonly #budget: ConnectionBudget;
  readonly #pipelined = new PipelinedRequests();
  readonly #queue = new PortQueue();
  readonly #router: Router;
  readonly #uploads: Uploads;
  readonly #headers: Headers;
  readonly #readOnly: boolean;
  readonly #isPublic: boolean;

  constructor(
    context: RouteContext,
    active: ActiveRequests,
    budget: ConnectionBudget,
    { readOnly = false, statusPage = false }: Restrictions,
  ) {
    this.#router = new Router(statusPage ? statusListenerRoutes() : { ...allRoutes, ...openApiRoutes });
    this.#context = context;
    this.#active = active;
    this.#budget = budget;
    this.#uploads = new Uploads(context.clock);
    this.#readOnly = readOnly;
    this.#isPublic = statusPage;
    const { acl, responseHeaders } = context.config();
    this.#headers = {
      ...(statusPage ? {} : { 'X-Consul-Default-ACL-Policy': acl?.defaultPolicy ?? 'allow' }),
      ...(readOnly ? { 'X-Rollcall-Read-Only': 'true' } : {}),
      ...responseHeaders,
    };
  }

  accept(request: IncomingMessage, response: ServerResponse, expectsContinue: boolean): void {
    const { socket } = request;
    const budgeted = this.#budget.find(socket);
    const needsTurn = this.#isPublic || this.#context.acl !== null;
    const handle = () => void this.#handle({ request, response, budgeted, expectsContinue, needsTurn });
    if (budgeted === undefined) handle();
    else {
      const headerBytes = request.rawHeaders.reduce((sum, part) => sum + part.length, request.url!.length);
      holdUntilSent(budgeted, response, requestBytes + headerBytes);
      // A response without a socket belongs to a pipelined request. It gets the socket after the earlier
      // responses have been sent.
      if (response.socket === null) this.#pipelined.add(request, response, budgeted, handle);
      else handle();
    }
    // When the memory budget evicts an HTTPS connection, it closes only the underlying TCP socket. Close the
    // TLS socket too.
    if (budgeted?.isEvicted) socket.destroy();
    if (socket.destroyed) stopParsing(socket);
  }

  async #handle(exchange: Exchange): Promise<void> {
    const { request, response, budgeted } = exchange;
    if (request.socket.destroyed) return;
    this.#active.add(response);
    if (!this.#readOnly) answerChallenge(request, response, () => this.#context.config());
    const target = parseTarget(request.url ?? '');
    try {
      let result: ApiResponse<unknown>;
      let pretty = false;
      try {
        result = await this.#run(target, exchange);
        pretty = result.json !== undefined && isPretty(target);
      } catch (error) {
        result = await this.#responseTo(error, target);
      }
      discardBody(request, response);
      if (exchange.needsTurn && !(await this.#waitForTurn(exchange))) return;
      const send = (answer: ApiResponse<unknown>) =>
        sendResponse(request, response, answer, this.#headers, pretty, this.#context.clock);
      try {
        await send(result);
      } catch (error) {
        if (!isExpected(error) || response.headersSent) throw error;
        await send(errorResponse(error));
      }
      if (budgeted !== undefined && !response.writableFinished)
        holdUntilSent(budgeted, response, response.writableLength);
    } catch (error) {
      response.destroy();
      this.#context.onBug(error, target.rawPath);
    }
  }

  /** A request waits once: before its handler runs, or else before it is refused. */
  #waitForTurn(exchange: Exchange): Promise<Turn | null> {
    exchange.needsTurn = false;
    return waitForTurn(this.#queue, exchange.request.socket);
  }

  /** Returns the response to an error that a route or an access check has thrown. */
  async #responseTo(error: unknown, { rawPath }: RequestTarget): Promise<ApiResponse> {
    if (isExpected(error, 'RATE_LIMITED')) await sleep(this.#context.clock, rateLimitedDelayMs);
    if (isExpected(error)) return errorResponse(error);
    this.#context.onBug(error, rawPath);
    return text(500, 'internal error');
  }

  /**
   * Finds the request's route, checks access, and then calls `#serve`. The body is not read until access is
   * granted.
   */
  #run(target: RequestTarget, exchange: Exchange): Promise<ApiResponse<unknown>> | ApiResponse {
    const { request, response } = exchange;
    const { rawPath, search, query } = target;
    const path = decodePath(rawPath);
    const { method = '' } = request;
    const takesReports = this.#isPublic && this.#context.config().statusPage?.takesCronReports;
    const report = takesReports ? pingRouter.find(path) : undefined;
    const { methods, param = '' } = report ?? this.#router.find(path) ?? {};
    const route = methods?.get(method);
    monitorBody(request, response, route?.streams ?? false);
    if (request.rawHeaders.length > 2 * headersMax) return text(431, `more than ${headersMax} headers`);
    // Other unknown paths get no text, as in Consul.
    const hint = methods ? null : wrongReportPathText(path, takesReports || !this.#isPublic);
    if (hint !== null) return text(404, hint);
    const denied =
      (this.#isPublic ? null : otherSiteReason(request, target, this.#context, route)) ??
      deniedReason(request, path, this.#context.config(), route?.writes) ??
      (this.#readOnly && report === undefined ? readOnlyReason(method, path, query, route) : null);
    if (denied !== null) return errorResponse(new ExpectedError('BAD_REQUEST', denied, { status: 403 }));
    const cleanPath = methods === undefined || route?.cleansPath ? cleaned(rawPath) : rawPath;
    if (cleanPath !== rawPath) return { status: 301, headers: { Location: cleanPath + search } };
    if (methods === undefined) return { status: 404, headers: {} };
    if (route === undefined) {
      const allow = { Allow: ['OPTIONS', ...methods.keys()].join(',') };
      return method === 'OPTIONS' ? empty(allow) : text(405, `method ${method} not allowed`, allow);
    }
    refuseForeignRequest(path, query, request.headers, this.#context.facts.datacenter);
    // Refuse an unclear value before the handler changes anything.
    isPretty(target);
    const makeSignal = () => this.#active.signalOf(response);
    const stream = route.streams ? request : null;
    const address = request.socket.remoteAddress;
    const parts = {
      path,
      param,
      address,
      query,
      headers: request.headers,
      stream,
      makeSignal,
      isReadOnly: this.#readOnly,
    };
    if (this.#context.acl === null || route.access === 'anyone')
      return this.#serve(route, new ApiRequest(parts), this.#context, exchange);
    return this.#serveWithToken(route, parts, exchange);
  }

  /** Checks the rights of the request's ACL token, and then calls `#serve`. */
  async #serveWithToken(
    route: Route,
    parts: RequestParts,
    exchange: Exchange,
  ): Promise<ApiResponse<unknown>> {
    const { request, budgeted } = exchange;
    const context = this.#context;
    const unreadBytes = Math.min(announcedBytes(request), readAheadBytes);
    budgeted?.hold(unreadBytes);
    const apiRequest = await authenticate(context, parts).finally(() => budgeted?.hold(-unreadBytes));
    if (hasToken(apiRequest)) budgeted?.release();
    if (isTrusted(route.access, apiRequest)) exchange.needsTurn = false;
    authorize(route.access, apiRequest, context);
    if (announcedBytes(request) > smallBodyBytesMax || exchange.expectsContinue)
      authorizeForAnyName(route.access, apiRequest);
    return this.#serve(route, apiRequest, forClient(context, apiRequest), exchange);
  }

  /** Reads the body of a request that is allowed, and runs its handler. */
  #serve(
    route: Route,
    apiRequest: ApiRequest,
    context: RouteContext,
    exchange: Exchange,
  ): Promise<ApiResponse<unknown>> {
    const { request, response, budgeted, expectsContinue } = exchange;
    const isPublic = route.access === 'anyone' || route.signed || !apiRequest.access.hasCredentials;
    const bytesMax = isPublic ? publicBodyBytesMax : (route.bodyBytesMax ?? bodyBytesMax);
    const readsBody = !route.streams && !readMethods.has(request.method!);
    if (readsBody) checkAnnouncedBytes(request, bytesMax);
    const run = async () => {
      if (expectsContinue && (readsBody || route.streams)) response.writeContinue();
      if (readsBody) apiRequest.body = await readBody(request, bytesMax, budgeted);
      else if (!route.streams) discardBody(request, response);
      if (isPublic) checkPublicBody(route, apiRequest);
      if (budgeted !== undefined && isTrusted(route.access, apiRequest)) budgeted.release();
      // While many clients connect at once, handlers wait so that Node.js can accept the connections first.
      // Handlers that stream the body do not wait, because their unread bytes would use memory that no budget
      // counts.
      if (this.burst.ended !== null && !route.streams) await this.burst.ended;
      const handle = () => route.handler(apiRequest, context);
      const repeats = isPublic ? context.repeats.ofSigned : context.repeats.ofClients;
      // A route for anyone, such as the bootstrap of access control, answers with a new secret. Nobody must get
      // that secret by guessing the key.
      const answer =
        readsBody && !route.handlesRepeats && route.access !== 'anyone'
          ? () => repeats.answer(request.method!, apiRequest, apiRequest.body, handle)
          : handle;
      if (!exchange.needsTurn) return await answer();
      budgeted?.hold(apiRequest.body.length);
      const turn = await this.#waitForTurn(exchange);
      if (turn === null) throw new ExpectedError('CONNECTION_LOST');
      budgeted?.hold(-apiRequest.body.length);
      const result = await answer();
      // These routes take the reports of cron jobs. Status 200 means that the leader has accepted the secret.
      if (route.access === 'anyone' && route.streams && result.status === 200) {
        turn.refund();
        budgeted?.refund();
      }
      return result;
    };
    return route.queuesUploads ? this.#uploads.run(request, bytesMax, run) : run();
  }
}

/**
 * Throws if the body has too many values for a caller without credentials. A missing right is the more useful
 * error.
 */
function checkPublicBody({ access }: Route, request: ApiRequest): void {
  if (countJson(request.body, publicValuesMax) <= publicValuesMax) return;
  authorizeForAnyName(access, request);
  checkJsonValues(request.body, publicValuesMax);
}

/** Whether the client asks for indented JSON. Throws BAD_REQUEST for an unclear value. */
function isPretty({ query, rawPath }: RequestTarget): boolean {
  return new QueryParameters(query, rawPath).sharedFlag('pretty');
}

function holdUntilSent(budgeted: BudgetedConnection, response: ServerResponse, bytes: number): void {
  budgeted.hold(bytes);
  response.once('finish', () => budgeted.hold(-bytes));
}

/**
 * Normalizes a path as Consul's router does: repeated slashes, including percent-encoded ones, become one
 * slash.
 */
function cleaned(rawPath: string): string {
  return rawPath === '/v1/kv' ? '/v1/kv/' : rawPath.replace(/(?:\/|%2F){2,}/gi, '/');
}

function errorResponse(error: ExpectedError): ApiResponse {
  const { code, status, message, data } = error;
  // A form shows each of these mistakes at its field.
  if (code === 'BAD_REQUEST' && 'Errors' in Object(data))
    return text(status, JSON.stringify(data), {
      'Content-Type': 'application/json',
      [errorCodeHeader]: code,
    });
  const seconds = Math.ceil((retryAfterMsOf(error) ?? 1_000) / 1_000);
  return text(status, message, {
    [errorCodeHeader]: code,
    ...(status === 429 && { 'Retry-After': String(seconds) }),
  });
}
