/** Skips tests that cannot run on macOS, and gives the reason. `.ci/run` fails if any test is skipped. */
import { createServer } from 'node:net';
import type { TestContext } from 'vitest';
import { hasLinuxProc } from '../proto/runtime/linux.ts';

export function skipWithoutLinux({ skip }: TestContext): void {
  skip(!hasLinuxProc, 'needs Linux, with /proc mounted');
}

/** On Linux, all of 127.0.0.0/8 belongs to the host. On macOS, only 127.0.0.1 answers. */
export async function skipWithOneLoopbackAddress({ skip }: TestContext): Promise<void> {
  const hasMore = await new Promise<boolean>((resolve) => {
    const probe = createServer().once('error', () => resolve(false));
    probe.listen(0, '127.0.0.2', () => probe.close(() => resolve(true)));
  });
  skip(!hasMore, 'needs the loopback addresses of Linux, such as 127.0.0.2');
}
