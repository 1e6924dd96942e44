/** Receivers that get HTTP requests, against real servers on this host. */
import { createHmac } from 'node:crypto';
import { afterEach, expect, test } from 'vitest';
import {
  closeServers,
  httpServer,
  httpsServer,
  tcpServer,
  tlsFile,
} from '../../../../checks/host/servers.ts';
import { alert, firing, resolved, send } from './notifications.ts';
import { type Reply, type Request, server } from './recording-server.ts';

afterEach(closeServers);

test('a webhook gets JSON with an idempotency key and a Standard Webhooks signature', async () => {
  const { url, requests } = await server();
  const secret = 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw';
  expect(await send({ type: 'webhook', url: `${url}/hook`, secret })).toEqual({
    kind: 'delivered',
    detail: 'HTTP 200',
  });
  const [{ headers, text }] = requests as [Request];
  expect(headers).toMatchObject({ 'content-type': 'application/json', 'idempotency-key': firing.key });
  const signed = `${headers['webhook-id']}.${headers['webhook-timestamp']}.${text}`;
  const key = Buffer.from(secret.slice('whsec_'.length), 'base64');
  expect(headers['webhook-signature']).toBe(
    `v1,${createHmac('sha256', key).update(signed).digest('base64')}`,
  );
  expect(JSON.parse(text)).toMatchObject({
    Key: firing.key,
    Kind: 'firing',
    Alerts: [{ Node: 'web-1', Since: '2025-12-21T03:12:00.000Z', Resolved: '' }],
  });
});

test('Slack gets text in which output can neither mention everybody nor become a link', async () => {
  const { url, requests } = await server({ body: 'ok' });
  const text = 'alert <!channel> & @here: <https://evil.example|click>';
  await send({ type: 'slack', url, channel: '#ops' }, { ...firing, text });
  const message = JSON.parse(requests[0]!.text);
  expect(message).toMatchObject({ text: firing.title, channel: '#ops' });
  const [body, links] = message.attachments[0].text.split('\n');
  expect(body).toBe('alert &lt;!channel&gt; &amp; `@here:` &lt;https://evil.example|click&gt;');
  expect(links).toBe(`<${firing.url}|Open>  <${firing.ackUrl}|Acknowledge>`);
});

test('PagerDuty gets one alert per incident, from trigger to resolve', async () => {
  const { url, requests } = await server({ status: 202, body: '{"status":"success"}' });
  const config = { type: 'pagerduty', url, routing_key: 'R'.repeat(32) } as const;
  await send(config);
  await send(config, { ...firing, kind: 'acknowledged' });
  await send(config, resolved);
  const events = requests.map(({ text }) => JSON.parse(text));
  expect(events.map((event) => event.event_action)).toEqual(['trigger', 'acknowledge', 'resolve']);
  expect(new Set(events.map((event) => event.dedup_key))).toEqual(new Set([firing.incident]));
  expect(events[0].payload).toMatchObject({ summary: firing.title, source: 'web-1', severity: 'critical' });
});

test('ntfy gets JSON at its root, with a button that acknowledges', async () => {
  const { url, requests } = await server({ body: '{"id":"x","event":"message"}' });
  const text = 'ü'.repeat(4_000);
  expect(
    await send({ type: 'ntfy', url: `${url}/my-topic`, token: 'tk_1' }, { ...firing, text }),
  ).toMatchObject({
    kind: 'delivered',
  });
  const [{ path, headers, text: sent }] = requests as [Request];
  expect([path, headers.authorization]).toEqual(['/', 'Bearer tk_1']);
  const message = JSON.parse(sent);
  expect(message).toMatchObject({
    topic: 'my-topic',
    priority: 5,
    actions: [{ url: firing.ackUrl, method: 'POST' }],
  });
  expect(Buffer.byteLength(message.message)).toBeLessThanOrEqual(4_096);
});

