/** `rollcall apply --test` on a server, a client agent and a remote host. The tests build on each other. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { serveForFile } from '../http/serve.ts';
import { freePort } from '../ports.ts';
import { EnrolledHosts } from './enrolled-hosts.ts';

const hosts = new EnrolledHosts();
const [server, web, till] = [await hosts.add('s1'), await hosts.add('web-1'), await hosts.add('till-1')];
const remotePort = await freePort();
const {
  url: http,
  requests,
  paths,
} = await serveForFile(({ url, headers }) => ({
  status: url === '/locked' ? 403 : 200,
  body: headers.authorization,
}));
const patiently = { timeout: 30_000, interval: 250 };
afterAll(() => hosts.stop());

function apply(definitions: object, ...options: string[]): Promise<string> {
  const path = join(server.home, 'fleet.json');
  writeFileSync(path, JSON.stringify(definitions));
  return server.runInProcess('apply', ...options, path);
}
const check = (id: string, keys: object) => ({ id, interval: '1h', ...keys });
const tryChecks = (...fleet_checks: object[]) => apply({ fleet_checks }, '--test');

test('the hosts are set up', async () => {
  await server.runInProcess('init', ...server.flags, '--allow', 'programs');
  const remote = `ports: {remote: ${remotePort}}\naddresses: {remote: 127.0.0.1}\nremote: {advertise_url: "http://127.0.0.1:${remotePort}"}`;
  writeFileSync(join(server.home, 'etc/remote.yaml'), remote);
  server.start();
  expect(await web.enroll(server)).toMatch(/^0 /);
  expect(await till.runInProcess('enroll', await server.joinToken('remote'), ...till.flags)).toMatch(/^0 /);
  web.start();
  till.start();
  await expect
    .poll(() => tryChecks(check('up', { http })), patiently)
    .toContain('s1, till-1, web-1: passing');
}, 90_000);

test('each host runs a fleet check once, a target has its number of agents, and nothing is stored', async () => {
  requests.length = 0;
  const definitions = {
    fleet_checks: [check('up', { http: `${http}/fleet` }), check('beat', { interval: undefined, ttl: '1m' })],
    targets: [{ name: 'shop', from: { agents: 1 }, checks: [check('home', { http: `${http}/target` })] }],
  };
  const output = await apply(definitions, '--test', '--by', 'Ada');
  expect(output).toMatch(
    /^0 .*target shop\/home\n {2}(s1|web-1): passing\nfleet check beat: nothing to run/s,
  );
  expect(paths().sort()).toEqual(['/fleet', '/fleet', '/fleet', '/target']);
  expect(await server.runInProcess('export')).not.toContain('shop');
  await expect
    .poll(server.log)
    .toMatch(/"Ada" with the token \S+ asks 3 host\(s\) to test fleet_checks up: http ".*\/fleet"/);
});

test('stored checks do not run, and a check for no host has not passed', async () => {
  const stored = { fleet_checks: [check('stored', { http, select: { node: 'db-*' } })] };
  expect(await apply(stored, '--test')).toMatch(/^1 .*not tested: no host would run it/s);
  await apply(stored);
  expect(await apply(stored, '--test')).toMatch(/^0 No new or changed check to run \(1 unchanged\)/);
});

test('a host runs only the programs that it allows', async () => {
  const output = await tryChecks(check('apt', { args: ['check_nothing'] }));
  expect(output).toMatch(/^1 .*till-1, web-1: cannot check: .*applied_checks.allow: \[programs\]/s);
  expect(output).toMatch(/s1: cannot check: .*check_nothing.* not found/);
});

test('a failing item of a pattern fails the test', async () => {
  expect(await tryChecks(check('disks', { disk: '*', warning: '0.001%', select: { node: 's1' } }))).toMatch(
    /^1 .*s1: (warning|critical): Disk /s,
  );
});

test('a secret reaches neither the remote host, nor the output, nor the log', async () => {
  requests.length = 0;
  const header = { Authorization: ['Bearer SEKRET-CODE'] };
  const output = await tryChecks(check('locked', { http: `${http}/locked`, header }));
  expect(output).toMatch(/s1, web-1: critical: .*403/);
  expect(output).toContain('till-1: not tested: it contains a secret');
  expect(requests).toHaveLength(2);
  expect(output + server.log()).not.toContain('SEKRET');
});

test('an editor tests no fleet check and no program, even without the dry run of the command', async () => {
  const secret = '21111111-2222-3333-4444-555555555555';
  await server.runInProcess('acl', 'token', 'create', '--editor', '--description', 'Eve', '--secret', secret);
  const ask = (body: object) =>
    fetch(`http://127.0.0.1:${web.ports.http}/v1/apply/test`, {
      method: 'PUT',
      headers: { 'X-Consul-Token': secret },
      body: JSON.stringify(body),
    });
  const mark = join(server.home, 'mark');
  const touch = check('touch', { args: ['touch', mark] });
  expect((await ask({ fleet_checks: [touch] })).status).toBe(403);
  expect(await (await ask({ targets: [{ name: 't', checks: [touch] }] })).text()).toContain(
    'not by an editor',
  );
  expect(existsSync(mark)).toBe(false);
});

test('a host that does not answer is named, with its maintenance', async () => {
  expect(await server.runInProcess('maint', '--node', 'till-1', '--enable')).toMatch(/^0 /);
  await expect.poll(() => server.runInProcess('checks', 'till-1'), patiently).toContain('maintenance');
  expect(await tryChecks(check('up', { http }))).toMatch(/^0 .*s1, till-1, web-1: passing/s);
  await till.agent!.kill();
  expect(await tryChecks(check('up', { http }))).toMatch(
    /^1 .*s1, web-1: passing\n {2}till-1 \(in maintenance\): not tested: the (agent did not answer|host has failed)/s,
  );
});
