/**
 * A script whose child process has a new session, another parent and no environment is still killed, on hosts
 * with cgroups.
 */
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { inOwnSession, pidsWith, sleepDuration } from '../checks/real-host.ts';
import { hasControlGroups } from '../control-group.ts';
import { run, TestFleet, until } from './agents.ts';

const real = await hasControlGroups('escapes from control groups');
let fleet: TestFleet;

beforeEach(async () => {
  fleet = await TestFleet.create();
});

afterEach(() => fleet.stop());

async function definition(sleep: string): Promise<string> {
  const file = join(fleet.folder, 'checks.yaml');
  const script = `${inOwnSession(`env -i sleep ${sleep} >/dev/null 2>&1 </dev/null`)}; echo done`;
  const check = { id: 'flight', name: 'flight', args: ['/bin/sh', '-c', script], interval: '1h' };
  await writeFile(file, JSON.stringify({ enable_local_script_checks: true, checks: [check] }));
  return file;
}

test.runIf(real)('check test kills processes that a script has left behind', async () => {
  const sleep = sleepDuration();
  const { exitCode, lines } = await run('check', 'test', await definition(sleep));
  expect([exitCode, lines.join('\n')]).toEqual([0, expect.stringMatching(/done/)]);
  expect(pidsWith(sleep)).toEqual([]);
});

test.runIf(real)('an agent kills processes that scripts left behind before its restart', async () => {
  const sleep = sleepDuration();
  const agent = await fleet.start('web', ['--config', await definition(sleep)]);
  await until('the process was started', () => pidsWith(sleep).length === 1);
  const [pid] = pidsWith(sleep);
  // Until then, the process is in the script's group, and would end with the agent.
  await until('it has its own session', () => readFileSync(`/proc/${pid}/comm`, 'latin1') === 'sleep\n');
  await agent.process.kill();
  expect(pidsWith(sleep)).toEqual([pid]);
  agent.restart();
  await until('it was killed', () => !pidsWith(sleep).includes(pid!));
  await until('the agent responds', () => agent.get('/v1/agent/self'));
  agent.process.signal('SIGTERM');
  expect(await agent.process.ended).toBe(0);
  expect(pidsWith(sleep)).toEqual([]);
});
