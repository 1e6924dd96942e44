import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { exitStatus } from '../../../checks/script/exit-status.ts';
import { context, realSandbox, script, shell } from '../real-host.ts';

const { checkType, sandbox } = realSandbox();
afterAll(() => sandbox.stop());

const run = (text: string, keys: object = {}, more: object = {}) =>
  checkType.run(shell(text, keys), context(more));

test.each([
  ['echo out; exit 0', 'passing', 'out\n'],
  ['echo failed; exit 1', 'critical', 'failed\n'],
  ['echo DISK WARNING - full; exit 1', 'warning', 'DISK WARNING - full\n'],
  ['echo failed; echo WARNING; exit 1', 'critical', 'failed\nWARNING\n'],
  ['echo WARNING; exit 2', 'critical', 'WARNING\n'],
  ['{ sleep 0.05; echo late; } & exit 2', 'critical', 'late\n'],
  ['echo broken; exit 2', 'critical', 'broken\n'],
  ['echo unknown; exit 3', 'critical', 'unknown\n'],
  ['exit 127', 'critical', ''],
  ['kill -9 $$', 'critical', 'Killed by SIGKILL'],
  ['true', 'passing', ''],
])('%s is %s', async (text, status, output) => {
  expect(await run(text)).toMatchObject({ status, output });
});

test.each([
  ['echo WARNING: unstable interface >&2', {}, 'critical'],
  ['echo WARNING: old collation >&2; echo no such table', {}, 'critical'],
  ['echo WARNING: unstable interface >&2', { warning_exit_codes: [1] }, 'warning'],
  ['echo deprecated option >&2; echo DISK WARNING', {}, 'warning'],
  ['echo DISK WARNING; echo "Traceback (most recent call last):" >&2', {}, 'critical'],
])('exit code 1 after `%s` with %j is %s, and the output has both streams', async (text, keys, status) => {
  const result = await run(`${text}; exit 1`, keys);
  expect(result.status).toBe(status);
  for (const [, line] of text.matchAll(/echo "?([\w :]*\w)/g)) expect(result.output).toContain(line);
});

test('a plugin has one pipe, which keeps the order of its lines', async () => {
  const text = 'echo a; echo b >&2; echo c; test /dev/stdout -ef /dev/stderr || echo apart';
  const plugin = script(['/bin/sh', '-c', text, '/usr/lib/nagios/plugins/check_dummy']);
  expect(await checkType.run(plugin, context())).toMatchObject({ output: 'a\nb\nc\n' });
});

test("a missing program is critical with Consul's text", async () => {
  expect(await checkType.run(script(['/no/such/program']), context())).toEqual({
    cannotCheck: true,
    status: 'critical',
    output: 'fork/exec /no/such/program: no such file or directory',
    resultCause: { kind: 'not-started' },
  });
});

test('a timeout is critical and keeps the output', async () => {
  const result = await run('echo begin; sleep 5', {}, { timeoutMs: 1_000 });
  expect(result).toMatchObject({
    status: 'critical',
    output: 'Timed out (1s) running check\n\nbegin\n',
    details: { timedOut: true },
  });
});

test('performance data is parsed as metrics', async () => {
  const result = await run("echo 'DISK OK | /=2643MB;5948;5958;0;5968'");
  expect(result.metrics).toMatchObject([{ name: '/', value: 2643, unit: 'MB' }]);
});

test('metrics are parsed from more output than the check keeps', async () => {
  const loop = 'i=100; printf "OK |"; while [ $i -lt 250 ]; do printf " metric_$i=$i"; i=$((i+1)); done';
  const result = await run(loop, {}, { outputBytesMax: 100 });
  expect(result.metrics).toHaveLength(150);
  expect(result.output).toMatch(
    /^OK \| metric_100=100 .*\n\.\.\. cut 2\d\d\d of 2254 bytes \.\.\.\n.*metric_249=249$/,
  );
});

test('a program that other users can modify is not run', async () => {
  const folder = mkdtempSync(path.join(os.tmpdir(), 'rollcall-script-'));
  const file = path.join(folder, 'check.sh');
  writeFileSync(file, '#!/bin/sh\necho ran\n');
  chmodSync(file, 0o755);
  expect(await checkType.run(script([file]), context())).toMatchObject({
    status: 'passing',
    output: 'ran\n',
  });
  chmodSync(file, 0o777);
  expect(await checkType.run(script([file]), context())).toMatchObject({
    status: 'critical',
    output: expect.stringMatching(/^refused to run .*check\.sh is writable by others \(mode 0777\)/),
  });
  rmSync(folder, { recursive: true });
});

test.each([
  [0, [], 'passing'],
  [1, [], 'critical'],
  [1, [1], 'warning'],
  [3, [1, 3], 'warning'],
])('exit code %i with warning_exit_codes %j is %s', async (code, codes, status) => {
  expect(await run(`exit ${code}`, { warning_exit_codes: codes })).toMatchObject({ status });
});

test.each([
  ['sudo: a password is required', 'critical', 'password'],
  ['sudo: The "no new privileges" flag is set', 'critical', 'drop-in'],
  ['sudo: unable to resolve host web-1', 'critical', 'web-1'],
  ['touch: /srv/x: Read-only file system', 'critical', 'ReadWritePaths'],
])('exit code 1 with the message %s (sudo 1.9.13, coreutils 9.1) is %s', async (message, status, text) => {
  expect(await run(`echo '${message}' >&2; exit 1`)).toMatchObject({
    status,
    output: expect.stringContaining(text),
  });
});

test.each([
  ['/usr/lib/nagios/plugins/check_smtp', 'Invalid SMTP response received from host: hello', 'warning'],
  ['/usr/local/bin/check_smtp', 'Invalid SMTP response received from host: hello', 'critical'],
  ['/opt/check.py', 'WARNING:root:slow\nTraceback (most recent call last):', 'critical'],
])('exit code 1 of %s with the output %j is %s', (program, output, status) => {
  expect(exitStatus(1, { stdout: output, output }, { args: [program] })).toBe(status);
});

test('a search of the journal does not pass without access to it (systemd 252)', async () => {
  const message = 'No journal files were opened due to insufficient permissions.';
  expect(await run(`echo '${message}' >&2`)).toMatchObject({
    status: 'critical',
    output: expect.stringContaining('SupplementaryGroups=systemd-journal'),
  });
});

test('performance data after a tree of results, as in Monitoring Plugins 3.0.3, is parsed', async () => {
  // This output is written by hand.
  const result = await run(`printf '%s\\n' '[OK] - ok=1' '\t\\_[OK] - 127.0.0.1' "|'127.0.0.1rta'=0.5s;;;"`);
  expect(result.metrics).toMatchObject([{ name: '127.0.0.1rta', value: 0.5 }]);
});

test('check_log 2.3.3 does not pass when it cannot save its state', async () => {
  const message = '/usr/lib/nagios/plugins/check_log: 190: cannot create /srv/old: Read-only file system';
  expect(await run(`echo '${message}' >&2`)).toMatchObject({ status: 'critical' });
});
