/** Starts a process with execa, and finds the real reason if that fails. */
import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';

type Subprocess = Promise<{ readonly cause?: unknown }> & { readonly pid?: number | undefined };

/** The child is inside an object, because a process of execa is also a promise that resolves when it ends. */
type Started<Child> =
  | { readonly child: Child & { readonly pid: number }; readonly error: null }
  | { readonly child: null; readonly error: Error };

/** `spawn` calls execa with `reject: false`. */
export async function startProcess<Child extends Subprocess>(spawn: () => Child): Promise<Started<Child>> {
  let spawnError: Error | undefined;
  const onProcess = (message: unknown) => {
    const { process } = message as { readonly process: ChildProcess };
    process.on('error', (error) => {
      spawnError ??= error;
    });
  };
  // Without free file descriptors Node.js creates a process without streams. Execa then throws another error, and the real one is an
  // event of that process, which is only available through this channel.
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
