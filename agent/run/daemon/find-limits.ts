/**
 * Finds out what checks cannot do in this process, so that `rollcall apply` can warn before a check fails.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { pingSocket } from '../../../checks/host/ping-service.ts';
import { isPingForbidden } from '../../../checks/types/icmp.ts';
import type { HostLimit } from '../../../proto/schema/host-limits.ts';

/** A ping that still runs after this time has opened its socket, and a firewall drops its packets. */
const pingTimeoutMs = 1_000;

/** Never rejects. A limit that cannot be determined is left out. */
export async function findHostLimits(): Promise<HostLimit[]> {
  const limits = await pingLimits();
  if (process.geteuid?.() === 0) return limits;
  const status = await readFile('/proc/self/status', 'utf8').catch(() => '');
  if (/^NoNewPrivs:\s+1$/m.test(status)) limits.push('sudo');
  return [...limits, 'other_user'];
}

async function pingLimits(): Promise<HostLimit[]> {
  try {
    const env = { PATH: process.env.PATH, LC_ALL: 'C' };
    await promisify(execFile)('ping', ['-n', '-c', '1', '127.0.0.1'], {
      env,
      timeout: pingTimeoutMs,
    });
    return [];
  } catch (error) {
    const { code, stderr = '' } = error as { code?: unknown; stderr?: string };
    if (code === 'ENOENT') return ['ping_program'];
    return isPingForbidden(stderr || String(code)) && !existsSync(pingSocket) ? ['ping_socket'] : [];
  }
}
