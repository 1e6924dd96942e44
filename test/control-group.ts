/** Whether tests can create control groups on this host. Logs the skipped test when they cannot. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { hostControlGroup } from '../checks/host/process/cgroup.ts';

export async function hasControlGroups(title: string): Promise<boolean> {
  const child = spawn('/bin/sleep', ['100'], { stdio: 'ignore' });
  await once(child, 'spawn');
  const ended = once(child, 'exit');
  const group = hostControlGroup(`test-${process.pid}`, { pid: child.pid!, proc: `/proc/${child.pid}` });
  const entered = await group.enter();
  await group.leave();
  child.kill('SIGKILL');
  await ended;
  if (!entered) console.log(`skipped: ${title}: cgroup v2 is not writable here`);
  return entered;
}