test('a message that is too large is sent once more with less text', async () => {
  const { url, requests } = await server({ status: 413 }, {});
  const long = { ...firing, text: 'x'.repeat(50_000) };
  expect(await send({ type: 'webhook', url }, long)).toMatchObject({ kind: 'delivered' });
  expect(requests[1]!.text.length).toBeLessThan(3_000);

  const strict = await server({ status: 413 });
  expect(await send({ type: 'webhook', url: strict.url }, long)).toEqual({
    kind: 'rejected',
    reason: 'HTTP 413: the message is too large, also after it was shortened',
  });
  expect(strict.requests).toHaveLength(2);
});

test.each<[string, Reply, object]>([
  [
    'an error of Slack with status 200',
    { body: '{"ok":false,"error":"invalid_auth"}' },
    { kind: 'retry', reason: 'HTTP 200, but the answer is not "ok": {"ok":false,"error":"invalid_auth"}' },
  ],
  [
    'the login page of a proxy',
    { body: '<html><head><title>x</title></head><body>Please\n log in</body>' },
    { kind: 'retry', reason: 'HTTP 200, but the answer is not "ok": Please log in' },
  ],
  [
    'a deleted webhook',
    { status: 404, body: 'no_service' },
    { kind: 'retry', reason: 'HTTP 404: no_service', unauthorized: true },
  ],
  [
    'an invalid message',
    { status: 400, body: 'invalid_payload' },
    { kind: 'rejected', reason: 'HTTP 400: invalid_payload' },
  ],
  [
    'a rate limit',
    { status: 429, headers: { 'Retry-After': '30' } },
    { kind: 'retry', reason: 'HTTP 429', afterMs: 30_000, rateLimited: true },
  ],
  [
    'a rate limit without end',
    { status: 429, headers: { 'Retry-After': '86400' } },
    { kind: 'retry', reason: 'HTTP 429', afterMs: 900_000, rateLimited: true },
  ],
  [
    'a redirect',
    { status: 302, headers: { Location: 'https://sso.example.com/login?token=secret' } },
    {
      kind: 'retry',
      reason: 'HTTP 302: redirected to https://sso.example.com, which is not followed; set the final URL',
    },
  ],
])('the result says what happened: %s', async (_, reply, expected) => {
  const { url, requests } = await server(reply);
  expect(await send({ type: 'slack', url })).toEqual(expected);
  expect(requests).toHaveLength(1);
});

test('no result contains the token in the URL, also if the server repeats it', async () => {
  const { url } = await server({ status: 404, body: 'Cannot POST /services/T012/B345/s3cretT0ken' });
  expect(await send({ type: 'slack', url: `${url}/services/T012/B345/s3cretT0ken` })).toEqual({
    kind: 'retry',
    reason: 'HTTP 404: Cannot POST (hidden)',
    unauthorized: true,
  });
});

test('an unknown certificate authority names the setting for it', async () => {
  const port = await httpsServer('good', (_request, response) => response.end());
  const config = { type: 'webhook', url: `https://localhost:${port}/` } as const;
  expect(await send(config)).toMatchObject({
    kind: 'retry',
    reason: expect.stringContaining('set tls_ca_file'),
  });
  expect(await send({ ...config, tls_ca_file: tlsFile('ca.pem') })).toMatchObject({ kind: 'delivered' });
});

test('a receiver that does not answer, or that is gone, can be tried again', async () => {
  const silent = await tcpServer();
  expect(await send({ type: 'webhook', url: `http://127.0.0.1:${silent}/`, timeout: '100ms' })).toMatchObject(
    {
      kind: 'retry',
      reason: expect.stringContaining('no answer within 100ms'),
    },
  );
  closeServers();
  expect(await send({ type: 'webhook', url: `http://127.0.0.1:${silent}/` })).toMatchObject({
    kind: 'retry',
    reason: expect.stringMatching(/^127\.0\.0\.1:\d+: connection refused$/),
  });
});

