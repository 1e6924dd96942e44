/** Starts a process with execa, and finds the real reason if that fails. */
import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';

type Subprocess = Promise<{ readonly cause?: unknown }> & { readonly pid?: number | undefined };

/**
 * The started child process, or the reason why it did not start. The child is wrapped in an object because an
 * execa process is also a promise: returned directly, it would be awaited until it exits.
 */
export type Started<Child> =
  | { readonly child: Child & { readonly pid: number }; readonly error: null }
  | { readonly child: null; readonly error: Error };

/** Starts a process by calling `spawn`, which must call execa with `reject: false`. */
export async function startProcess<Child extends Subprocess>(spawn: () => Child): Promise<Started<Child>> {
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
    const child = spawn();
    if (child.pid !== undefined) return { child: child as Child & { pid: number }, error: null };
    failed = child;
  } catch (cause) {
    failed = new Promise((resolve) => setImmediate(() => resolve({ cause })));
  } finally {
    unsubscribe('child_process', onProcess);
  }
  const { cause } = await failed;
  return { child: null, error: spawnError ?? (cause as Error) };
}
