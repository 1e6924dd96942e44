/** Starts a process with execa, and finds the real reason if that fails. */
import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';

type Subprocess = Promise<{ readonly cause?: unknown }> & { readonly nodeChildProcess: ChildProcess };

/** The started child process, or the reason why it did not start. */
export type Started =
  | { readonly child: ChildProcess & { readonly pid: number }; readonly error: null }
  | { readonly child: null; readonly error: Error };

/** Starts a process by calling `spawn`, which must call execa with `reject: false`. */
export async function startProcess(spawn: () => Subprocess): Promise<Started> {
  let spawnError: Error | undefined;
  const onProcess = (message: unknown) => {
    const { process } = message as { readonly process: ChildProcess };
    process.on('error', (error) => {
      spawnError ??= error;
    });
  };
  // When the agent is out of file descriptors, Node.js creates a child process without streams, and execa
  // throws a misleading error. The real error is an event on that child process, which can only be reached
  // through this diagnostics channel.
  subscribe('child_process', onProcess);
  let failed: Promise<{ readonly cause?: unknown }>;
  try {
    const subprocess = spawn();
    const child = subprocess.nodeChildProcess;
    if (child.pid !== undefined) return { child: child as ChildProcess & { pid: number }, error: null };
    failed = subprocess;
  } catch (cause) {
    failed = new Promise((resolve) => setImmediate(() => resolve({ cause })));
  } finally {
    unsubscribe('child_process', onProcess);
  }
  const { cause } = await failed;
  return { child: null, error: spawnError ?? (cause as Error) };
}
