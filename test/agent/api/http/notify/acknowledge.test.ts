import { expect, test } from 'vitest';
import { AgentHarness } from '../../../agent-harness.ts';

test('a failing check can be acknowledged, by link only with a valid signature', async () => {
  const harness = new AgentHarness();
  harness.write('check: {id: a/b, ttl: 1m, status: critical}');
  await harness.start();
  const ack = (body: object) => harness.request('PUT', '/v1/notify/ack', body);
  const check = { Node: 'web-1', Check: 'a/b', By: 'ann' };
  await expect.poll(async () => (await ack(check)).status, { timeout: 60_000 }).toBe(200);
  expect((await ack(check)).json()).toEqual({ ...check, Incident: '' });
  expect((await ack({ ...check, Check: 'c' })).text).toBe('No check c on web-1');
  expect((await ack({ ...check, By: '' })).text).toMatch(/^Missing By/);
  expect((await ack({ By: 'ann' })).text).toBe('Specify either an Incident or a Node');

  const link = '/v1/notify/ack?incident=1a2b3c4d-7&signature=x';
  const page = await harness.request('GET', link);
  expect([page.status, page.text]).toEqual([200, expect.stringContaining('<form method="post">')]);
  const posted = await harness.request('POST', link);
  expect([posted.status, posted.text]).toEqual([403, 'This link is not valid.']);
  // What a browser sends for the button at http://NAME:8500: only the signature decides.
  const clicked = await harness.request('POST', link, undefined, { Origin: 'null' });
  expect(clicked.text).toBe('This link is not valid.');
  expect((await harness.request('GET', '/v1/notify/ack')).status).toBe(400);
  const origins = await Promise.all(
    ['GET', 'POST', 'PUT'].map(async (method) =>
      (await fetch(harness.url + link, { method })).headers.get('access-control-allow-origin'),
    ),
  );
  expect(origins).toEqual(['*', '*', null]);
  const injected = await harness.request('GET', '/v1/notify/ack?incident=%3Cb%3E');
  expect(injected.text).not.toContain('<b>');
});
