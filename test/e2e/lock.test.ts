/** `rollcall lock` as a process. Its timing is tested in `test/agent/cli/lock/`. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ManagedProcess } from '../../examples/demo/process.ts';
import { AgentHarness } from '../agent/agent-harness.ts';
import { program, until } from './agents.ts';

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
    'trap "exit 7" INT; (trap "" INT; echo $ROLLCALL_LOCK_TOKEN; exec sleep 600) & wait',
  );
  const token = Number(await output(first));
  const second = lock('a', 'echo $ROLLCALL_LOCK_TOKEN $CONSUL_LOCK_HELD');
  expect(await lock('a', 'true', '--timeout', '0').ended).toBe(124);
  expect(await output(second)).toContain('a/.lock is not available');
  first.signal('SIGINT');
  expect([await first.ended, await second.ended]).toEqual([7, 0]);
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

test('the command gets SIGTERM and SIGKILL when rollcall lock is killed', async () => {
  const script = 'trap "echo stopping" TERM; (trap "" TERM; echo started; exec sleep 600) & wait; wait';
  const holder = lock('c', script, '--stop-timeout', '1s');
  await output(holder);
  await holder.kill();
  expect(holder.lines).toEqual(['started', 'stopping']);
});
