/** Runs the rules for proposals. Each file is loaded as the agent would load it. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeEach, expect } from 'vitest';
import { parse } from 'yaml';
import { readAgentChecks } from '../../../../agent/cli/discover/agent-checks.ts';
import { type Probes, realProbes } from '../../../../agent/cli/discover/probes.ts';
import { ProposalFile } from '../../../../agent/cli/discover/proposals.ts';
import { proposeChecks } from '../../../../agent/cli/discover/propose.ts';
import type { WebServer } from '../../../../agent/cli/discover/read-sites.ts';
import type { Server } from '../../../../agent/cli/discover/servers.ts';
import { passing } from '../../../../checks/types/check-type.ts';

export const serverOf = (name: string, port: number, more: Partial<Server> = {}): Server => ({
  ...{ name, pid: 2, uid: 0, gid: 0, executable: '', commandLine: name, unit: '', isInContainer: false },
  ...{ listeners: [{ host: '0.0.0.0', port }], unixSockets: [], ...more },
});

/** Call this at the top of a test file. `folder` is the agent's configuration, and empty for each test. */
export function useDiscovery() {
  const real = realProbes();
  afterAll(real.stop);
  const folder = `${tmpdir()}/discover-${randomUUID().slice(0, 8)}`;
  let runs = 0;
  beforeEach(() => {
    mkdirSync(folder);
    return () => rmSync(folder, { recursive: true });
  });

  /** Saves the proposals in a new file of the folder, and returns its text and its checks. */
  async function discover(servers: (Server | WebServer)[], probes: Probes) {
    const before = await readAgentChecks(folder, null, { env: {} });
    const file = new ProposalFile(before.existing);
    await proposeChecks({ ...before, probes, file }, servers);
    const text = file.text([]);
    writeFileSync(`${folder}/discovered-${runs++}.yaml`, text);
    const { existing, warnings } = await readAgentChecks(folder, null, { env: {} });
    expect(warnings).toEqual([]);
    const checks = existing.filter(({ id }) => !before.existing.some((old) => old.id === id));
    /** Runs the proposed check with this id, as it is written in the file. */
    const runAgain = (id: string) =>
      real.run(parse(text).checks.find((check: { id: string }) => check.id === id));
    return { text, checks, ids: checks.map(({ id }) => id), summary: file.summary.lines(), runAgain };
  }

  return { real, folder, discover };
}

/** Every check passes, and each port has the certificate that `fingerprintAt` names. */
export const healthy = (fingerprintAt: (port: number) => string = () => ''): Probes => ({
  run: async () => passing('', { metrics: [{ name: 'days', value: 50 } as never] }),
  certificate: async ({ port }) =>
    fingerprintAt(port) ? { fingerprint: fingerprintAt(port), names: [], hasExpired: false } : undefined,
  get: async () => ({ status: 200, headers: {}, body: Buffer.from('page') }),
});
