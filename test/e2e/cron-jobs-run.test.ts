/** `rollcall cron-jobs run` as a real process. The test of the guide has the reports to a real cluster. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fakeAgent } from '../agent/cli/harness.ts';
import type { Reply, Request } from '../http/server.ts';
import { program } from '../launcher/command.ts';

const secret = '5ec2e712-7a42-4c1b-9e55-0b6f3a2d7c10';

/**
 * Starts a bash script in a process group of its own. In the script, `$run` is the command up to the job's
 * name.
 */
async function start(script: string, answer: (request: Request) => Reply = () => ({ body: 'OK' })) {
  const { address, requests } = await fakeAgent(answer);
  const cwd = mkdtempSync(join(tmpdir(), 'rollcall-job-'));
  const env = {
    PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
    ROLLCALL_JOB_URL: `http://${address}/v1/ping/${secret}`,
    run: `${program} cron-jobs run backup`,
  };
  const shell = spawn('bash', ['--norc', '-c', script], { cwd, env, detached: true });
  onTestFinished(() => {
    if (shell.exitCode === null && shell.signalCode === null) process.kill(-shell.pid!, 'SIGKILL');
    rmSync(cwd, { recursive: true });
  });
  const seen = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    shell[name].on('data', (chunk) => {
      seen[name] += chunk;
    });
  }
  const ended = once(shell, 'close').then(([code, signal]) => ({
    status: signal ?? code,
    ...seen,
    reports: requests.map(({ path }) => path.split('/').at(-1)),
    reported: requests.at(-1)?.body,
  }));
  return { pid: shell.pid!, seen, ended };
}

const finished = async (...args: Parameters<typeof start>) => (await start(...args)).ended;

test('the job keeps its input, both outputs, arguments, environment and exit code', async () => {
  const job = `bash -c 'cat; echo "$@" >/dev/stderr; printenv COLOR >&2; exit 3' job --help -- --url`;
  const result = await finished(`
    head -c 5000000 /dev/urandom >data
    env COLOR=red $run -- ${job} <data | cmp - data; exit $PIPESTATUS`);
  const stderr = '--help -- --url\nred\n';
  expect(result).toMatchObject({ status: 3, stdout: '', stderr, reports: ['start', '3'] });
  expect(result.reported).toBe(stderr);
});

test("the report hides the job's secrets, also one that the job has read by itself", async () => {
  const job = `bash --norc -c 'echo "$DB_PASSWORD" >&2; . ./env; set -x; false --pin "$A" -p"$DB_PASSWORD" shop'`;
  const { reported } = await finished(`echo A=4711 >env; DB_PASSWORD=Grüße $run -- ${job}`);
  expect(reported).toBe("(hidden)\n+ false --pin (hidden) $'-p(hidden)' shop\n");
});

test('only standard error is reported, and a background process can write after the end', async () => {
  const job = `sh -c 'echo 1; echo 2 >&2; { read x <go; echo late >&2; } &'`;
  expect(await finished(`mkfifo go; $run -- ${job} 2>&1; echo ended; echo >go`)).toMatchObject({
    stdout: '1\n2\nended\nlate\n',
    reports: ['start', '0'],
    reported: '2\n',
  });
});

test.each([
  ['$run -- no-such-program', 127, '127', 'rollcall: no-such-program: command not found'],
  ['$run -- /etc/passwd', 126, '126', 'Permission denied'],
  ['$run -- yes | head -1; exit $PIPESTATUS', 141, '141', 'killed by SIGPIPE'],
  ['$run -- echo dump >/dev/full', 1, '1', 'No space left on device'],
  [`$run -- sh -c 'kill -40 $$'; exit $?`, 168, '168', 'killed by signal 40'],
])('%s is a failure', async (script, status, report, text) => {
  const reported = expect.stringContaining(text);
  expect(await finished(script)).toMatchObject({ status, reports: ['start', report], reported });
});

test('a job that ignores a full disk succeeds', async () => {
  const result = await finished(`$run -- sh -c 'echo log; true' >/dev/full`);
  expect(result).toMatchObject({ status: 0, reports: ['start', '0'] });
});

test('the job writes to a log file itself, and the report has none of its standard output', async () => {
  const job = `sh -c 'test -f /dev/stdout && echo 1; echo 2 >&2'`;
  const result = await finished(`echo old >log; $run -- ${job} >>log 2>&1; cat log`);
  expect(result).toMatchObject({ stdout: 'old\n1\n2\n', reported: '2\n' });
});

test('a signal for the command or for its group reaches the job once, and the command dies as the job did', async () => {
  const job = `for (const name of ["SIGHUP", "SIGUSR1"]) process.on(name, () => console.log(name)); console.log("ready"); setInterval(() => {}, 1e6)`;
  const { pid, seen, ended } = await start(`exec $run -- node -e '${job}'`);
  for (const [after, target, signal] of [
    ['ready', -pid, 'SIGHUP'],
    ['SIGHUP', pid, 'SIGUSR1'],
    ['SIGUSR1', pid, 'SIGTERM'],
  ] as const) {
    await expect.poll(() => seen.stdout).toContain(after);
    process.kill(target, signal);
  }
  const stdout = 'ready\nSIGHUP\nSIGUSR1\n';
  expect(await ended).toMatchObject({ status: 'SIGTERM', stdout, stderr: '', reports: ['start', '143'] });
});

test('SIGKILL for the command also ends the job, even in its first moment', async () => {
  // `cat` holds the output of the shell until the job has closed the pipe, so `ended` waits for the job.
  const job = `sh -c 'exec 3>held; kill -KILL $1; sleep 20 3>&- >&- 2>&-; echo survived >&3' job $$`;
  const result = await finished(`mkfifo held; cat held & exec $run -- ${job}`);
  expect(result).toMatchObject({ status: 'SIGKILL', stdout: '' });
});

test('the report of the end is repeated after a temporary error', async () => {
  const replies: Reply[] = [{ status: 503 }, { status: 503 }, { status: 202, body: 'Accepted' }];
  const result = await finished('$run -- true', () => replies.shift()!);
  expect(result).toMatchObject({ status: 0, stderr: '', reports: ['start', '0', '0'] });
});

test.each<[string, Reply, string]>([
  ['--report-timeout 100ms', { stream: () => {} }, 'no agent has answered'],
  ['', { body: '<h1>Log in</h1>' }, 'does not confirm the report'],
  ['--ca-file ca.pem', { body: 'OK' }, 'need a job URL with https://'],
  ['--url-file $ROLLCALL_JOB_URL', {}, '--url-file: ENOENT'],
])('a report that fails is a warning without the secret: %s', async (options, reply, reason) => {
  const result = await finished(`$run ${options} -- echo done`, () => reply);
  expect(result).toMatchObject({ status: 0, stdout: 'done\n', stderr: expect.stringContaining(reason) });
  expect(result.stderr).not.toContain(secret);
});

test('by default, the report outlasts a slow restart of the agent, and says how late it is', async () => {
  // There are two attempts a second.
  let refusals = 34;
  let delayMs = 0;
  const result = await finished('$run -- true', ({ query }) => {
    delayMs = Number(query.get('delay_ms'));
    return refusals-- > 0 ? { status: 503 } : { body: 'OK' };
  });
  expect(result).toMatchObject({ status: 0, stderr: '' });
  expect(delayMs).toBeGreaterThan(15_000);
}, 60_000);
