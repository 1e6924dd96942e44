/** Runs the command of `--exec` for one event, with the event as JSON on standard input. */

import { closeSync } from 'node:fs';
import { createInputPipe } from '../../../checks/host/process/real-pipe.ts';
import { startProcess } from '../../../checks/host/process/start-process.ts';
import { messageOf } from '../../../proto/errors.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { LocalEvent } from '../../../proto/schema/local-event.ts';
import { escapeControlChars } from '../../../proto/text/control-chars.ts';
import { parentShellArgs } from '../parent-shell.ts';

/**
 * Loaded on demand, because only `--exec` needs execa. Loading can fail if the process has no free file
 * descriptors.
 */
const loadExeca = lazyImport(() => import('execa'));

export type ExecResult =
  | { readonly kind: 'ok' }
  /** The command failed. `message` completes the sentence "the command …". */
  | { readonly kind: 'failed'; readonly message: string }
  /** The host had no free file descriptor, process or memory. Does not count as a failed attempt. */
  | { readonly kind: 'not started'; readonly message: string };

/**
 * Runs the command once for an event. The command gets its own process group, so that its children are killed
 * too when it times out or when this process exits. If this process gets SIGKILL, it cannot clean up, and the
 * command keeps running. `log` is the id of the event log, which an event from gossip does not have.
 */
export async function runEventCommand(
  command: string,
  event: HealthEvent | LocalEvent,
  timeoutMs: number,
  log = '',
): Promise<ExecResult> {
  const offset = 'Offset' in event ? String(event.Offset) : '';
  const loaded = await Promise.resolve(loadExeca()).catch((error: Error) => error);
  if (loaded instanceof Error) return notStarted(loaded);
  const pipe = await createInputPipe();
  const { child, error } = await startProcess(() =>
    loaded.execa('/bin/sh', parentShellArgs(['/bin/sh', '-c', command]), {
      // The types of execa allow only the descriptors up to 9.
      stdin: (pipe?.descriptor ?? 'pipe') as 'pipe',
      stdout: 'inherit',
      stderr: 'inherit',
      env: { ROLLCALL_OFFSET: offset, ROLLCALL_LOG: log, ROLLCALL_KIND: event.Kind },
      detached: true,
      timeout: timeoutMs,
      killSignal: 'SIGKILL',
      reject: false,
    }),
  );
  if (pipe !== null) closeSync(pipe.descriptor);
  // Escape control characters, because the command may print its input to a terminal.
  (pipe?.stream ?? child?.stdin)?.end(`${escapeControlChars(JSON.stringify(event))}\n`);
  if (child === null) return notStarted(error);
  const kill = () => killGroup(child.pid);
  process.once('exit', kill);
  const { timedOut, exitCode, signal } = await child;
  process.off('exit', kill);
  pipe?.stream.destroy();
  if (timedOut) {
    // execa has killed only the shell, so kill the rest of its process group.
    kill();
    return failed(`was killed after ${timeoutMs} ms`);
  }
  if (exitCode === 0) return { kind: 'ok' };
  return failed(exitCode === undefined ? `was killed by ${signal}` : `exited with code ${exitCode}`);
}

function notStarted(error: Error): ExecResult {
  return { kind: 'not started', message: `could not be started: ${messageOf(error)}` };
}

function failed(message: string): ExecResult {
  return { kind: 'failed', message };
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // Ignore the error, which means that the process group has already exited.
  }
}