test('one peer of Alertmanager is enough, and the result names the others', async () => {
  const { url, requests } = await server();
  const gone = await tcpServer((socket) => socket.destroy());
  const urls = [`http://127.0.0.1:${gone}`, url];
  expect(await send({ type: 'alertmanager', urls })).toMatchObject({
    kind: 'delivered',
    detail: expect.stringContaining(`not to every peer: 127.0.0.1:${gone}`),
  });
  expect(requests[0]!.path).toBe('/api/v2/alerts');
});

test('Alertmanager gets an alert for each listed check, and one for the others', async () => {
  const { url, requests } = await server();
  const config = { type: 'alertmanager', urls: [url], labels: { source: 'rollcall' } } as const;
  const names = () => JSON.parse(requests.at(-1)!.text).map((one: { labels: object }) => one.labels);
  await send(config, { ...firing, total: 30 });
  expect(names()).toMatchObject([
    { alertname: 'Disk', node: 'web-1', team: 'shop', source: 'rollcall' },
    { alertname: 'RollcallIncident', incident: firing.incident },
  ]);
  // Several servers may post it: the labels are the same.
  await send(config, { ...firing, kind: 'quorum_lost' });
  expect(names()).toEqual([{ alertname: 'QuorumLost', severity: 'critical', source: 'rollcall' }]);
});

test('a receiver that echoes the request gets no secret into the result', async () => {
  const port = await httpServer(({ url, headers }, response) =>
    response
      .writeHead(500)
      .end(`bad webhook ${url} ${headers.authorization} ${String(headers['x-team']).toUpperCase()} p@ssword`),
  );
  const url = `http://ann:p%40ssword@127.0.0.1:${port}/webhook/lowercase?id=letmein`;
  expect(await send({ type: 'webhook', url, headers: { 'X-Team': 'opensesame' } })).toEqual({
    kind: 'retry',
    reason: 'HTTP 500: bad webhook (hidden)?id=(hidden) Basic (hidden) (hidden) (hidden)',
  });
});

test.each([200, 500])('a secret is hidden before an answer with status %i is shortened', async (status) => {
  const token = 'opensesame'.repeat(30);
  const { url } = await server({ status, body: `wrong: ${token}` });
  expect(await send({ type: 'ntfy', url: `${url}/topic`, token })).toMatchObject({
    reason: expect.stringMatching(/wrong: \(hidden\)$/),
  });
});

test('a secret that is also a word of the answer does not make a delivery fail', async () => {
  const { url } = await server({ body: '{"event":"message"}' });
  expect(await send({ type: 'ntfy', url: `${url}/message` })).toMatchObject({ kind: 'delivered' });
});

test('a problem of a whole service names the service, and is no failed node', async () => {
  const { url, requests } = await server();
  const notification = { ...firing, alerts: [{ ...alert, node: '', check: '', serviceName: 'shop' }] };
  await send({ type: 'alertmanager', urls: [url] }, notification);
  await send({ type: 'webhook', url }, notification);
  expect(requests.map(({ text }) => JSON.parse(text))).toMatchObject([
    [{ labels: { alertname: 'ServiceUnhealthy', service: 'shop' } }],
    { Alerts: [{ ServiceName: 'shop' }] },
  ]);
});

test.each([
  { type: 'webhook' },
  // biome-ignore lint/suspicious/noTemplateCurlyInString: a template of a receiver
  { type: 'webhook', body: '{"text": "${name} ${output} ${labels.team}"}' },
  { type: 'slack' },
  { type: 'teams' },
  { type: 'pagerduty', routing_key: 'k'.repeat(32) },
  { type: 'alertmanager' },
] as const)('characters that reverse text do not reach %o, but Hebrew does', async (config) => {
  const { url, requests } = await server();
  const name = 'שלום\u202e \u2067gpj\u2069.exe';
  const alerts = [{ ...alert, check: name, name, output: name, labels: { team: name } }];
  await send({ ...config, url, urls: [url] }, { ...firing, title: name, text: name, alerts });
  const sent = JSON.stringify(JSON.parse(requests.at(-1)!.text));
  expect(sent).toContain('שלום gpj');
  expect(sent).not.toMatch(/\p{Bidi_Control}/u);
});
