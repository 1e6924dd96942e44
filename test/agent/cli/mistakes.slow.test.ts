/**
 * Mistakes of new users, each made with the real commands against one real agent. Every answer must say what
 * to do.
 */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the configuration files under test contain such variables
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AgentHarness } from '../agent-harness.ts';
import { ask, fakeAgent, rollcall } from './harness.ts';

const agentConfig = `
node_meta: {role: web}
services: [{name: shop}]
checks: [{id: disk, ttl: 10m, status: passing}]
`;
const harness = new AgentHarness(afterAll);

const run = (...argv: string[]) => rollcall([...argv, '--http-addr', harness.url]);

/** Writes a file into a new folder, and returns the folder. */
function folderWith(text: string, name = 'a.yaml'): string {
  const folder = mkdtempSync(join(harness.folder, 'files-'));
  writeFileSync(join(folder, name), text);
  return folder;
}

const dryRun = (text: string) => run('apply', '--dry-run', folderWith(text));
const validate = (text: string, name?: string) => rollcall(['validate', folderWith(text, name)]);

const fleetCheck = (keys: string) => `fleet_checks: [{id: a, interval: 1m, ${keys}}]`;
const target = (keys: string, check = 'tcp: "192.0.2.1:22"') =>
  `targets: [{name: nas, checks: [{id: a, interval: 1m, ${check}}], ${keys}}]`;
const job = (keys: string) => `cron_jobs: [{name: backup, ${keys}}]`;
const server = 'server: true\nbootstrap_expect: 1\n';
const receivers = 'receivers: [{name: ops, type: webhook, url: "http://192.0.2.1/"}]';
const routes = (list: string) => `${server}notify: {${receivers}, routes: [${list}]}`;
const byDefault = ['ops', 'pager'].map(
  (name) => `{name: ${name}, type: webhook, url: "http://192.0.2.1/${name}", default: true}`,
);
const withDefaults = (keys: string) =>
  `${server}notify: {receivers: [${byDefault}], routes: [{receiver: ops, ${keys}}]}`;

beforeAll(async () => {
  harness.write(agentConfig);
  await harness.start();
  const registered = async () =>
    (await dryRun(job('every: 1h, depends_on: [{service: shop}, {node: web-1, check: disk}]'))).error;
  await vi.waitFor(async () => expect(await registered()).toBe(''), { timeout: 60_000 });
});

test.each([
  [target('', 'http: example.com'), 'must be a URL that begins with http:// or https://'],
  [fleetCheck('disk: /, intervall: 1m'), 'did you mean "interval"?'],
  [target('', 'disk: /'), 'put it into fleet_checks'],
  [target('').replace('nas', 'web-1'), 'choose another name'],
  [job('every: 1w'), 'such as "30s", "1h30m" or "7d"'],
  [job('schedule: "0 3 * * *"'), 'did you mean "cron"?'],
  [job('timeout: 1h'), 'did you mean "every"?'],
  [job('cron: "0 3 * * *", tz: UTC'), 'did you mean "timezone"?'],
  [job('every: 1h, command: backup.sh'), 'let the job report to the URL'],
  [job('every: 1h, channels: "*"'), 'write receivers: [NAME]'],
  [job('every: 1h, colour: red'), 'the keys here are name, title, meta,'],
  [target('', 'ping: 192.0.2.1'), 'did you mean "icmp"?'],
  [target('', 'url: "http://a/"'), 'did you mean "http"?'],
  [target('', 'hostname: a'), 'tcp: HOST:PORT'],
  [target('', 'http: "http://a/", keyword: Welcome'), 'assert: {body: TEXT}'],
  [target('', 'http: "http://a/", ignoreTls: true'), 'did you mean "tls_skip_verify"?'],
  [target('', 'http: "http://a/", maxretries: 3'), 'did you mean "failures_before_critical"?'],
  [target('parents: switch-1'), 'depends_on: [{node: switch-1}]'],
  [target('url: "http://a/"'), 'checks: [{id: home, http: URL'],
  [fleetCheck('check_command: check_load'), 'args: [PROGRAM'],
  [fleetCheck('load: true, hostgroup_name: web'), 'select: {meta: {role: web}}'],
  [fleetCheck('disk: /, warning: 20%, critical: 10%'), 'percent used: for "less than 10 % free", write 90%'],
  [fleetCheck('memory: true, critical: 500MB'), 'Thresholds are percent used'],
  [receivers, 'belongs under the key notify'],
  ['services: [{name: shop}]', 'into a file in /etc/rollcall.d on the host'],
  [target('', 'tls: "https://example.com/"'), 'leave out the scheme and the path'],
  [fleetCheck('args: check_load -w 5'), 'write one item for each word'],
  [target('group: Office'), 'write labels: {group: Office}'],
  [target('depends_on: router'), 'write depends_on: [{node: NAME}]'],
  [job('cron: "0 3 * * *", ttl: 1h'), 'grace: 1h for the time by which a run may be late'],
  ['monitors: []', 'did you mean "targets"?'],
])('apply refuses %s with one error', async (text, advice) => {
  const { code, error } = await dryRun(text);
  expect(error).toContain(advice);
  expect(
    error.split('\n').filter((line) => line !== '' && !line.includes('nothing was applied')),
  ).toHaveLength(1);
  expect(code).toBe(1);
});

