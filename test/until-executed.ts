import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { vi } from 'vitest';

/**
 * Resolves when `/proc` has the arguments and the environment of a new process. At the `spawn` event, they
 * can still be empty.
 */
export async function untilExecuted(child: ChildProcess): Promise<void> {
  await once(child, 'spawn');
  // The kernel sets `startcode`, field 26 in proc_pid_stat(5), after both.
  const hasCode = (stat: string) => stat.slice(stat.lastIndexOf(')') + 2).split(' ')[23] !== '0';
  await vi.waitUntil(async () => hasCode(await readFile(`/proc/${child.pid}/stat`, 'latin1')), 60_000);
}
