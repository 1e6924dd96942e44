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
  // A program that the agent has started for a last notification may still write its file.
  onTestFinished(() => rm(folder, { recursive: true, maxRetries: 10 }));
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
  const comment = async (body: string) => {
    const answer = await fetch(harness.url + link, { method: 'POST', body });
    return `${answer.status} ${await answer.text()}`;
  };
  expect(await comment('by=bob&comment=<b>Disk+3')).toMatch(
    /^200 .*Acknowledged by &lt;ann, bob.*Your comment was stored: &lt;b&gt;Disk 3/s,
  );
  expect(await show()).not.toContain('Disk 3');
  // Anybody can type a name, so a link cannot replace the comment under that name.
  expect(await comment('by=bob&comment=Disk+4')).toMatch(
    /^409 .*bob has already acknowledged.*not stored.*Disk 4/s,
  );
  const released = await rollcall([
    'ack',
    'web-1/disk',
    '--release',
    '--by',
    'cy',
    '--http-addr',
    harness.url,
  ]);
  expect(released.out).toBe(`web-1/disk is released. Reminders and escalation resume.
Ended the acknowledgement of web-1/disk by <ann
Ended the acknowledgement of web-1/disk by bob: <b>Disk 3
`);
  expect(await show()).not.toContain('Acknowledged by');
  expect(await press('')).toContain('Acknowledged by somebody through ops');
  await harness.request('PUT', '/v1/agent/check/pass/disk');
  await expect
    .poll(show, { timeout: 60_000 })
    .toMatch(/Nothing to acknowledge.*Disk on web-1 has recovered/s);
});

test("a customer's link says that it stops only its own routes, and cannot be turned into another", async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rollcall-ack-'));
  // A program that the agent has started for a last notification may still write its file.
  onTestFinished(() => rm(folder, { recursive: true, maxRetries: 10 }));
  const receiver = (name: string) =>
    `{name: ${name}, type: exec, args: [tee, "${join(folder, name)}"], default: ${name === 'ops'}}`;
  const harness = new AgentHarness();
  harness.write(`check: {id: disk, ttl: 1h, status: critical, start_period: 0s, affects_discovery: false}
notify:
  page_url: http://page
  receivers: [${['ops', 'acme', 'globex'].map(receiver)}]
  routes: [{match: {node: web-1}, receiver: acme}, {match: {node: web-1}, receiver: globex}]`);
  await harness.start();
  const linkOf = (name: string): string =>
    JSON.parse(readFileSync(join(folder, name), 'utf8')).AckURL.replace('http://page', '');
  const links = () => ['ops', 'acme', 'globex'].map(linkOf);
  await expect.poll(links, { timeout: 60_000 }).toHaveLength(3);
  const [ops = '', acme = '', globex = ''] = links();
  const show = async (link: string) => (await harness.request('GET', link)).text;
  const listed = async () => JSON.parse((await harness.request('GET', '/v1/problems')).text).Problems[0];
  const limit = 'only the reminders and the escalation of the routes that name <b>acme</b>';
  expect(await show(acme)).toContain(limit);
  expect(await show(ops)).toContain('Reminders and escalation then stop.');

  const page = await harness.request('POST', `${acme.replace('receiver=acme', 'receiver=ops')}&by=Bob`);
  expect(page.text).toContain('Acknowledged by Bob');
  expect(page.text).toContain(limit);
  for (const link of [ops, globex]) expect(await show(link)).not.toContain('Bob');
  const bob = { By: 'Bob', Receiver: 'acme' };
  expect(await listed()).toMatchObject({ AcknowledgedBy: '', Acknowledgements: [bob] });
  const run = (...args: string[]) => rollcall([...args, '--http-addr', harness.url]);
  expect((await run('problems')).out).toContain('acknowledged by Bob (only for acme)');

  const target = { Node: 'web-1', Check: 'disk', By: 'Ann' };
  expect((await harness.request('PUT', '/v1/notify/ack?first', target)).json()).toMatchObject({ By: 'Ann' });
  expect(await listed()).toMatchObject({ AcknowledgedBy: 'Ann', Acknowledgements: [bob, { By: 'Ann' }] });
  const Ended = [bob, { By: 'Ann' }];
  expect((await harness.request('PUT', '/v1/notify/release', target)).json()).toMatchObject({
    Released: 1,
    Ended,
  });
  expect(
    JSON.parse((await run('events', '--kind', 'incident.released', '--format', 'json')).out),
  ).toMatchObject({
    Output: 'released by Ann, which ends the acknowledgements by Bob (only for acme), Ann',
    Evidence: { By: 'Ann', Ended },
  });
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
