/**
 * `/v1/notify/ack`: an acknowledged failure is not repeated or escalated.
 *
 * Messages have a signed link to it, which needs no token. Chat programs and mail scanners open every link of a message, so `GET` only
 * shows a page with a button, and `POST` acknowledges.
 */
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { lazyImport } from '../../../proto/lazy-import.ts';
import { parseBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { Acknowledgement } from './acknowledge-schemas.ts';

const schemas = lazyImport(() => import('./acknowledge-schemas.ts'));

export const ackRoutes = defineRoutes(schemas, {
  'GET /v1/notify/ack': { access: 'anyone', handler: showPage },
  // The signature of the link takes the place of a token. The form sends `Origin: null`, because of its `Referrer-Policy`.
  'POST /v1/notify/ack': { access: { inHandler: [] }, signed: true, handler: acknowledgeByLink },
  'PUT /v1/notify/ack': { access: 'operator:write', handler: acknowledge },
});

/** Body `{"Incident": ID, "By": NAME}`, or `Node` and `Check` in the place of `Incident`. */
async function acknowledge(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<Acknowledgement>> {
  const { incident, node, check, by } = await parseBody(request, (await schemas()).incidentAck);
  if ((incident === '') === (node === '')) {
    throw new ExpectedError('BAD_REQUEST', 'Specify either an Incident or a Node');
  }
  if (by === '')
    throw new ExpectedError('BAD_REQUEST', 'Missing By: the name of the person who acknowledges the problem');
  await rpc.call('notify.acknowledge', { incident, node, check, by, signature: null });
  return json({ Incident: incident, Node: node, Check: check, By: by });
}

/** The page sends the name as a form. Buttons in notifications (ntfy) send no body. */
async function acknowledgeByLink(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse> {
  const form = new URLSearchParams(request.body.toString('utf8'));
  const by = (form.get('by') ?? request.get('by')).trim().slice(0, 256) || 'a recipient of the link';
  const incident = incidentOf(request);
  const signature = request.get('signature');
  try {
    await rpc.call('notify.acknowledge', { incident, node: '', check: '', by, signature });
  } catch (error) {
    if (isExpected(error)) return text(error.status, error.message, anyOrigin);
    throw error;
  }
  return page(
    `<p>Incident ${escapeHtml(incident)} is acknowledged by ${escapeHtml(by)}. Reminders and escalation stop.</p>`,
  );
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

/** The web app of ntfy posts from its own origin, and must be able to read the response. That depends only on the link. */
const anyOrigin = { 'Access-Control-Allow-Origin': '*' };

const pageHeaders = {
  ...anyOrigin,
  'Content-Type': 'text/html; charset=utf-8',
  'Cache-Control': 'no-store',
  'Content-Security-Policy':
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  // The address contains the signature.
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
