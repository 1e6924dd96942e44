/** `rollcall maint -- COMMAND` as a real process, with a real agent. The time limits are short, to save the minute. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { program } from '../launcher/command.ts';
import { type TestAgent, TestFleet, until } from './agents.ts';

let fleet: TestFleet;
let agent: TestAgent;
beforeAll(async () => {
  fleet = await TestFleet.create();
  [agent] = (await fleet.startServers(1)) as [TestAgent];
});
afterAll(() => fleet.stop());

/** Starts a bash script in a process group of its own. In the script, `$maint` is `rollcall maint`. */
function start(script: string) {
  const env = {
    PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
    ROLLCALL_HTTP_ADDR: agent.url,
    maint: `${program} maint`,
  };
  const shell = spawn('bash', ['--norc', '-c', script], { cwd: fleet.folder, env, detached: true });
  const seen = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    shell[name].on('data', (chunk) => {
      seen[name] += chunk;
    });
  return { shell, seen, ended: once(shell, 'close').then(([status]) => ({ status, ...seen })) };
}

test('the command runs in maintenance mode, and keeps its input, output and exit code', async () => {
  const command = `sh -c 'cat; $maint; exit 3' --token hunter2-hunter2`;
  const { status, stdout, stderr } = await start(`echo input | $maint --for 9s -- ${command}`).ended;
  expect(status).toBe(3);
  expect(stdout).toMatch(/^input\n.*\n.* sh\s*$/);
  expect(stderr).toContain('rollcall: the command has failed with exit code 3');
  expect((await start('$maint').ended).stdout).toMatch(/^Maintenance mode is off/);
});

test('neither the end of an SSH session nor that of the time limit ends the command', async () => {
  const command = `sh -ec 'echo started; sleep 5; seq 100000; touch finished'`;
  const { shell, seen } = start(`exec $maint --for 8s -- ${command}`);
  await until('the command has started', () => seen.stdout !== '');
  shell.stdout.destroy();
  shell.stderr.destroy();
  process.kill(-shell.pid!, 'SIGHUP');
  expect(await once(shell, 'exit')).toEqual([0, null]);
  expect(existsSync(join(fleet.folder, 'finished'))).toBe(true);
});

test('a check that the command breaks is exit code 1, and a wait for a turn that runs out is 124', async () => {
  const check = { Name: 'backup', TTL: '1h', Status: 'passing' };
  await fetch(`${agent.url}/v1/agent/check/register`, { method: 'PUT', body: JSON.stringify(check) });
  const first = start(`$maint --for 15s --wait 1m -- echo started`);
  await until('the command has started', () => first.seen.stdout !== '');
  await fetch(`${agent.url}/v1/agent/check/fail/backup`, { method: 'PUT' });
  expect(await start('$maint --for 1m --wait 1s -- echo started').ended).toMatchObject({
    status: 124,
    stdout: '',
    stderr: expect.stringMatching(/no turn within 1 s: \S+ has its turn/),
  });
  const { status, stderr } = await first.ended;
  expect(status).toBe(1);
  expect(stderr).toContain('this host shares no service with another host');
  expect(stderr).toContain('the host has not become healthy: backup is failing');
});

test.each(['--reboot', '--reboot-if /'])(
  'with %s, the command returns at once, and the maintenance stays',
  async (option) => {
    const { status, stdout } = await start(`$maint --for 1h ${option} --reason kernel -- true && $maint`)
      .ended;
    expect([status, stdout]).toEqual([0, expect.stringContaining('kernel')]);
  },
);