test.each([
  [fleetCheck('disk: /, critical: 10%'), 'for "less than 10 % free", write 90%'],
  [fleetCheck('disk: /, warning: 20%'), 'for "less than 20 % free", write 80%'],
  [fleetCheck('args: ["/usr/lib/nagios/plugins/check_load -w 5"]'), 'write one item for each word'],
  [fleetCheck('args: ["/bin/ls /var/backups"]'), 'write one item for each word'],
  [fleetCheck('args: [mountpoint, /a, "&&", mountpoint, /b]'), '[sh, -c, "COMMAND"]'],
  [fleetCheck('args: [check_ssh, $HOSTADDRESS$]'), '$HOSTADDRESS$ is a macro of Nagios'],
  [fleetCheck('args: [./check.sh]'), './check.sh is relative to /'],
  [fleetCheck('load: true, depends_on: [{check: a}]'), 'depends on itself: check a → check a'],
  [
    `${target('depends_on: [{node: backup}]')}\n${job('every: 1h, depends_on: [{node: nas}]')}`,
    'nas → backup → nas',
  ],
  [fleetCheck('args: [/bin/true]'), 'needs applied_checks.allow: [programs] on the host'],
  [fleetCheck('http: "http://a/", header: {Key: ["${API_KEY}"]}'), 'write ${env:API_KEY}'],
  ['fleet_checks: [{id: disk, disk: /, interval: 1m}]', 'give the fleet check another id'],
  [fleetCheck('load: true, select: {meta: {role: wbe}}'), 'no host has the role "wbe": did you mean "web"?'],
  [fleetCheck('load: true, select: {meta: {rloe: web}}'), 'key "rloe": did you mean "role"?'],
  [fleetCheck('load: true, select: {node: [web-1, wbe-1]}'), 'name "wbe-1": did you mean "web-1"?'],
  [fleetCheck('load: true, select: {node: "!wbe-1"}'), 'name "wbe-1": did you mean "web-1"?'],
  [fleetCheck('load: true, service_id: shpo'), '"shpo": did you mean "shop"?'],
  [fleetCheck('load: true, depends_on: [{check: dsik}]'), 'check "dsik": did you mean "disk"?'],
  [fleetCheck('alias_node: wbe-1'), 'alias_node: there is no node "wbe-1"'],
  [target('depends_on: [{node: wbe-1}]'), 'there is no node "wbe-1": did you mean "web-1"?'],
  [target('meta: {depends_on: "web-1, router"}'), 'there is no node "router": correct the name'],
  [target('from: {spread: rloe}'), 'did you mean "role"?'],
  [target('from: {select: {node: wbe-1}}'), 'did you mean "web-1"?'],
  [job('every: 1h, depends_on: [{service: shpo}]'), 'there is no service "shpo": did you mean "shop"?'],
  [
    job('every: 1h, depends_on: [{node: web-1, check: dsik}]'),
    'web-1 has no check "dsik": did you mean "disk"?',
  ],
  [`${target('')}\n${job('every: 1h, depends_on: [{node: nsa}]')}`, 'did you mean "nas"?'],
])('a dry run warns about %s', async (text, advice) => {
  expect(await dryRun(text)).toMatchObject({ code: 0, error: expect.stringContaining(advice) });
});

test.each([
  job('every: 7d, grace: 1d12h'),
  fleetCheck('file_age: /var/backups/db, critical: 2d, select: {node: "web-*", meta: {role: web}}'),
  `${target('depends_on: [{node: web-1, service: shop}]')}\n${job('every: 1h, depends_on: [{node: nas, check: a}]')}`,
  'fleet_checks: [{id: a, load: true, interval: 1m}, {id: b, disk: /, interval: 1m, depends_on: [{check: a}]}]',
])('a dry run has no warning about %s', async (text) => {
  expect(await dryRun(text)).toMatchObject({ code: 0, error: '' });
});

