/** `rollcall lock` as a process. Its timing is tested in `test/agent/cli/lock/`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ManagedProcess } from '../../examples/demo/process.ts';
import { AgentHarness } from '../agent/agent-harness.ts';
import { program } from '../launcher/command.ts';
import { until } from './agents.ts';

const agent = new AgentHarness(afterAll);
beforeAll(() => agent.startForSessions());

/** `ended` also waits for the processes of the command, since they keep its output open. */
function lock(key: string, script: string, ...options: string[]): ManagedProcess {
  const args = [program, 'lock', '--http-addr', agent.url, ...options, key, '--', 'sh', '-c', script];
  const process = new ManagedProcess('lock', args);
  onTestFinished(() => process.kill());
  return process;
}

const output = (process: ManagedProcess) => until('the first line', () => process.lines[0]);

test('a waiting command starts after the holder has handled its signal, with a higher token', async () => {
  const first = lock(
    'a',
    'trap "exit 7" TERM; (trap "" TERM; echo $ROLLCALL_LOCK_TOKEN; exec sleep 600) & wait',
    '--stop-timeout',
    '100ms',
  );
  const token = Number(await output(first));
  const second = lock('a', 'echo $ROLLCALL_LOCK_TOKEN $CONSUL_LOCK_HELD');
  expect(await lock('a', 'true', '--timeout', '0').ended).toBe(124);
  expect(await output(second)).toContain('a/.lock is not available');
  first.signal('SIGTERM');
  expect([await first.ended, await second.ended]).toEqual([7, 0]);
  expect(first.lines[1]).toMatch(/stopping what the command left running: \w+ \(pid \d+\)$/);
  expect(second.lines).toEqual([expect.anything(), expect.stringMatching(/^\d+ true$/)]);
  expect(Number.parseInt(second.lines[1]!, 10)).toBeGreaterThan(token);
  expect((await agent.request('GET', '/v1/session/list')).text).toBe('[]');
});

test('a command that ignores SIGTERM is killed when its lock is lost', async () => {
  const holder = lock('b', 'trap "" TERM; echo started; sleep 600', '--stop-timeout', '100ms');
  await output(holder);
  await agent.request('DELETE', '/v1/kv/b/.lock');
  expect(await holder.ended).toBe(125);
  expect(holder.lines).toEqual(['started', 'rollcall: b/.lock: stopping the command: the lock was lost']);
});

test.each(['env', 'setsid'])(
  'a command under %s gets SIGTERM and SIGKILL when rollcall lock is killed',
  async (starter) => {
    const script = 'trap "echo stopping" TERM; (trap "" TERM; echo started; exec sleep 600) & wait; wait';
    const holder = lock(`c-${starter}`, `exec ${starter} sh -c '${script}'`, '--stop-timeout', '1s');
    await output(holder);
    await holder.kill();
    expect(holder.lines).toEqual(['started', 'stopping']);
  },
);

test('the command is stopped if rollcall lock is killed before its watchdog knows the command', async () => {
  // The preloaded module kills rollcall lock at the moment when it has started the command.
  const preload = `
    const { prototype } = require('node:child_process').ChildProcess;
    const { spawn } = prototype;
    prototype.spawn = function (options) {
      spawn.call(this, options);
      if (options.args.includes('600')) process.kill(process.pid, 'SIGKILL');
    };`;
  // The output ends only when the command has ended too.
  const { ended } = caller(
    `echo "${preload}" >kill.cjs; node --require ./kill.cjs ${program} lock --http-addr ${agent.url} --stop-timeout 100ms early -- sleep 600; echo "status $?"`,
  );
  expect(await ended).toContain('status 137');
});

/**
 * Runs a bash script in an empty folder and without a terminal. In the script, `$LOCK` starts
 * `rollcall lock`.
 */
function caller(script: string, LOCK = `${program} lock --http-addr ${agent.url} d --`) {
  const child = spawn('bash', ['--norc', '-c', script], {
    cwd: mkdtempSync(join(agent.folder, 'caller-')),
    env: { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, SHELL: '/bin/bash', LOCK },
    detached: true,
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (text += chunk));
  const ended = once(child, 'close').then(() => text);
  const printed = (line: string) => until(line, () => text.includes(line));
  return { child, ended, printed };
}

test('the command gets the input and the umask of the caller, and a signal gives the status of a shell', async () => {
  const { ended } = caller(
    `umask 027; echo input | $LOCK sh -c 'umask; cat >&2; kill -TERM $$' 2>&1; echo "status $?"`,
  );
  expect(await ended).toBe('0027\ninput\nstatus 143\n');
});

test('what the command leaves running can finish', async () => {
  const { child, ended } = caller(
    `exec $LOCK bash --norc -c 'echo finished > >(exec env -i sh -c "sleep 0.3; cat")'`,
  );
  expect(await ended).toMatch(/^(rollcall: .*waiting for.*\n)?finished\n$/);
  expect(child.exitCode).toBe(0);
});

test('in a terminal, the command can prompt on /dev/tty, gets Ctrl-C, and is stopped when the lock is lost', async () => {
  const { child, printed, ended } = caller(`
    cat >job <<'END'
      trap 'echo interrupted' INT
      echo prompt >/dev/tty; read -r answer </dev/tty
      (trap '' INT HUP; echo "answer $answer"; exec sleep 600) &
      wait; wait
END
    exec script -qec "exec $LOCK env -i sh job" /dev/null`);
  await printed('prompt');
  child.stdin.write('yes\n');
  await printed('answer yes');
  child.stdin.write('\x03');
  await printed('interrupted');
  await agent.request('DELETE', '/v1/kv/d/.lock');
  expect((await ended).match(/interrupted|the lock was lost/g)).toEqual(['interrupted', 'the lock was lost']);
  expect(child.exitCode).toBe(125);
});
