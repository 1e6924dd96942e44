import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AgentHarness } from '../../../agent-harness.ts';
import { rollcall } from '../../../cli/harness.ts';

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
  const invalid = expect.stringContaining('This link is not valid.');
  const page = await harness.request('GET', link);
  expect([page.status, page.text]).toEqual([403, invalid]);
  const posted = await harness.request('POST', link);
  expect([posted.status, posted.text]).toEqual([403, invalid]);
  // What a browser sends for the button at http://NAME:8500: only the signature decides.
  const clicked = await harness.request('POST', link, undefined, { Origin: 'null' });
  expect(clicked.text).toEqual(invalid);
  expect((await harness.request('GET', '/v1/notify/ack')).status).toBe(400);
  const origins = await Promise.all(
    ['GET', 'POST', 'PUT'].map(async (method) =>
      (await fetch(harness.url + link, { method })).headers.get('access-control-allow-origin'),
    ),
  );
  expect(origins).toEqual(['*', '*', null]);
});

test('the link names its problem, and shows whether it is acknowledged, released or over', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rollcall-ack-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, 'message.json');
  const harness = new AgentHarness();
  harness.write(`check: {id: disk, name: <i>Disk, ttl: 1h, status: critical, start_period: 0s, affects_discovery: false}
notify:
  page_url: http://page
  receivers: [{name: ops, type: exec, args: [tee, "${file}"]}]`);
  await harness.start();
  const readLink = (): string => JSON.parse(readFileSync(file, 'utf8')).AckURL.replace('http://page', '');
  await expect.poll(readLink, { timeout: 60_000 }).toContain('signature');
  const link = readLink();
  const show = async () => (await harness.request('GET', link)).text;
  const press = async (by: string) => (await harness.request('POST', `${link}&by=${by}`)).text;
  expect(await show()).toMatch(
    /<h1>&lt;i&gt;Disk on web-1 is critical.*<form.*ui\/nodes\/web-1\/checks\/disk/s,
  );
  expect(await press('%3Cann')).toMatch(/Disk on web-1 is critical.*Acknowledged by &lt;ann/s);
  expect(await show()).not.toContain('<form');
  // Bob had opened the form before Ann pressed the button.
  const late = await fetch(harness.url + link, { method: 'POST', body: 'by=bob&comment=<b>Disk+3' });
  expect([late.status, await late.text()]).toEqual([
    409,
    expect.stringMatching(/&lt;ann has already acknowledged.*not stored.*&lt;b&gt;Disk 3/),
  ]);
  await harness.request('PUT', '/v1/notify/release', { Node: 'web-1', Check: 'disk', By: 'ann' });
  expect(await show()).toContain('<form');
  expect(await press('')).toContain('Acknowledged by somebody through ops');
  await harness.request('PUT', '/v1/agent/check/pass/disk');
  await expect
    .poll(show, { timeout: 60_000 })
    .toMatch(/Nothing to acknowledge.*Disk on web-1 has recovered/s);
});

test('a flapping check stays listed while it passes, and can be acknowledged and released', async () => {
  const harness = new AgentHarness();
  harness.write(`check: {id: disk, ttl: 1h, status: passing, start_period: 0s, affects_discovery: false}
notify: {receivers: [{name: ops, type: exec, args: ["true"]}]}`);
  await harness.start();
  const get = async (path: string) => (await harness.request('GET', path)).text;
  const patience = { timeout: 60_000, interval: 20 };
  const card = async () =>
    JSON.parse(await get('/v1/lists/problems?expected=false&grouped=true')).Rows[0]?.Problem;
  await expect.poll(() => get('/v1/health/node/web-1'), patience).toContain('disk');
  for (const failure of [1, 2, 3]) {
    await expect.poll(card, patience).toBeUndefined();
    await harness.request('PUT', '/v1/agent/check/fail/disk');
    await expect.poll(card, patience).toMatchObject({ Notified: ['ops'] });
    await harness.request('PUT', '/v1/agent/check/pass/disk');
    await expect.poll(() => get('/v1/health/state/critical'), patience).not.toContain('disk');
    if (failure < 3)
      await expect
        .poll(async () => (await get('/v1/notify/status')).split('"resolved"').length, patience)
        .toBe(failure + 1);
  }
  expect(await card()).toMatchObject({ CheckID: 'disk', Flapping: true, Notified: ['ops'], Withheld: null });
  expect((await card()).Title).toBe('disk on web-1 is flapping');
  expect((await rollcall(['problems', '--http-addr', harness.url])).out).toMatch(/disk on web-1 is flapping/);
  const target = { Node: 'web-1', Check: 'disk', By: 'ann' };
  await harness.request('PUT', '/v1/notify/ack', target);
  expect(await card()).toMatchObject({ AcknowledgedBy: 'ann' });
  await harness.request('PUT', '/v1/notify/release', target);
  expect(await card()).toMatchObject({ AcknowledgedBy: '' });
});

test('notes and comments are one line of limited length, and colleagues see them', async () => {
  const harness = new AgentHarness();
  harness.write('service: {name: shop, check: {id: up, ttl: 1h, status: critical, start_period: 0s}}');
  await harness.start();
  const run = (...args: string[]) => rollcall([...args, '--http-addr', harness.url]);
  const ack = (text: string) => run('ack', 'web-1/up', '--by', 'ann', '--comment', text);
  await expect.poll(async () => (await ack('rolling\nback\u001b[2J')).code, { timeout: 60_000 }).toBe(0);
  expect((await run('problems')).out).toContain('acknowledged by ann: rolling back [2J');
  expect((await ack('x'.repeat(501))).error).toContain('The comment is longer than 500 characters');

  expect((await run('note', 'Deployed 2.4', '--service', 'shop', '--by', 'ci')).out).toMatch(
    /^Noted as event/,
  );
  expect((await run('note', 'Typo', '--service', 'shpo')).error).toContain('did you mean "shop"');
  expect((await run('note', ' ')).error).toContain('The note is empty');
  const { out } = await run('events', '--service', 'shop', '--kind', 'note.added', '--format', 'json');
  expect(JSON.parse(out)).toMatchObject({
    ServiceName: 'shop',
    Output: 'Deployed 2.4',
    Evidence: { By: 'ci' },
  });
});