test.each([
  [fleetCheck('disk: /'), 1, 'put them into a file for `rollcall apply`'],
  [job('every: 1d'), 1, 'validate that file without the files of an agent'],
  ['checks: [{id: a, ttl: 10m, cron: "0 3 * * *"}]', 1, 'has no effect with ttl'],
  ['checks: [{id: a, args: [/bin/true], interval: 1m}]', 1, 'set enable_local_script_checks: true'],
  [
    `${server}notify: {receivers: [{name: a, type: pagerduty, routing_key: "\${PD_KEY}"}]}`,
    1,
    'write ${env:PD_KEY}',
  ],
  [`${server}notify: {receivers: [{name: a, type: slack, url: $SLACK_URL}]}`, 1, 'write ${env:NAME}'],
  [`${server}notifications: {}`, 1, 'write notify: {receivers:'],
  [routes('{receiver: ops, repeat_interval: 1h}'), 1, 'did you mean "repeat"?'],
  [routes('{receiver: ops, match: {labels: {team: shop}}}'), 0, 'no errors, no warnings'],
  [
    `${server}notify: {receivers: [{name: a, type: slack, url: "https://example.com", default: false}]}`,
    1,
    'nobody would be notified of the failures that no route selects: give a receiver `default: true`, or end the routes',
  ],
  [`notify: {${receivers}}`, 0, 'store it with `rollcall apply`'],
  [
    withDefaults('escalate_after: 15m, escalate_to: pager'),
    0,
    '"pager" is notified at once, because it has `default: true`',
  ],
  [withDefaults('hours: "09:00-17:00"'), 0, '"ops" gets all critical problems at all hours'],
  [withDefaults('delay: 1m'), 0, 'no errors, no warnings'],
  [routes('{receiver: ops, repeat: 1d}'), 0, 'no errors, no warnings'],
  ['reconnect_timeout: 3d', 0, 'no errors, no warnings'],
  [
    'enable_local_script_checks: true\nchecks: [{id: a, interval: 1m, args: [sh, -c, "ls ${HOME} | wc"]}, {id: b, interval: 1m, args: [/opt/My App/check]}]',
    0,
    'no errors, no warnings',
  ],
])('validate answers %s', async (text, code, advice) => {
  // Without `bind_addr`, the result would depend on the network interfaces of this machine.
  const result = await validate(`${text}\nbind_addr: 127.0.0.1`);
  expect(result).toMatchObject({ code, out: expect.stringContaining(advice) });
});

test('validate names a file that is skipped', async () => {
  expect((await validate('checks: []', 'checks.conf')).out).toMatch(
    /checks\.conf: warning: is skipped.*rename it/,
  );
});

test.each([
  ['events --kind node.down', 'node.failed'],
  ['checks wbe-1', 'did you mean "web-1"?'],
  ['report --month november', 'such as 2026-11'],
  ['events --kind problem', "'problem.*' selects every problem"],
  ['events --status down', 'no event changes to "down"'],
  ['report wbe-1', 'did you mean "web-1"?'],
  ['targets web-1', 'web-1 is a host, not a website or device: run `rollcall checks web-1`'],
  ['cron-jobs web-1', 'web-1 is a host, not a cron job'],
  ['check run web-2/disk', 'For another host, run the command there'],
  ['nodes', 'did you mean "members"?'],
  ['downtime', 'did you mean "silence"?'],
])('rollcall %s says what to type', async (line, advice) => {
  const { code, error } = await run(...line.split(' '));
  expect(error).toContain(advice);
  expect(code).not.toBe(0);
});

test('a receiver that no route names gets the sample', async () => {
  const hook = await fakeAgent(() => ({}));
  const fresh = `{name: fresh, type: webhook, url: "http://${hook.address}/"}`;
  const folder = folderWith(routes('{receiver: ops}').replace('receivers: [', `receivers: [${fresh}, `));
  expect(await rollcall(['notify', 'test', 'fresh', '-c', folder])).toMatchObject({
    code: 0,
    error: expect.stringContaining('no route names "fresh"'),
  });
  expect(hook.requests).toHaveLength(1);
});

test('the API reads days, and answers in the format of Go', async () => {
  const created = await harness.request('PUT', '/v1/session/create', { TTL: '1d' });
  const info = await harness.request('GET', `/v1/session/info/${created.json<{ ID: string }>().ID}`);
  expect(info.json()).toMatchObject([{ TTL: '24h0m0s' }]);
  await harness.request('PUT', '/v1/agent/check/register', {
    Name: 'daily',
    TCP: '127.0.0.1:1',
    Interval: '2d',
  });
  expect((await harness.request('GET', '/v1/agent/checks')).json()).toMatchObject({
    daily: { Interval: '48h0m0s' },
  });
  await harness.request('PUT', '/v1/agent/check/deregister/daily');
});

