/** Runs the programs that `rollcall discover` needs before it gives up root. */
import { defaultPath } from '../../../checks/script/verify-program.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';

const loadExeca = lazyImport(() => import('execa'));
export const timeoutMs = 30_000;

/** Resolves with the standard output of a program, and rejects as `execa` does. */
export async function outputOf(file: string, args: string[], options = {}): Promise<string> {
  const limits = { timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: 64 * 1024 * 1024 } as const;
  // In a session of its own, a process of another user has no access to root's terminal.
  const apart = { detached: true, stdin: 'ignore', extendEnv: false, env: { PATH: defaultPath } } as const;
  const { execa } = await loadExeca();
  return (await execa(file, args, { ...limits, ...apart, ...options })).stdout;
}
