/**
 * Builds the response of `/v1/agent/host`: memory, CPUs and disk of this host, with Consul's keys.
 * `consul debug` saves it.
 */
import { statfs } from 'node:fs/promises';
import os from 'node:os';

export async function hostInfo() {
  const startMs = performance.now();
  const total = os.totalmem();
  const available = os.freemem();
  const { bsize, blocks, bfree, bavail, files, ffree } = await statfs('/');
  const uptime = Math.round(os.uptime());
  return {
    Memory: { total, available, used: total - available, usedPercent: (100 * (total - available)) / total },
    CPU: os.cpus().map(({ model, speed }, cpu) => ({ cpu, modelName: model, mhz: speed })),
    Host: {
      hostname: os.hostname(),
      uptime,
      bootTime: Math.round(Date.now() / 1000) - uptime,
      os: os.platform(),
      kernelVersion: os.release(),
      kernelArch: os.machine(),
    },
    Disk: {
      path: '/',
      total: blocks * bsize,
      free: bavail * bsize,
      used: (blocks - bfree) * bsize,
      inodesTotal: files,
      inodesFree: ffree,
    },
    /** Time that collecting this data took, in nanoseconds. */
    CollectionTime: Math.round((performance.now() - startMs) * 1e6),
    Errors: null,
  };
}
