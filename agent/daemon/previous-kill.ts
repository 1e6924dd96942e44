/** Finds out from systemd which signal ended the previous process of the agent. */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { ProcessKill } from '../../proto/schema/absence.ts';

/** Returns null if the previous process was not killed, or if the agent does not run under systemd. Never rejects. */
export async function takePreviousKill(folder = process.env.RUNTIME_DIRECTORY): Promise<ProcessKill | null> {
  if (folder === undefined) return null;
  const path = join(folder, 'last-exit');
  try {
    const [result, code, status] = (await readFile(path, 'utf8')).trim().split(' ');
    await rm(path);
    if (code !== 'killed' && code !== 'dumped') return null;
    return { signal: `SIG${status}`, outOfMemory: result === 'oom-kill' };
  } catch {
    return null;
  }
}
