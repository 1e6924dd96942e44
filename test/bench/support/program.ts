/** Cleans up after a benchmark, and waits for its programs. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
// Its handler of `exit` must end the programs before the one below removes their folders.
import '../../launcher/program.ts';

const folders: string[] = [];
process.once('exit', () => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));

/** A new folder that is removed when the benchmark ends, after its programs. */
export function temporaryFolder(parent = tmpdir()): string {
  const folder = mkdtempSync(join(parent, 'rollcall-bench-'));
  folders.push(folder);
  return folder;
}

/** Repeats a request until there is a response. */
export async function until<T>(
  what: string,
  request: () => Promise<T | undefined>,
  timeoutMs = 30_000,
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const response = await request().catch(() => undefined);
    if (response !== undefined) return response;
    if (performance.now() > deadlineMs) throw new Error(`timeout: ${what}, after ${timeoutMs} ms`);
    await pause(100);
  }
}
