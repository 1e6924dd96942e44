import { setTimeout as pause } from 'node:timers/promises';
import { Program } from '../launcher/program.ts';

/** The Raft log is opened with O_DSYNC, so each `pwrite64` there is a flush too. */
const flushes = 'fsync,fdatasync,pwrite64,pwritev';

/**
 * Delays each flush of a process until the returned `strace` ends. As with a real slow disk, only the thread
 * that flushes waits, and reads from the page cache stay fast.
 */
export async function delayFlushes(pid: number, delayMs: number): Promise<Program> {
  const rules = [`--trace=${flushes}`, `--inject=${flushes}:delay_enter=${delayMs}ms`, '--detach-on=execve'];
  const strace = new Program(
    'strace',
    ['-f', '-o', '/dev/null', ...rules, '-p', `${pid}`],
    process.env,
    'keep',
  );
  while (strace.running && strace.lines.length === 0) await pause(20);
  if (!/ attached/.test(strace.lines[0] ?? ''))
    throw new Error(`strace has failed: ${strace.lines.join('\n')}`);
  return strace;
}
