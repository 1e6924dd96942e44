/** `apply`, `export`, `targets` and `cron-jobs` against one real agent, as with `--dev`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { ApiDefinition } from '../../../../proto/schema/api/definitions.ts';
import { serveForFile } from '../../../http/serve.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../harness.ts';

const secret = '11111111-2222-3333-4444-555555555555';
const harness = new AgentHarness(afterAll);
const { url: siteUrl } = await serveForFile(({ url, body }) => {
  if (url.startsWith('/echo')) return { status: 500, body };
  if (url === '/moved') return { status: 302, headers: { Location: `${harness.url}/v1/status/leader` } };
  return { status: url === '/down' ? 503 : 200 };
});

const run = (...argv: string[]) => rollcall([...argv, '--http-addr', harness.url, '--token', secret]);
const outputOf = (...argv: string[]) => expect.poll(async () => (await run(...argv)).out, { interval: 100 });

function apply(text: string, ...flags: string[]) {
  const file = join(harness.folder, 'fleet.yml');
  writeFileSync(file, text);
  return run('apply', file, '--by', 'ann', ...flags);
}

beforeAll(async () => {
  harness.write(`
acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${secret}}}
enable_script_checks: true
applied_checks: {allow: [file]}
notify: {page_url: "https://mon.example.com"}
node_meta: {role: web}
services: [{name: shop}]`);
  await harness.start();
  const dryRun = () => apply('fleet_checks: [{id: d, disk: /, interval: 1m}]', '--dry-run');
  await vi.waitFor(async () => expect((await dryRun()).out).toContain('1 host'), { timeout: 60_000 });
});

test('an error in a file is reported with line and key, and nothing is applied', async () => {
  const { code, error } = await apply(
    'fleet_checks:\n  - {id: a, disk: /, interval: 1m}\n  - {id: b, disk: /, intervall: 1m}\n',
  );
  expect(code).toBe(1);
  expect(error).toMatch(
    /fleet\.yml:3:22: error: fleet_checks\[1\]\.intervall: is not a known key \(did you mean "interval"\?\)/,
  );
  expect(await apply('# nothing\n', '--prune')).toMatchObject({
    code: 1,
    error: expect.stringContaining('fleet.yml: error: is empty'),
  });
  expect((await run('export')).out).toBe('fleet_checks: []\ntargets: []\ncron_jobs: []\n');
});

test('a dry run shows differences and hosts without passwords, and an export applies without a change', async () => {
  const file = (interval: string, password: string, role: string) => `
defaults: {check: {interval: ${interval}}}
fleet_checks:
  - {id: site, select: {meta: {role: ${role}}}, http: "${siteUrl}", header: {X-Token: [${password}]}}`;
  expect((await apply(file('1m', 'first-secret', 'web'))).out).toMatch(
    /^\+ fleet check site, on 1 host: web-1\nApplied as event \d+: 1 added/,
  );
  const dry = await apply(file('2m', 'second-secret', 'wbe'), '--dry-run');
  expect(dry.out).toContain(
    '~ fleet check site, removed from 1 host: web-1\n    select.meta.role: web → wbe\n',
  );
  expect(dry.out).toContain(
    'header.X-Token[0]: (hidden) → (hidden, changed)\n    interval: 1m → 2m\nDry run',
  );
  expect(dry.error).toContain('warning: fleet_checks site: no host matches its selector');
  expect((await apply((await run('export')).out)).out).toBe('No differences (1 unchanged).\n');
  await outputOf('events', '--kind', 'definitions.applied').toMatch(/ann added fleet check site/);
  await apply(file('1m', 'first-secret', 'wbe'));
  expect((await apply(file('1m', 'first-secret', 'web'))).out).toContain('site, added to 1 host: web-1\n');
});

test('script settings do not let applied checks run programs or reach the API, and a failing one leaves discovery alone', async () => {
  const { error } = await apply(
    `
defaults: {check: {interval: 1s}}
fleet_checks:
  - {id: program, args: [/bin/true]}
  - {id: direct, http: "${harness.url.replace('127.0.0.1', 'localhost')}/v1/status/leader"}
  - {id: redirect, http: "${siteUrl}/moved"}
  - {id: proxied, http: "${harness.url}/v1/status/leader", proxy: "${siteUrl}"}
  - {id: down, http: "${siteUrl}/down"}`,
    '--prune',
  );
  expect(error).toContain('fleet_checks program: will not run on web-1');
  await outputOf('checks', 'program').toMatch(/^warning .* not run: .*allow: \[programs\]/m);
  for (const id of ['direct', 'redirect', 'proxied'])
    await outputOf('checks', id).toMatch(/^warning .* not run: .*allow: \[agent_api\]/m);
  await outputOf('checks', 'down').toMatch(/^critical/m);
  expect((await run('ack', 'web-1')).error).toMatch(/is alive\. Name one of .*web-1\/down/);
  const headers = { 'X-Consul-Token': secret };
  expect(
    (await harness.request('GET', '/v1/health/service/shop?passing', undefined, headers)).json(),
  ).toHaveLength(1);
  expect(
    (await harness.request('PUT', '/v1/agent/check/deregister/down', undefined, headers)).text,
  ).toContain('is a fleet check');
});

test('one agent checks a target, which has evidence, measured values and maintenance like any node', async () => {
  await apply(
    `targets: [{name: blog, checks: [{id: home, http: "${siteUrl}/down", interval: 1s}, {id: port, tcp: "${new URL(siteUrl).host}", interval: 1s}]}]`,
    '--prune',
  );
  await outputOf('targets').toMatch(/^blog +home +critical +web-1$/m);
  await outputOf('targets').toMatch(/ port +passing +web-1$/m);
  expect((await run('why', 'blog')).out).toMatch(
    /^blog\/home became critical at .*\n {2}web-1: critical: 503/,
  );
  expect((await run('problems')).out).toContain('1 of 1 host alive');
  const valuesOf = async (check: string) => {
    const path = `/v1/health/values/blog?check=${check}`;
    return (await harness.request('GET', path, undefined, { 'X-Consul-Token': secret })).json<{
      Values: unknown[];
    }>().Values;
  };
  expect(await valuesOf('home')).toEqual([]);
  expect(await valuesOf('port')).toMatchObject([
    { Periods: [60, 600, 3_600, 86_400].map((StepSeconds) => ({ StepSeconds })) },
  ]);
  expect((await run('ack', 'blog')).code).toBe(0);
  await outputOf('events', '--kind', 'incident.acknowledged', '--format', 'json').toMatch(
    /"blog".*"home".*"AccessorID":"[\da-f-]{36}"/,
  );
  expect((await run('force-leave', 'blog')).error).toContain('`rollcall remove target blog`');
  await run('maint', '--enable', '--node', 'blog', '--reason', 'moving');
  await outputOf('events', '--node', 'blog').toMatch(/maintenance\.started .* moving/);
  expect((await harness.request('GET', '/v1/targets')).json()).toEqual([]);
});

test('the URL of a cron job needs no token, takes a log of any size, and ends with the job', async () => {
  await apply('cron_jobs: [{name: backup, cron: "0 3 * * *"}]', '--prune');
  expect((await run('acl', 'token', 'create', '--cron-job', 'bakup', '--cron-job', 'backup')).error).toBe(
    'warning: there is no cron job "bakup": did you mean "backup"?\n',
  );
  const url = (await run('cron-jobs', 'backup')).out.trim();
  const status = async (end: string, init?: RequestInit) => (await fetch(url + end, init)).status;
  expect([await status('/start', { method: 'HEAD' }), await status('/256'), await status('x')]).toEqual([
    200, 400, 404,
  ]);
  expect(await status('/2', { method: 'POST', body: `${'copying\n'.repeat(300_000)}disk full` })).toBe(200);
  expect(JSON.parse((await run('cron-jobs', '--format', 'json')).out)).toMatchObject([
    {
      Status: 'critical',
      Output: expect.stringMatching(/^The job failed with exit code 2 after .*disk full$/s),
    },
  ]);
  for (const query of [
    '?success=false&error=disk+full',
    '?rid=a&rid=b',
    '?rid=',
    '?delay_ms=-1',
    '?delay_ms=1800000000',
  ])
    expect(await status(query, { method: 'POST' })).toBe(400);
  await apply('cron_jobs: [{name: backup, cron: "0 3 * * *", post_only: true}]');
  expect([await status(''), await status('', { method: 'HEAD' })]).toEqual([403, 403]);
  expect((await run('cron-jobs')).out).toMatch(/^backup +critical/m);
  expect(await status('?rid=7', { method: 'POST' })).toBe(200);
  expect((await run('cron-jobs')).out).toMatch(/^backup +passing +0 3 \* \* \* /m);
  expect(JSON.parse((await run('cron-jobs', '--format', 'json')).out)[0].Runs).toMatchObject([
    { Result: 'succeeded', Seconds: null },
    { Result: 'failed', ExitCode: 2, Seconds: expect.any(Number) },
  ]);
  expect(await status('/fail?delay_ms=60000', { method: 'POST' })).toBe(200);
  expect((await run('cron-jobs')).out).toMatch(/^backup +passing/m);
  expect((await run('checks')).out).toMatch(/^passing +backup +cron job +run /m);
  await apply('cron_jobs: []', '--prune');
  expect((await run('report', '--kind', 'job')).out).toMatch(/^Cron job +Uptime .*\nbackup \(removed\) /m);
  expect(await status('')).toBe(404);
});

test('a title in place of a name gets the name as a suggestion, and maint names a running plan', async () => {
  await apply('cron_jobs: [{name: import, title: "Stock (example.eu)", every: 1h}]', '--prune');
  const plan = ['silence', 'add', '--maintenance', '--for', '1h', '--reason', 'move', '--node'];
  for (const command of [plan, ['cron-jobs'], ['checks']])
    expect((await run(...command, 'Stock (example.\u200beu)')).error).toMatch(/did you mean "import"\?\n$/);
  await run(...plan, 'import');
  const shown = async () => (await run('maint', '--disable', '--node', 'import')).out;
  await expect.poll(shown).toMatch(/Nobody is notified about import until 2.*: move \(planned/);
  await run(.../`rollcall (.*?)`/.exec(await shown())![1]!.split(' '));
  await expect.poll(shown).not.toContain('Nobody');
  await apply('cron_jobs: []', '--prune');
});

test('the URL of a cron job takes the parameters of Uptime Kuma', async () => {
  await apply('cron_jobs: [{name: import, every: 1h}]', '--prune');
  const url = (await run('cron-jobs', 'import')).out.trim();
  for (const [end, Status, output] of [
    ['?status=up&msg=OK&ping=', 'passing', /OK$/],
    ['?status=down&msg=disk+full&ping=12', 'critical', /disk full$/],
    [`?status=&msg=${url}`, 'passing', /ping\/\W/],
    ['?status=down&msg=db%20&%20files%20failed', 'critical', /db$/],
    ['?status=up&msg=Backup%20&%20prune%20done&ping=', 'passing', /Backup$/],
    ['/0?status=UP', 'critical', /fail/],
    ['/3?status=up', 'critical', /exit code 3/],
  ] as const) {
    expect((await fetch(url + end)).status).toBe(200);
    const [job] = JSON.parse((await run('cron-jobs', '--format', 'json')).out);
    expect(job).toMatchObject({ Status, Output: expect.stringMatching(output) });
  }
  await apply('cron_jobs: []', '--prune');
});

test.each([
  'http: "http://u:VALUE@127.0.0.1:9/?token=VALUE"',
  'http: "http://127.0.0.1:9/", method: POST, body: "password=VALUE"',
  'args: [/bin/true, --password, "VALUE"]',
  'snmp: "127.0.0.1:9", snmp_oid: 1.3.6.1.2.1.1.3.0, snmp_community: "VALUE"',
])('only export --with-secrets shows the secret in {%s}', async (keys) => {
  const file = (value: string) => `fleet_checks: [{id: a, interval: 1h, ${keys.replaceAll('VALUE', value)}}]`;
  expect(await apply(file(`\${file:/secret}`))).toMatchObject({ code: 0 });
  const results = [await apply(file('SEKRET1'), '--format', 'json'), await apply(file('SEKRET2'))];
  const exported = await run('export');
  expect(exported.error).toContain('--with-secrets');
  expect((await apply(exported.out)).out).toContain('No differences');
  expect((await run('export', '--with-secrets')).out).toContain('SEKRET2');
  results.push(
    exported,
    await run('remove', 'check', 'a', '--format', 'json'),
    await run('events', '--format', 'json'),
  );
  expect(JSON.stringify(results)).not.toContain('SEKRET');
});

test('doctor and notify status report a failed heartbeat until one succeeds', async () => {
  await apply(`notify: {heartbeat: {url: "${siteUrl}/down"}}`);
  await outputOf('notify', 'status').toContain('heartbeat URL failed: HTTP 503');
  expect((await run('doctor')).out).toMatch(/^warning +heartbeat .*HTTP 503/m);
  await apply(`notify: {heartbeat: {url: "${siteUrl}"}}`);
  await outputOf('notify', 'status').not.toContain('heartbeat');
});

test('a silence without a pattern is answered with the options', async () => {
  expect((await run('silence', 'add', '--for', '1h', '--reason', 'x')).error).toContain('--node, --service');
});

const ask = (method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: object) =>
  harness.request(method, `/v1/definitions${path}`, body, { 'X-Consul-Token': secret });

test('the page adds, changes and pauses a website, and its YAML takes the website over', async () => {
  const shop = (interval: unknown) => ({
    Kind: 'targets',
    Definition: {
      name: 'shop',
      checks: [{ id: 'home', http: siteUrl, interval, header: { 'X-Token': ['SEKRET3'] } }],
    },
  });
  expect((await ask('POST', '', shop(30))).json()).toMatchObject({
    Errors: [{ Path: ['checks', 0, 'interval'] }],
  });
  const added = (await ask('POST', '?by=eve', shop('1m'))).json<ApiDefinition>();
  expect(added).toMatchObject({ Owner: 'page', ChangedBy: 'eve', Paused: false });
  expect((await ask('POST', '', shop('1m'))).json()).toMatchObject({ Errors: [{ Path: ['name'] }] });
  const { YAML } = (await ask('PUT', `/shop?cas=${added.Revision}`, shop('2m'))).json<ApiDefinition>();
  expect((await ask('PUT', `/shop?cas=${added.Revision}`, shop('3m'))).status).toBe(409);
  await ask('PUT', '/pause/shop?enable=true');
  await apply('targets: []', '--prune');
  expect((await run('targets')).out).toMatch(/^shop +home +paused/m);
  expect(await run('export')).toMatchObject({
    out: expect.stringContaining('# Added on the web page.\n  - name: shop'),
    error: expect.stringContaining('takes over shop'),
  });
  expect((await run('export', '--only-files')).out).toContain('targets: []');
  for (const flags of [['--dry-run'], []]) {
    expect(await apply(YAML, ...flags)).toMatchObject({
      out: expect.stringMatching(/^~ target shop: the file takes it over from the web page\n\S/),
      error: expect.stringContaining('the pause continues'),
    });
  }
  expect(JSON.stringify([added, YAML])).not.toContain('SEKRET3');
  expect((await run('export', '--with-secrets')).out).toContain('SEKRET3');
  const taken = (await ask('GET', '/shop')).json<ApiDefinition>();
  expect(taken).toMatchObject({ Owner: 'file', ChangedBy: 'ann' });
  expect((await ask('DELETE', `/shop?cas=${taken.Revision}`)).status).toBe(409);
  expect((await harness.request('GET', '/v1/definitions')).json()).toEqual([]);
});

test('the URL in the crontab line of a new job works until the page removes the job', async () => {
  const body = { Kind: 'cron_jobs', Definition: { name: 'report', every: '1h' } };
  const { Crontab, Revision } = (await ask('POST', `?base=${harness.url}`, body)).json<ApiDefinition>();
  const url = /--url (\S+)/.exec(Crontab)![1]!;
  expect((await fetch(url)).status).toBe(200);
  await ask('DELETE', `/report?cas=${Revision}`);
  expect((await fetch(url)).status).toBe(404);
});

test('the test of an unsaved receiver has the limits of an applied one, and shows no secret', async () => {
  const send = async (keys: object) => {
    const receiver = { name: 'hook', type: 'webhook', url: `${siteUrl}/echo`, ...keys };
    return (
      await harness.request('PUT', '/v1/notify/test-unsaved', receiver, { 'X-Consul-Token': secret })
    ).json();
  };
  const refusedAt = (key: string, right: string) => ({
    Errors: [{ Path: [key], Message: expect.stringContaining(`applied_checks.allow: [${right}]`) }],
  });
  expect(await send({ body: `\${env:HOME}` })).toEqual(refusedAt('body', 'env'));
  expect(await send({ tls_key_file: '/etc/hostname' })).toEqual(refusedAt('tls_key_file', 'key_files'));
  expect(await send({ url: `${harness.url}/v1/kv/x` })).toEqual(refusedAt('url', 'agent_api'));
  expect(await send({ url: harness.url.replace('127.0.0.1', 'localhost') })).toMatchObject([
    { Delivered: false, Answer: expect.stringContaining('agent_api') },
  ]);
  const file = join(harness.folder, 'long-secret');
  writeFileSync(file, 'SEKRET4'.repeat(100));
  expect(await send({ body: { link: `\${url}`, value: `\${file:${file}}` } })).toMatchObject([
    { Answer: 'HTTP 500: {"link":"https://mon.example.com","value":"(hidden)"}' },
  ]);
});

test('a receiver of the page is in no answer with its secret, is exported, and is removed by a command', async () => {
  const Definition = {
    name: 'shop',
    type: 'webhook',
    url: `${siteUrl}/echo/SEKRET5`,
    body: { link: `\${url}` },
  };
  const body = { Kind: 'receivers', Definition };
  const answers = [
    await ask('POST', '?dry-run', body),
    await ask('POST', '?by=eve', body),
    await ask('GET', '/shop?kind=receivers'),
  ].map((answer) => answer.json<ApiDefinition>());
  for (const answer of answers) expect(answer.YAML).toMatch(/^notify:\n +receivers:\n.*url: \(hidden\)/s);
  expect(JSON.stringify(answers)).not.toContain('SEKRET5');
  // The server's own `page_url` still applies.
  expect((await run('notify', 'test', 'shop')).out).toContain('{"link":"https://mon.example.com"}');
  expect((await run('export')).out).toMatch(/# Added on the web page.\n +- name: shop\n +type: webhook/);
  await apply(`notify: {heartbeat: {url: "${siteUrl}"}}`, '--for-page');
  expect((await run('export')).error).toContain('shop, the heartbeat from the web page');
  const { out } = await run('export', '--only-files');
  expect(out).toContain('name: shop');
  expect(out).not.toMatch(/receivers|heartbeat/);
  expect(await apply(out, '--prune')).toMatchObject({
    out: expect.stringContaining('No differences'),
    error: expect.not.stringContaining('notify: files'),
  });
  expect(await run('remove', 'receiver', 'shop', '--by', 'ann')).toMatchObject({
    out: 'Removed receiver shop.\n',
    error: expect.stringContaining('nobody is notified'),
  });
  const events = (await run('events', '--kind', 'definitions.applied')).out;
  expect(events).toMatch(/eve added receiver shop on the web page.*ann removed receiver shop/s);
});

test('remove warns if the status page names the cron job', async () => {
  await apply(`
cron_jobs: [{name: public, title: Büro, every: 1h}]
status_page: {groups: [{name: All, services: [{node: public}]}]}`);
  expect((await ask('GET', '/public')).json()).toMatchObject({ Published: true });
  expect((await run('remove', 'cron-job', 'public')).error).toContain(
    'warning: the status page names public',
  );
});
