import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { linkLocalTokens } from '../../../../agent/cli/enrollment/local-tokens.ts';
import { defaultHttpAddress } from '../../../../agent/cli/enrollment/own-address.ts';
import { enrollmentFileName } from '../../../../agent/config/enrollment-paths.ts';
import { serve } from '../../../http/serve.ts';
import { rollcall } from '../harness.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'check-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function file(text: string): string {
  const path = join(folder, 'a.yaml');
  writeFileSync(path, text);
  return path;
}

test('check test runs a script and hides secrets in its output', async () => {
  writeFileSync(join(folder, 'secret'), 'geheim\n');
  const path = file(`
checks:
  - id: s
    name: script
    args: [/bin/sh, -c, 'echo "token \${file:${folder}/secret}"; exit 2']
    interval: 10s
    failures_before_critical: 3
    status: passing
  - {id: other, name: other, ttl: 10s}
`);
  const { code, out } = await rollcall(['check', 'test', `${path}#s`, '--repeat', '2']);
  expect(code).toBe(1);
  expect(out.replaceAll(/after \d+ ms/g, 'after N ms')).toContain(
    'Run 1: critical after N ms\n  | token (hidden)\n',
  );
  expect(out).toContain('Run 2: critical');
});

test('check test lists what the pattern of the package finds, and fails if an item fails', async () => {
  const systemctl = `#!/bin/sh
if [ "$1" = show ]; then printf 'Id=a.mount\\nLoadState=loaded\\nActiveState=failed\\nSubState=failed\\n'; exit; fi
printf 'a.mount loaded failed failed A\\nb.timer loaded active waiting B\\nsys-kernel-debug.mount loaded failed failed C\\n'
`;
  writeFileSync(join(folder, 'systemctl'), systemctl, { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { code, out } = await rollcall(['check', 'test', 'agent/package/etc/checks.yaml#host-units']);
  expect(out).toContain(
    '  | Watching 2 units\n  passing   Unit b.timer: active (waiting)\n  critical  Unit a.mount: failed (failed). To end this problem, run the unit successfully, or mask, delete or exclude it\n',
  );
  expect(code).toBe(1);
});

test('check test runs an HTTP check and has exit code 0 if it is passing', async () => {
  const { port } = await serve(() => ({ body: 'fine' }));
  const path = file(`check: {name: web, http: "http://127.0.0.1:${port}/", interval: 10s}\n`);
  const { code, out } = await rollcall(['check', 'test', path, '--format', 'json']);
  expect(code).toBe(0);
  expect(JSON.parse(out)).toMatchObject({
    run: 1,
    from: 'pending',
    to: 'passing',
    result: { status: 'passing' },
  });
});

test('check test rejects an ambiguous, unknown, TTL or invalid check', async () => {
  const path = file('checks:\n  - {id: disk-a, name: a, ttl: 10s}\n  - {id: disk-b, name: b, ttl: 10s}\n');
  expect(await rollcall(['check', 'test', path, '--repeat', '2'])).toMatchObject({
    code: 2,
    error: 'rollcall: --repeat needs the id of one check, as FILE#ID; the file has disk-a, disk-b\n',
  });
  expect(await rollcall(['check', 'test', `${path}#disk-aa`])).toMatchObject({
    code: 2,
    error: 'rollcall: unknown check "disk-aa": did you mean "disk-a"?\n',
  });
  expect(await rollcall(['check', 'test', `${path}#disk-a`])).toMatchObject({
    code: 1,
    error: 'rollcall: "disk-a" is a TTL check: it gets its status from outside and cannot be run\n',
  });
  const broken = await rollcall(['check', 'test', file('check: {name: a, tcp: x, interval: 10s}\n')]);
  expect(broken.code).toBe(1);
  expect(broken.error).toContain('error: check.tcp: ');
});

test.each([
  [
    'checks: [{id: a, http: "http://127.0.0.1:1/", method: GET, body: Hi, interval: 1m}]',
    /warning: checks\[0].body: is sent/,
  ],
  [
    'fleet_checks: [{id: a, http: "http://127.0.0.1:1/", method: GET, body: Hi, interval: 1m}]',
    /warning: .*body: is sent/,
  ],
  ['checks: [{id: a, script: "true", interval: 1m}]', /warning: checks\[0].script: is deprecated/],
])('check test and validate warn of %s', async (text, warning) => {
  expect((await rollcall(['check', 'test', file(text)])).error).toMatch(warning);
  expect((await rollcall(['validate', file(text)])).out).toMatch(warning);
});

test.each([
  ['checks', 'node_name: web-1', true],
  ['checks', 'enable_local_script_checks: true', false],
  ['fleet_checks', 'enable_local_script_checks: true', true],
  ['fleet_checks', 'applied_checks: {allow: [programs]}', false],
  ['fleet_checks', 'applied_checks: {allow: [', false],
])('a script in %s, on a host with "%s": check test warns: %s', async (key, settings, warns) => {
  const configDir = join(folder, 'etc');
  mkdirSync(configDir);
  writeFileSync(join(configDir, enrollmentFileName), settings);
  const env = { XDG_CONFIG_HOME: folder };
  await linkLocalTokens(configDir, defaultHttpAddress, { env });
  const path = file(`${key}: [{id: a, args: ["true"], interval: 1m}]`);
  const { code, error } = await rollcall(['check', 'test', path], env);
  expect(/warning: .*refuse/.test(error), error).toBe(warns);
  expect(code).toBe(0);
});

const withoutTimes = (out: string) => out.replaceAll(/ \(\d+ ms\)/g, '');

test('check test runs the checks of a file side by side, and shows the output of those that fail', async () => {
  // Each script ends only once the other one has started.
  const meet = (own: string, other: string) =>
    `touch ${folder}/${own}; until [ -e ${folder}/${other} ]; do sleep 0.01; done; echo ${own}`;
  const path = file(`
checks:
  - {id: a, args: [sh, -c, "${meet('a', 'b')}"], interval: 1m}
  - {id: b, args: [sh, -c, "${meet('b', 'a')}; exit 2"], interval: 1m}
  - {id: time, clock: true, interval: 1m}
`);
  const { code, out } = await rollcall(['check', 'test', path]);
  expect(withoutTimes(out)).toBe(
    'passing   a\ncritical  b\n  | b\nskipped   time: a check of type clock needs an agent\n1 passed, 1 failed, 1 skipped\n',
  );
  expect(code).toBe(1);
});

test.each([
  ['nothing ran', 'cron_jobs: [{name: backup, every: 1h}]'],
  ['a check is invalid', 'checks: [{id: a, args: ["true"], interval: 1m}, {id: b, tcp: 5, interval: x}]'],
  ['an item fails', 'fleet_checks: [{id: disks, disk: "*", warning: 0.001%, interval: 1m}]'],
])('check test fails if %s', async (_, text) => {
  expect((await rollcall(['check', 'test', file(text)])).code).toBe(1);
});

test('check test takes a file for apply, and hides the values of its references', async () => {
  writeFileSync(join(folder, 'secret'), 'geheim\n');
  const path = file(`
fleet_checks:
  - {id: db, tcp: "\${env:ROLLCALL_UNSET}", interval: 1m}
  - {id: api, http: "https://api.test/", tls_ca_file: /no/such/ca.pem, interval: 1m}
targets:
  - name: shop
    checks: [{id: home, args: [echo, "\${file:${folder}/secret}"], interval: 1m}]
cron_jobs: [{name: backup, every: 1h}]
`);
  const { code, out } = await rollcall(['check', 'test', path]);
  expect(withoutTimes(out).split('\n')).toEqual([
    `skipped   db: \${env:ROLLCALL_UNSET} has no value on this machine`,
    'skipped   api: the file /no/such/ca.pem cannot be read on this machine',
    'passing   shop/home',
    'skipped   backup: a cron job reports by itself',
    '1 passed, 0 failed, 3 skipped',
    '',
  ]);
  expect(code).toBe(0);
  expect((await rollcall(['check', 'test', `${path}#shop`])).out).toMatch(/^Run 1: passing.*\| \(hidden\)/s);
});

test('a check that is invalid with the values of this machine fails', async () => {
  writeFileSync(join(folder, 'url'), 'shop.example.com');
  const path = file(`fleet_checks:
  - {id: good, args: ["true"], interval: 1m}
  - {id: shop, http: "\${file:${folder}/url}", interval: 1m}`);
  expect(await rollcall(['check', 'test', path])).toMatchObject({
    code: 1,
    out: expect.stringMatching(/must be a URL.*1 passed, 1 failed/s),
  });
});

test('validate finds the mistakes of files for apply, also in a folder', async () => {
  expect((await rollcall(['validate', file('cron_jobs: [{name: backup, every: 1h}]')])).code).toBe(0);
  expect((await rollcall(['validate', file('notify: files')])).code).toBe(0);
  expect(await rollcall(['validate', file('cron_jobs: [{name: backup, evry: 1h}]')])).toMatchObject({
    code: 1,
    out: expect.stringContaining('a.yaml:1:28: error: cron_jobs[0].evry'),
  });
  file('cron_jobs: [{every: 1h');
  expect((await rollcall(['validate', folder])).code).toBe(1);
});

test('a file for apply is an error where an agent would read it', async () => {
  const text = 'fleet_checks: [{id: a, args: ["true"], interval: 1m}]';
  mkdirSync(join(folder, 'rollcall.d'));
  writeFileSync(join(folder, 'rollcall.d/fleet.yaml'), text);
  writeFileSync(join(folder, 'agent.yaml'), 'node_name: web-1');
  for (const args of [
    ['validate', file(text), '--dev'],
    ['validate', folder],
    ['validate', join(folder, 'rollcall.d')],
    ['check', 'test', join(folder, 'rollcall.d/fleet.yaml')],
  ]) {
    const { code, out, error } = await rollcall(args);
    expect(`${code} ${out}${error}`).toMatch(/^1 .*fleet_checks are not configuration of an agent/s);
  }
});
