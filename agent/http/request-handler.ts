/** The rules for every path of the API: access, methods, bodies and errors. Routes contain only what is special about them. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { ExpectedError, isExpected, retryAfterMsOf } from '../../proto/errors.ts';
import { authenticate, authorize, forClient } from './access/authorize.ts';
import { deniedReason } from './access/blocked-requests.ts';
import { otherSiteReason } from './access/browser-check.ts';
import { readOnlyReason } from './access/read-only.ts';
import type { ActiveRequests } from './active-requests.ts';
import { bodyBytesMax, readBody } from './body.ts';
import { watchBody } from './body-timeout.ts';
import { ConnectionBurst } from './connection-burst.ts';
import { openApiRoutes } from './openapi/routes.ts';
import {
  ApiRequest,
  decodePath,
  noBody,
  parseTarget,
  type RequestParts,
  type RequestTarget,
} from './request.ts';
import { type ApiResponse, empty, type Headers, sendResponse, text } from './response.ts';
import { type Route, type RouteContext, Router } from './route.ts';
import { allRoutes } from './routes.ts';
import { statusListenerRoutes } from './ui/status-page.ts';
import { Uploads } from './uploads.ts';

/** What a listener serves. Default: everything. */
export interface Restrictions {
  /** For visitors of the web page: see `read-only.ts`. */
  readonly readOnly?: boolean;
  /** Only the public status page. */
  readonly statusPage?: boolean;
}

/** What the router has found for the decoded path of a request. */
interface Match {
  readonly path: string;
  readonly param: string;
  readonly methods: ReadonlyMap<string, Route> | undefined;
  readonly route: Route | undefined;
}

export class RequestHandler {
  readonly burst = new ConnectionBurst();
  readonly #context: RouteContext;
  readonly #active: ActiveRequests;
  readonly #router: Router;
  readonly #uploads: Uploads;
  readonly #headers: Headers;
  readonly #readOnly: boolean;
  readonly #isPublic: boolean;

  constructor(
    context: RouteContext,
    active: ActiveRequests,
    { readOnly = false, statusPage = false }: Restrictions,
  ) {
    this.#router = new Router(statusPage ? statusListenerRoutes : { ...allRoutes, ...openApiRoutes });
    this.#context = context;
    this.#active = active;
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

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.#active.add(response);
    const target = parseTarget(request.url ?? '');
    const send = (result: ApiResponse<unknown>) =>
      sendResponse(request, response, result, this.#headers, target.query.has('pretty'), this.#context.clock);
    try {
      const result = await this.#run(target, request, response).catch((error: unknown) => {
        if (isExpected(error)) return errorResponse(error);
        this.#context.onBug(error, target.rawPath);
        return text(500, 'internal error');
      });
      await send(result).catch((error: unknown) => {
        if (!isExpected(error) || response.headersSent) throw error;
        return send(errorResponse(error));
      });
    } catch (error) {
      response.destroy();
      this.#context.onBug(error, target.rawPath);
    }
  }

  async #run(
    target: RequestTarget,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<ApiResponse<unknown>> {
    const { rawPath, query } = target;
    const path = decodePath(rawPath);
    const { method = '' } = request;
    const { methods, param = '' } = this.#router.find(path) ?? {};
    const route = methods?.get(method);
    const denied =
      (this.#isPublic ? null : otherSiteReason(request, target, this.#context, route)) ??
      deniedReason(request, path, this.#context.config(), route?.writes) ??
      (this.#readOnly ? readOnlyReason(method, path, query, route) : null);
    if (denied !== null) return text(403, denied);
    watchBody(request, route?.streams ?? false);
    const handle = () => this.#readAndServe(target, { path, param, methods, route }, request, response);
    return route?.queuesUploads
      ? this.#uploads.run(request, route.bodyBytesMax ?? bodyBytesMax, handle)
      : handle();
  }

  async #readAndServe(
    { rawPath, search, query }: RequestTarget,
    { path, param, methods, route }: Match,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<ApiResponse<unknown>> {
    const { method } = request;
    const streams = route?.streams ?? false;
    const body = streams ? noBody : await readBody(request, route?.bodyBytesMax, !response.shouldKeepAlive);
    if (this.burst.ended !== null) await this.burst.ended;
    const cleanPath = methods === undefined || route?.cleansPath ? cleaned(rawPath) : rawPath;
    if (cleanPath !== rawPath) return { status: 301, headers: { Location: cleanPath + search } };
    if (methods === undefined) return { status: 404, headers: {} };
    if (route === undefined) {
      const allow = { Allow: ['OPTIONS', ...methods.keys()].join(',') };
      return method === 'OPTIONS' ? empty(allow) : text(405, `method ${method} not allowed`, allow);
    }
    if (query.has('ns')) {
      const reason = '"ns" - Namespaces are a Consul Enterprise feature';
      throw new ExpectedError('BAD_REQUEST', `Bad request: Invalid query parameter: ${reason}`);
    }
    const makeSignal = () => this.#active.signalOf(response);
    const stream = streams ? request : null;
    const parts = { path, param, query, headers: request.headers, body, stream, makeSignal };
    try {
      return await this.#serve(route, parts);
    } finally {
      // A client that is still uploading reads the response only after it has sent everything.
      request.resume();
    }
  }

  async #serve({ access: needed, handler }: Route, parts: RequestParts): Promise<ApiResponse<unknown>> {
    const context = this.#context;
    if (context.acl === null || needed === 'anyone') return handler(new ApiRequest(parts), context);
    const request = await authenticate(context, parts);
    authorize(needed, request, context);
    return handler(request, forClient(context, request));
  }
}

/** As Consul's router: without repeated slashes, also encoded ones. */
function cleaned(rawPath: string): string {
  return rawPath === '/v1/kv' ? '/v1/kv/' : rawPath.replace(/(?:\/|%2F){2,}/gi, '/');
}

function errorResponse(error: ExpectedError): ApiResponse {
  const { status, message } = error;
  const seconds = Math.ceil((retryAfterMsOf(error) ?? 1_000) / 1_000);
  return text(status, message, status === 429 ? { 'Retry-After': String(seconds) } : {});
}
