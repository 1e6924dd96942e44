/**
 * Makes the start of an agent and the tests of its ports take turns. `doctor`, `validate` and `enroll` open
 * the agent's ports to test them, and an agent that opens them at the same time would fail with EADDRINUSE.
 *
 * The lock is an abstract Unix socket, which belongs to a network namespace as ports do, and which the kernel
 * frees when its process ends. Systems other than Linux have no lock.
 */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { AgentConfig } from '../../config/agent-config.ts';

type Listeners = Pick<AgentConfig, 'bind' | 'ports'> & Partial<Pick<AgentConfig, 'remote'>>;

/** Longer than a test of the ports takes. */
const startWaitMs = 30_000;
const testWaitMs = 5_000;
const retryMs = 50;

/**
 * Runs the start of an agent with the lock, or after 30 s without it, because any local user can take the
 * lock.
 */
export async function startWithPortLock<T>(
  config: Listeners,
  logger: Logger,
  start: () => Promise<T>,
): Promise<T> {
  let release = await acquire(config, 0);
  if (release === null) {
    logger.info(
      'waiting for another process, such as `rollcall doctor`, that is using the ports of this agent',
    );
    release = await acquire(config, startWaitMs);
  }
  return start().finally(release);
}

/**
 * Runs a test that opens the agent's ports. Returns null without running it if the lock is not free within
 * 5 s.
 */
export async function testWithPortLock<T>(config: Listeners, test: () => Promise<T>): Promise<T | null> {
  const release = await acquire(config, testWaitMs);
  return release && test().finally(release);
}

/** Returns the function that releases the lock, or null if the lock is still taken after `waitMs`. */
async function acquire({ bind, ports, remote }: Listeners, waitMs: number): Promise<(() => void) | null> {
  // Several agents can have the gossip port 0, which means any free port. A remote agent has no gossip port.
  const port = (remote ? 0 : bind.port) || ports.http;
  if (process.platform !== 'linux' || port <= 0) return () => {};
  for (let waitedMs = 0; ; waitedMs += retryMs) {
    const server = createServer((socket) => socket.destroy());
    try {
      await once(server.listen({ path: `\0rollcall-ports:${bind.host}:${port}` }), 'listening');
      return () => void server.close();
    } catch (error) {
      // Continue without the lock if this process cannot open Unix sockets.
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') return () => {};
    }
    if (waitedMs >= waitMs) return null;
    await pause(retryMs);
  }
}
