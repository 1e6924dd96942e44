/**
 * The commands for daily work against one real agent: they share their options, and accept the names that
 * they print.
 */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AgentHarness } from '../agent-harness.ts';
import { rollcall } from './harness.ts';

const harness = new AgentHarness(afterAll);
const run = (line: string, linesMax?: number) =>
  rollcall(line.split(' '), { ROLLCALL_HTTP_ADDR: harness.url }, linesMax);

beforeAll(async () => {
  harness.write(`services: [{name: shop, checks: [{ttl: 10m, status: critical, start_period: 0s}]}]
checks: [{id: disk, ttl: 10m, status: passing}]`);
  await harness.start();
  await harness.request('PUT', '/v1/agent/check/fail/service:shop');
  await vi.waitFor(async () => expect((await run('problems')).out).toContain('service:shop'), {
    timeout: 60_000,
  });
});

test.each([
  ['checks', '_agent_alive', 'serfHealth'],
  ['checks _agent_alive', 'Agent alive', 'disk'],
  ['checks serfHealth', '_agent_alive', 'serfHealth'],
  ['checks --service shop', 'service:shop', 'disk'],
  ['checks web-1/shop/service:shop', 'service:shop', 'disk'],
  ['history web-1/shop/service:shop', 'service:shop', 'disk'],
  ['history web-1/_agent_alive', 'web-1: alive', 'disk'],
  ['notify explain web-1/_agent_alive', 'If node web-1 fails', 'disk'],
  ['problems web-1', 'web-1/service:shop', "Service 'shop' check"],
  ['problems --service shop', 'web-1/service:shop', "Service 'shop' check"],
  ['problems disk', 'Matching problems: none', 'shop'],
  ['problems --status warning', 'Matching problems: none', 'shop'],
  ['events --since 1h', 'node.joined', 'serfHealth'],
  ['events --since 1h --last 1', 'web-1', 'node.joined'],
  ['events shop', 'service:shop', 'disk'],
  ['events web-1/shop/service:shop', 'service:shop', 'disk'],
  ['events --check _agent_alive', 'node.joined', 'disk'],
])('rollcall %s prints %s, and not %s', async (line, wanted, unwanted) => {
  const result = await run(line);
  expect(result).toEqual({ code: 0, out: expect.stringContaining(wanted), error: '' });
  expect(result.out).not.toContain(unwanted);
});

test("Consul's endpoints keep Consul's names", async () => {
  const names = (await harness.request('GET', '/v1/health/node/web-1')).json<Array<{ Name: string }>>();
  expect(names.map(({ Name }) => Name).sort()).toEqual([
    'Serf Health Status',
    "Service 'shop' check",
    'disk',
  ]);
});

test('events leaves out what is not in the period, and --follow begins with what is', async () => {
  expect(await run('events --until 1h')).toEqual({ code: 0, out: '', error: '' });
  expect(await run('events --since 2999-01-01')).toEqual({
    code: 0,
    out: '',
    error: expect.stringContaining('in the future'),
  });
  expect((await run('events --follow --since 1h', 2)).out).toContain('node.joined');
});

test.each([
  ['problems wbe-1', 'did you mean "web-1"?'],
  ['problems --service shpo', 'did you mean "shop"?'],
  ['checks --check dsik', 'did you mean "disk"?'],
  ['checks --local --check dsik', 'did you mean "disk"?'],
  ['checks --local --service shpo', 'did you mean "shop"?'],
  ['members wbe-1', 'did you mean "web-1"?'],
  ['targets list', 'Use: rollcall targets'],
  ['why shop', '`rollcall history shop`'],
])('rollcall %s fails with %s', async (line, advice) => {
  expect(await run(line)).toMatchObject({ code: 1, error: expect.stringContaining(advice) });
});

test('a silence for _agent_alive applies to the host, and one for a wildcard does not', async () => {
  const add = async (check: string) => (await run(`silence add --check ${check} --for 1m --reason test`)).out;
  expect(await add('_agent_alive')).toMatch(/ 1 nodes? and 0 checks/);
  expect(await add('*')).toMatch(/ 0 nodes and 2 checks/);
});

test('remove deletes only the named definitions, and nothing if a name is wrong', async () => {
  const file = join(mkdtempSync(join(harness.folder, 'files-')), 'a.yaml');
  writeFileSync(
    file,
    `targets: [{name: blog, checks: [{id: a, interval: 1m, tcp: "127.0.0.1:1"}]}]
fleet_checks: [{id: busy, load: true, interval: 1m}]
cron_jobs: [{name: backup, every: 1d}, {name: cleanup, every: 1d}]
notify:
  receivers: [{name: ops, type: webhook, url: "http://127.0.0.1:1/"}]
  routes:
    - {match: {check: "_agent_*"}, receiver: ops}
    - {match: {check: _agent_alive}, receiver: ops}
    - {match: {check: [Agent liveness, shop]}, receiver: ops}`,
  );
  expect(await run(`apply ${file}`)).toMatchObject({
    code: 0,
    error: expect.not.stringContaining('there is no check'),
    out: expect.not.stringContaining('there is no check'),
  });
  const before = await run('export');
  expect((await run('force-leave blog')).error).toContain('`rollcall remove target blog`');
  expect((await run('remove cron-job backup claenup')).error).toContain('did you mean "cleanup"?');
  expect((await run('remove target backup')).error).toContain('it is a cron job');
  expect((await run('remove website blog --dry-run')).out).toBe('Would remove target blog.\n');
  expect(await run('export')).toEqual(before);

  for (const what of ['target blog', 'check busy', 'cron-job backup']) await run(`remove ${what} --by ada`);
  expect((await harness.request('GET', '/v1/apply')).json()).toMatchObject({
    fleet_checks: [],
    targets: [],
    cron_jobs: [{ name: 'cleanup' }],
    notify: { receivers: [{ name: 'ops' }] },
  });
  expect((await run('events --kind definitions.applied')).out).toContain('ada removed target blog');
});

test('the name of a check does not hide the failures of its items', async () => {
  await harness.request('PUT', '/v1/agent/check/register', { ID: 'disk:/var', Name: 'var', TTL: '10m' });
  await expect.poll(async () => (await run('checks disk')).out).toContain('disk:/var');
  for (const name of ['disk', 'web-1/disk'])
    expect((await run(`history ${name}`)).out).toContain('disk:/var');
  const filter = /--filter '(.*)'/.exec((await run('events disk --since 1h')).error)![1]!;
  expect((await rollcall(['events', '--http-addr', harness.url, '--filter', filter])).out).toContain(
    'disk:/var',
  );
});

test.each([
  ['web', 'web-1'],
  ['wbe-1', 'web-1'],
  ['dsik', 'web-1/disk'],
  ['web-1/dsik', 'disk'],
])('notify explain %s suggests %s', async (name, meant) => {
  expect((await run(`notify explain ${name}`)).error).toContain(`did you mean "${meant}"?`);
});

test('notify explain takes a device for its only check', async () => {
  const file = join(mkdtempSync(join(harness.folder, 'files-')), 'nas.yaml');
  writeFileSync(file, 'targets: [{name: nas, checks: [{id: ping, tcp: "127.0.0.1:1", interval: 1h}]}]');
  await run(`apply ${file}`);
  expect((await run('notify explain nas')).out).toContain('If nas/ping fails');
  await run('remove target nas');
});

test('notify explain accepts the name of a service that fails on one node', async () => {
  expect((await run('notify explain shop')).out).toContain('If web-1/');
});
