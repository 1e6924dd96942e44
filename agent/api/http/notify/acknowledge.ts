/**
 * `/v1/notify/ack`: acknowledges a problem, which stops its reminders and escalation. Notifications contain a
 * signed link to this route, which needs no token. Chat programs and mail scanners open every link in a
 * message, so `GET` only shows a page with a button, and only `POST` acknowledges.
 */

import { requireSilencing, silencePermissions } from '../../../../proto/acl/on-call.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { commentOf } from '../../../../proto/text/comment.ts';
import { acknowledgementJson } from '../../../../proto/wording/problem-summary.ts';
import { authorOf } from '../access/user-name.ts';
import { parseBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { errorPage, problemPage } from './acknowledge-page.ts';
import type { Acknowledgement, Release } from './acknowledge-schemas.ts';

const schemas = lazyImport(() => import('./acknowledge-schemas.ts'));

const linkQuery = {
  incident: 'The id in the link of the notification.',
  receiver: 'The receiver that got the link.',
  signature: 'The signature in that link.',
};

export const ackRoutes = defineRoutes(schemas, {
  'GET /v1/notify/ack': {
    summary:
      'Returns the web page that opens when a person follows the acknowledgement link in a notification.',
    access: { inHandler: [] },
    query: linkQuery,
    answer: 'text/html',
    handler: (request, context) => showPage(request, context).catch(errorPage),
  },
  // The cryptographic signature in the link authorizes the request, so it needs no ACL token. The `Origin`
  // header cannot be checked: because of the page's `Referrer-Policy`, browsers send `Origin: null` with its
  // form.
  'POST /v1/notify/ack': {
    summary:
      'Acknowledges a problem, to say that somebody is working on it. The request uses the acknowledgement link from a notification, and the signature in that link authorizes it instead of an ACL token.',
    access: { inHandler: [] },
    query: {
      ...linkQuery,
      by: 'Name of the person who is working on the problem.',
    },
    answer: 'text/html',
    signed: true,
    handler: (request, context) => acknowledgeByLink(request, context).catch(errorPage),
  },
  'PUT /v1/notify/ack': {
    summary:
      'Acknowledges a problem, to say that somebody is working on it. No more reminders are sent for that problem. Each person has an acknowledgement and a comment of their own. With a personal token, the name of the token is recorded. Only a token with `operator:write` can give another name in `By`.',
    access: { inHandler: silencePermissions },
    query: {
      first:
        'Changes nothing if another person has acknowledged the problem, and returns that person as `By`.',
    },
    body: 'commentedAck',
    answer: 'acknowledgement',
    handler: acknowledge,
  },
  'PUT /v1/notify/release': {
    summary:
      'Releases an acknowledged problem. The problem is notified again, and its reminders and escalation resume. The answer lists the acknowledgements that have ended.',
    access: { inHandler: silencePermissions },
    body: 'incidentAck',
    answer: 'release',
    handler: release,
  },
  'PUT /v1/events/notes': {
    summary: 'Writes a note into the event log, for example about a deployment.',
    access: { inHandler: silencePermissions },
    body: 'note',
    answer: 'addedNote',
    handler: async (request, context) => {
      requireSilencing(request.access);
      const note = await parseBody(request, (await schemas()).note);
      const text = commentOf(note.text, 'note');
      if (text === '') throw new ExpectedError('BAD_REQUEST', 'The note is empty');
      const by = await authorOf(request, context, note.by);
      return json({ Offset: (await context.rpc.call('note.add', { ...note, text, by })).offset });
    },
  },
});

async function acknowledge(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<Acknowledgement>> {
  const { incident, node, check, by, comment } = await parseTarget(request, context, 'commentedAck');
  const params = {
    incident,
    node,
    check,
    by,
    ...(comment && { comment }),
    ...(request.flag('first') && { keepsEarlier: true }),
  };
  const answer = await context.rpc.call('notify.acknowledge', { ...params, signature: null });
  const By = params.keepsEarlier ? answer.by : by;
  return json({
    Incident: incident,
    Node: node,
    Check: check,
    By,
    ...(comment && By === by && { Comment: comment }),
  });
}

async function release(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Release>> {
  const { incident, node, check, by } = await parseTarget(request, context, 'incidentAck');
  const { released, ended = [] } = await context.rpc.call('notify.release', { incident, node, check, by });
  const Ended = ended.map((each) => ({
    ...acknowledgementJson(each),
    Problem: each.id,
    Node: each.node,
    Check: each.check,
    ServiceName: each.serviceName,
  }));
  return json({ Incident: incident, Node: node, Check: check, By: by, Released: released, Ended });
}

/** Parses the body `{"Incident": ID, "By": NAME}`, which may have `Node` and `Check` instead of `Incident`. */
async function parseTarget(
  request: ApiRequest,
  context: RouteContext,
  schema: 'commentedAck' | 'incidentAck',
) {
  requireSilencing(request.access);
  const body = await parseBody(request, (await schemas())[schema]);
  if ((body.incident === '') === (body.node === '')) {
    throw new ExpectedError('BAD_REQUEST', 'Specify either an Incident or a Node');
  }
  const by = await authorOf(request, context, body.by);
  if (by === '')
    throw new ExpectedError(
      'BAD_REQUEST',
      'Missing By: give your name, or use a token whose description is your name',
    );
  return { ...body, by, comment: 'comment' in body ? commentOf(`${body.comment}`, 'comment') : '' };
}

/**
 * Acknowledges a problem through the signed link of a notification. The confirmation page sends the person's
 * name as form data. A button inside a notification, as the push service ntfy shows it, sends no body.
 */
async function acknowledgeByLink(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  const form = new URLSearchParams(request.body.toString('utf8'));
  const unnamed = `somebody through ${request.get('receiver') || 'a link'}`;
  const by = ((form.get('by') ?? request.get('by')).trim() || unnamed).slice(0, 256);
  const comment = commentOf(form.get('comment') ?? '', 'comment');
  try {
    await context.rpc.call('notify.acknowledge', {
      ...linkOf(request),
      node: '',
      check: '',
      by,
      ...(comment && { comment }),
    });
    return await showPage(request, context, comment);
  } catch (error) {
    if (!isExpected(error, 'NOT_FOUND')) throw error;
    return { ...(await showPage(request, context)), status: error.status };
  }
}

async function showPage(
  request: ApiRequest,
  { rpc }: RouteContext,
  storedComment = '',
): Promise<ApiResponse> {
  return problemPage(await rpc.call('notify.readLink', linkOf(request)), storedComment);
}

function linkOf(request: ApiRequest): { incident: string; signature: string; receiver: string } {
  const link = {
    incident: request.get('incident'),
    signature: request.get('signature'),
    receiver: request.get('receiver'),
  };
  if (link.incident !== '' && link.signature !== '') return link;
  throw new ExpectedError('BAD_REQUEST', 'This link is not complete.');
}
