/**
 * `/v1/session/…`: creates, renews, destroys and lists sessions. The rules for when a session ends are in
 * `server/state/fsm/kv/sessions.ts`.
 */

import { ExpectedError } from '../../../../proto/errors.ts';
import { isUuid } from '../../../../proto/parse/uuid.ts';
import type { SessionQuery, SessionRow } from '../../../../proto/rpc/rpc.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import { error500, rethrowAs500 } from '../consul-errors.ts';
import { blocking } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { readTable } from './blocking-query.ts';
import type { SessionJson } from './session-schemas.ts';

/**
 * The request schemas. They are imported only when the first session is created, so that the agent does not
 * load zod earlier than needed.
 */
const schemas = lazyImport(() => import('./session-schemas.ts'));

const writes = { inHandler: ['session:write'] } as const;
const reads = { filtered: ['session:read'] } as const;

export const sessionRoutes = defineRoutes(schemas, {
  'PUT /v1/session/create': {
    summary: 'Creates a session, which can hold locks.',
    access: writes,
    body: 'sessionInput',
    answer: 'createdSession',
    async handler(request, context) {
      const draft = (await schemas()).parseSession(request, context.facts.node);
      const { id } = await context.rpc.call('session.create', draft).catch(rethrowAs500);
      return json({ ID: id });
    },
  },
  'PUT /v1/session/renew/{id}': {
    summary:
      'Renews a session, so that its TTL starts again. The status is 404 if the session has already ended.',
    access: writes,
    answer: 'session[]',
    async handler(request, context) {
      const { session } = await context.rpc.call('session.renew', { id: idOf(request) });
      if (session === null) throw new ExpectedError('NOT_FOUND', `Session id '${request.param}' not found`);
      return json([sessionJson(session)]);
    },
  },
  'PUT /v1/session/destroy/{id}': {
    summary: 'Ends a session and frees its locks.',
    access: writes,
    answer: 'boolean',
    async handler(request, context) {
      await context.rpc.call('session.destroy', { id: idOf(request) });
      return json(true);
    },
  },
  'GET /v1/session/info/{id}': {
    summary: 'Returns a list that contains this session. The list is empty if there is no such session.',
    access: reads,
    query: blocking,
    answer: 'session[]',
    handler: (request, context) => list(request, context, { of: 'id', name: idOf(request) }),
  },
  'GET /v1/session/node/{node}': {
    summary: 'Lists the sessions of a node.',
    access: reads,
    query: blocking,
    answer: 'session[]',
    handler: (request, context) =>
      list(request, context, { of: 'node', name: request.required('Missing node name') }),
  },
  'GET /v1/session/list': {
    summary: 'Lists all sessions.',
    access: reads,
    query: blocking,
    answer: 'session[]',
    handler: (request, context) => list(request, context, { of: 'all', name: '' }),
  },
});

async function list(request: ApiRequest, context: RouteContext, query: SessionQuery) {
  // All session lists share one index, so a digest decides whether this list has changed. A new session
  // raises the highest `createIndex`, and an ended session lowers the count.
  const { rows, headers } = await readTable(
    context.readers.session,
    request,
    context,
    query,
    ({ rows }) =>
      `${rows.length} ${rows.reduce((newest, { createIndex }) => Math.max(newest, createIndex), 0)}`,
  );
  return json(await runSliced(context.clock, mapSliced(rows, sessionJson)), headers);
}

function idOf(request: ApiRequest): string {
  const id: string = request.required('Missing session');
  if (isUuid(id)) return id.toLowerCase();
  throw error500('failed session lookup: index error: UUID must be 36 characters');
}

function sessionJson(row: SessionRow): SessionJson {
  return {
    ID: row.id,
    Name: row.name,
    Node: row.node,
    LockDelay: row.lockDelayNs,
    Behavior: row.behavior,
    TTL: row.ttl,
    NodeChecks: row.nodeChecks,
    ServiceChecks:
      row.serviceChecks.length === 0 ? null : row.serviceChecks.map((ID) => ({ ID, Namespace: '' })),
    CreateIndex: row.createIndex,
    ModifyIndex: row.createIndex,
  };
}
