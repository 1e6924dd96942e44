/**
 * `/v1/notify/ack`: acknowledges a failure, which stops its reminders and escalation. Notifications contain a
 * signed link to this route, which needs no token. Chat programs and mail scanners open every link in a
 * message, so `GET` only shows a page with a button, and only `POST` acknowledges.
 */

import { requireSilencing, silencePermissions } from '../../../../proto/acl/on-call.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { parseBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { Acknowledgement } from './acknowledge-schemas.ts';

const schemas = lazyImport(() => import('./acknowledge-schemas.ts'));

export const ackRoutes = defineRoutes(schemas, {
  'GET /v1/notify/ack': {
    summary:
      'Returns the web page that opens when a person follows the acknowledgement link in a notification.',
    access: 'anyone',
    answer: 'text/html',
    handler: showPage,
  },
  // The cryptographic signature in the link authorizes the request, so it needs no ACL token. The `Origin`
  // header cannot be checked: because of the page's `Referrer-Policy`, browsers send `Origin: null` with its
  // form.
  'POST /v1/notify/ack': {
    summary:
      'Acknowledges a failure, to say that somebody is working on it. The request uses the acknowledgement link from a notification, and the signature in that link authorizes it instead of an ACL token.',
    access: { inHandler: [] },
    query: {
      incident: 'Id of the incident.',
      signature: 'The signature in the link of the notification.',
      by: 'Name of the person who is working on the failure.',
    },
    answer: 'text/html',
    signed: true,
    handler: acknowledgeByLink,
  },
  'PUT /v1/notify/ack': {
    summary:
      'Acknowledges a failure, to say that somebody is working on it. No more reminders are sent for that failure.',
    access: { inHandler: silencePermissions },
    body: 'incidentAck',
    answer: 'acknowledgement',
    handler: acknowledge,
  },
});

/**
 * Acknowledges a failure with an ACL token. The body is `{"Incident": ID, "By": NAME}`, or has `Node` and
 * `Check` instead of `Incident`.
 */
async function acknowledge(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<Acknowledgement>> {
  requireSilencing(request.access);
  const { incident, node, check, by } = await parseBody(request, (await schemas()).incidentAck);
  if ((incident === '') === (node === '')) {
    throw new ExpectedError('BAD_REQUEST', 'Specify either an Incident or a Node');
  }
  if (by === '')
    throw new ExpectedError('BAD_REQUEST', 'Missing By: the name of the person who acknowledges the problem');
  await rpc.call('notify.acknowledge', { incident, node, check, by, signature: null });
  return json({ Incident: incident, Node: node, Check: check, By: by });
}

/**
 * Acknowledges a failure through the signed link of a notification. The confirmation page sends the person's
 * name as form data. A button inside a notification, as the push service ntfy shows it, sends no body.
 */
async function acknowledgeByLink(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse> {
  const form = new URLSearchParams(request.body.toString('utf8'));
  const by = (form.get('by') ?? request.get('by')).trim().slice(0, 256) || 'a recipient of the link';
  const incident = incidentOf(request);
  const signature = request.get('signature');
  try {
    const stored = await rpc.call('notify.acknowledge', { incident, node: '', check: '', by, signature });
    return page(
      `<p>Incident ${escapeHtml(incident)} is acknowledged by ${escapeHtml(stored.by)}. Reminders and escalation stop.</p>`,
    );
  } catch (error) {
    if (isExpected(error)) return text(error.status, error.message, anyOrigin);
    throw error;
  }
}

function showPage(request: ApiRequest): ApiResponse {
  return page(`<form method="post">
<p>Incident ${escapeHtml(incidentOf(request))}</p>
<p><label>Your name <input name="by" maxlength="100" required autofocus autocomplete="username"></label></p>
<p><button>Acknowledge</button></p>
</form>`);
}

function incidentOf(request: ApiRequest): string {
  const incident = request.get('incident');
  if (incident !== '') return incident;
  throw new ExpectedError('BAD_REQUEST', 'This link is not complete: it has no incident.');
}

/**
 * CORS header that lets the web app of the push service ntfy, which posts from its own origin, read the
 * response. That is safe because the response depends only on the signed link.
 */
const anyOrigin = { 'Access-Control-Allow-Origin': '*' };

const pageHeaders = {
  ...anyOrigin,
  'Content-Type': 'text/html; charset=utf-8',
  'Cache-Control': 'no-store',
  'Content-Security-Policy':
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  // The page's URL contains the signature, which must not leak in a `Referer` header.
  'Referrer-Policy': 'no-referrer',
};

function page(content: string): ApiResponse {
  const html = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta name="robots" content="noindex">
<title>Acknowledge</title>
<style>:root { color-scheme: light dark } body { font: 1.1em system-ui; margin: 2em } input, button { font: inherit; padding: .4em }</style>
${content}
</html>
`;
  return text(200, html, pageHeaders);
}

function escapeHtml(value: string): string {
  return value.replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
