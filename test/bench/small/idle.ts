/**
 * The part of the benchmark in which an enrolled client agent and a remote agent only run the default checks. The
 * traffic has both directions, with Ethernet headers. The syncs are those of a second agent, because strace costs
 * CPU time.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { privateMiB } from '../support/figures.ts';
import type { Installed } from '../support/packages.ts';
import { startCluster } from './hosts.ts';
import { countSyncs, type Figures, ratesPerDay, requirePassing, wholeCpuMs, writtenMB } from './meters.ts';

function trafficMB(pid: number): number {
  const counts = /eth0:\s*(.*)/.exec(readFileSync(`/proc/${pid}/net/dev`, 'utf8'))![1]!.split(/\s+/);
  return (Number(counts[0]) + Number(counts[8])) / 1e6;
}

export async function idle(installed: Installed, minutes: number): Promise<Figures> {
  const { startAgent, checksAt } = await startCluster(installed);
  const measure = async (role: string) => {
    const [{ pid, name }, traced] = [await startAgent(role), await startAgent(role)];
    // strace would detach when the launcher script replaces itself with Node.js.
    await pause(10_000);
    const syncs = countSyncs(traced.pid);
    const rates = await ratesPerDay(minutes, () => ({
      [`${role} agent, CPU time a day with its programs (s)`]: wholeCpuMs(pid) / 1_000,
      [`${role} agent, written a day (MB)`]: writtenMB(pid),
      [`${role} agent, syncs a day`]: syncs(),
      [`${role} agent, traffic a month (MB)`]: 30 * trafficMB(pid),
    }));
    requirePassing(await checksAt(`node/${name}`), 6);
    return { [`${role} agent, private memory at the end (MiB)`]: privateMiB(pid), ...rates };
  };
  return Object.assign({}, ...(await Promise.all(['client', 'remote'].map(measure))));
}