test('reload names the nodes and services of the configuration that do not exist', async () => {
  harness.write(`${agentConfig.replace('passing', 'passing, depends_on: [{service: shpo}]')}
status_page: {groups: [{name: All, services: [{node: wbe-1}, {node: web-1}, {service: shop}, {service: consul}, {service: web-1}]}]}`);
  expect((await run('reload')).error.split('\n')).toEqual([
    'warning: status_page: there is no node "wbe-1": did you mean "web-1"?',
    'warning: status_page: there is no service "web-1": write `node: web-1`',
    'warning: depends_on: there is no service "shpo": did you mean "shop"?',
    '',
  ]);
});

test('reload names the nodes, services and checks in routes that do not exist', async () => {
  const matches = [
    '{node: [wbe-1, web-1, "db-*"]}',
    '{service: [shpo, shop]}',
    '{check: [disk, "!dsik", serfHealth, "disks:/var", _reachability]}',
  ];
  const list = matches.map((match) => `{receiver: ops, match: ${match}}`).join(', ');
  harness.write(`${agentConfig}notify: {${receivers}, routes: [${list}]}`);
  expect((await run('reload')).error.split('\n')).toEqual([
    'warning: notify.routes: there is no node "wbe-1": did you mean "web-1"?',
    'warning: notify.routes: there is no service "shpo": did you mean "shop"?',
    'warning: notify.routes: there is no check "dsik": did you mean "disk"?',
    '',
  ]);
});

test('reload says that a target has lost its receiver', async () => {
  await run('apply', folderWith(target('receivers: [ops]', 'tcp: "127.0.0.1:1"')));
  harness.write(`${agentConfig}notify: {${receivers.replace('ops', 'operations')}}`);
  expect((await run('reload')).error).toMatch(/^warning: In .*nas.*"ops"/);
});

test('the commands for targets and cron jobs suggest a name, or the command for the other kind', async () => {
  await run('apply', folderWith(`${target('', 'tcp: "127.0.0.1:1"')}\n${job('every: 1d')}`));
  expect((await run('targets', 'nsa')).error).toContain(
    'unknown website or device "nsa": did you mean "nas"?',
  );
  expect((await run('cron-jobs', 'bakcup')).error).toContain('did you mean "backup"?');
  expect((await run('targets', 'backup')).error).toContain('run `rollcall cron-jobs backup`');
  expect((await run('cron-jobs', 'nas')).error).toContain('run `rollcall targets nas`');
});

test('cron-jobs says why the URLs are missing, and only then', async () => {
  await run('apply', folderWith(job('every: 1d')));
  expect(await run('cron-jobs')).toMatchObject({ out: expect.stringContaining('http://'), error: '' });
  const answers = {
    'GET /v1/cron-jobs': { body: (await harness.request('GET', '/v1/cron-jobs')).json() },
    'GET /v1/cron-jobs/paths': { status: 403 },
  };
  expect(await ask(answers, ['cron-jobs'])).toMatchObject({
    code: 0,
    out: expect.stringContaining('backup'),
    error: expect.stringContaining('The URLs need a token with operator:write'),
  });
});

test('maint suggests a silence for a host whose agent is not connected', async () => {
  const node = { Node: 'db-1', ID: '5d1c8f0e-7a42-4c1b-9e55-0b6f3a2d7c10', Address: '192.0.2.7' };
  await fetch(`${harness.url}/v1/catalog/register`, { method: 'PUT', body: JSON.stringify(node) });
  expect((await run('maint', '--enable', '--node', 'db-1')).error).toContain('use `rollcall silence add`');
});

test('notify test explains a value that is invalid because its variable is not replaced', async () => {
  const folder = folderWith('notify: {receivers: [{name: a, type: pagerduty, routing_key: "${PD_KEY}"}]}');
  expect((await rollcall(['notify', 'test', 'a', '-c', folder])).error).toContain('write ${env:PD_KEY}');
});

test('notify test and check test give the files of the systemd service its variables', async () => {
  const hook = await fakeAgent(() => ({}));
  const config = folderWith(`notify: {receivers: [{name: a, type: webhook, url: "\${env:HOOK_URL}"}]}
checks: [{id: a, http: "\${env:HOOK_URL}", interval: 1m}]`);
  const variables = join(folderWith(`HOOK_URL=http://${hook.address}/`, 'default'), 'default');
  const unit = `[Service]\nEnvironmentFile=${variables}\nExecStart=/usr/bin/rollcall agent --config ${config}`;
  const env = { SYSTEMD_UNIT_PATH: folderWith(unit, 'rollcall.service') };
  expect((await rollcall(['notify', 'test', 'a', '-c', config])).error).toContain('/etc/default/rollcall');
  expect(await rollcall(['notify', 'test', 'a', '-c', config], env)).toMatchObject({ code: 0 });
  expect(await rollcall(['check', 'test', config], env)).toMatchObject({ code: 0 });
  expect(hook.requests.map(({ method }) => method)).toEqual(['POST', 'GET']);
});
