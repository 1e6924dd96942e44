/** A token from `acl token create --editor` against one real agent. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../../cli/harness.ts';

const root = '11111111-2222-3333-4444-555555555555';
const eve = '21111111-2222-3333-4444-555555555555';
const harness = new AgentHarness(afterAll);
const ask = (token: string, method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: object) =>
  harness.request(method, `/v1/${path}`, body, { 'X-Consul-Token': token });
const site = createServer(({ url, headers }, response) => {
  if (url === '/moved') response.writeHead(302, { Location: 'http://localhost:1/' });
  response.end(`got ${headers['x-code'] === 'SEKRET-CODE'} ${headers['x-code']}`);
});
let http = '';
const target = (name: string, check: object) => ({
  name,
  checks: [{ id: 'c', interval: '1s', http, ...check }],
});
const shop = (code: string, more = {}) =>
  target('shop', { header: { 'X-Code': code }, proxy: 'none', ...more });

beforeAll(async () => {
  // An editor cannot check a loopback address.
  const { address } = Object.values(networkInterfaces())
    .flat()
    .find((each) => each?.family === 'IPv4' && !each.internal)!;
  await once(site.listen(0, address), 'listening');
  http = `http://${address}:${(site.address() as AddressInfo).port}/`;
  harness.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`);
  await harness.start();
  const isReady = async () => (await ask(root, 'PUT', 'apply/test', shop(''))).status === 200;
  await vi.waitUntil(isReady, { timeout: 30_000 });
  await rollcall(
    `acl token create --editor --secret ${eve} --http-addr ${harness.url} --token ${root}`.split(' '),
  );
  const applied = await ask(root, 'PUT', 'apply', {
    fleet_checks: [{ id: 'own', interval: '1h', http, body: 'SEKRET' }],
    targets: [shop('SEKRET-CODE'), { name: 'db', checks: [{ id: 'c', interval: '1h', args: ['SEKRET'] }] }],
    cron_jobs: [{ name: 'backup', every: '1h' }],
    status_page: { title: 'Status' },
  });
  expect(applied.status, applied.text).toBe(200);
  return () => void site.close();
});

test('an editor stores only targets and cron jobs, and not under the name of a host', async () => {
  for (const body of [{ fleet_checks: [{}] }, { notify: {} }, { status_page: { title: 'Mine' } }])
    expect((await ask(eve, 'PUT', 'apply', body)).status).toBe(403);
  for (const query of ['kind=fleet_checks&name=own', 'kind=targets&name=db'])
    expect((await ask(eve, 'DELETE', `apply?${query}`)).status).toBe(403);
  expect((await ask(eve, 'PUT', 'apply?prune', { targets: [] })).json()).toMatchObject({ Changes: [] });
  expect((await ask(eve, 'PUT', 'apply', { targets: [target('WEB-1', {})] })).text).toContain('is taken');
  expect((await ask(eve, 'GET', 'status/rights')).json()).toMatchObject({
    EditorWrite: true,
    OnCallWrite: true,
    OperatorWrite: false,
  });
});

test('no answer to an editor has a stored secret', async () => {
  for (const { text } of [
    await ask(eve, 'GET', 'apply'),
    await ask(eve, 'GET', 'definitions/shop'),
    await ask(eve, 'GET', 'definitions/db'),
    await ask(eve, 'PUT', 'apply', { targets: [shop('(hidden)', { interval: '1m' })] }),
    await ask(eve, 'DELETE', 'apply?dry-run&kind=targets&name=shop'),
  ]) {
    expect(text).toContain('(hidden)');
    expect(text).not.toContain('SEKRET');
  }
});

test('an editor sees only the URLs of the cron jobs that the same token has created', async () => {
  await ask(eve, 'PUT', 'apply', { cron_jobs: ['backup', 'mine'].map((name) => ({ name, every: '2h' })) });
  expect(Object.keys((await ask(eve, 'GET', 'cron-jobs/paths')).json<object>())).toEqual(['mine']);
  expect((await ask(eve, 'GET', 'definitions/backup')).json()).toMatchObject({ PingPath: '' });
});

test('a test sends the kept secret, hides it in the result, and runs no stored script', async () => {
  expect((await ask(eve, 'PUT', 'apply/test', shop('(hidden)'))).json()).toMatchObject({
    Node: 'web-1',
    Checks: [{ Status: 'passing', Output: expect.stringContaining('got true (hidden)') }],
  });
  const { Definition } = (await ask(eve, 'GET', 'definitions/db')).json<{ Definition: object }>();
  expect((await ask(eve, 'PUT', 'apply/test', Definition)).json()).toMatchObject({
    Errors: [{ Path: ['checks', 0, 'args'] }],
    Checks: [],
  });
});

test('a redirect to loopback is refused in a test and in a saved website', async () => {
  const Definition = target('moved', { http: `${http}moved` });
  const refusal = 'may not connect to a loopback';
  expect((await ask(eve, 'PUT', 'apply/test', Definition)).text).toContain(refusal);
  await ask(eve, 'POST', 'definitions', { Kind: 'targets', Definition });
  await expect.poll(async () => (await ask(eve, 'GET', 'targets/moved')).text).toContain(refusal);
});
