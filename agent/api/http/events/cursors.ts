/**
 * `/v1/events/cursors`: a cursor is a named position in the event log. The servers store it, so that a
 * subscriber can continue after the last event that it has acknowledged.
 */

import { ExpectedError } from '../../../../proto/errors.ts';
import type { CursorStatus } from '../../../../proto/rpc/rpc.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { parseWarnAfter } from '../../../../proto/schema/warn-after.ts';
import { formatDuration } from '../../../../proto/time/duration.ts';
import { parseBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { Cursor, CursorOffset } from './cursors-schemas.ts';
import { parseCursorName } from './event-request.ts';

const schemas = lazyImport(() => import('./cursors-schemas.ts'));

export const cursorRoutes = defineRoutes(schemas, {
  'GET /v1/events/cursors': {
    summary: 'Lists all cursors. A cursor stores how far a program has read the event log.',
    access: { filtered: ['cursor:read'] },
    answer: 'cursor[]',
    handler: async (_request, context) =>
      json((await context.rpc.call('cursor.list', {})).cursors.map(cursorJson)),
  },
  'GET /v1/events/cursors/{cursor}': {
    summary: 'Returns one cursor, which stores how far a program has read the event log.',
    access: 'cursor:read',
    answer: 'cursor',
    handler: show,
  },
  'PUT /v1/events/cursors/{cursor}': {
    summary:
      'Saves how far your program has read the event log: the servers store the offset of the last handled event under a name, which is called a cursor. A later request to `/v1/events/stream` with this cursor continues after that offset.',
    access: 'cursor:write',
    body: 'acknowledgement',
    answer: 'cursorOffset',
    handler: acknowledge,
  },
  'DELETE /v1/events/cursors/{cursor}': {
    summary: 'Deletes a cursor, which stores how far a program has read the event log.',
    access: 'cursor:write',
    handler: remove,
  },
});

async function show(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Cursor>> {
  const name = parseCursorName(request.param);
  const { cursors } = await context.rpc.call('cursor.list', { name });
  const cursor = cursors.find((one) => one.name === name);
  if (cursor === undefined) throw new ExpectedError('NOT_FOUND', `No cursor ${JSON.stringify(name)}`);
  return json(cursorJson(cursor));
}

/**
 * Moves a cursor forward. The body `{"Offset": N}` says that the subscriber has handled all events up to N,
 * so they are not delivered again. `WarnAfter` changes when the servers warn about the cursor.
 */
async function acknowledge(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<CursorOffset>> {
  const name = parseCursorName(request.param);
  const body = await parseBody(request, (await schemas()).acknowledgement);
  const { offset, warn_after: warnAfter, pending_problems: pendingProblems = 0 } = body;
  const warnAfterMs = warnAfter === undefined ? undefined : parseWarnAfter(warnAfter, 'WarnAfter');
  if (offset === undefined && (warnAfterMs === undefined || pendingProblems > 0))
    throw new ExpectedError('BAD_REQUEST', 'Missing Offset');
  if (offset !== undefined) await rpc.call('cursor.acknowledge', { name, offset, pendingProblems });
  const stored = warnAfterMs === undefined ? null : await rpc.call('cursor.configure', { name, warnAfterMs });
  return json({ Name: name, Offset: offset ?? stored!.offset });
}

async function remove(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse> {
  await rpc.call('cursor.remove', { name: parseCursorName(request.param) });
  return empty();
}

function cursorJson({ name, offset, lag, taken, warnAfterMs, pendingProblems }: CursorStatus): Cursor {
  return {
    Name: name,
    Offset: offset,
    Lag: lag,
    Taken: taken,
    WarnAfter: warnAfterMs === null ? 'never' : formatDuration(warnAfterMs),
    PendingProblems: pendingProblems,
  };
}
