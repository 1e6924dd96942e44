/** `rollcall doctor`. A running agent examines itself, because only its process has its user, limits and keys. */
import { messageOf } from '../../proto/errors.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import { loadKeyring } from '../gossip-runtime/keyring-file.ts';
import { RealDisk } from '../host/disk.ts';
import { examineCertificates } from './certificates.ts';
import { examineClock, examineHeartbeat, examineKeys, examineServers, type RunningAgent } from './cluster.ts';
import { examineDns, resolveJoinAddresses } from './dns.ts';
import { type Diagnosis, type Finding, type Result, skipped, warning } from './finding.ts';
import { examineNetwork } from './network.ts';
import { examinePorts } from './ports.ts';
import { examineDescriptors, examineDisk } from './resources.ts';
import { examineRights } from './rights.ts';

/** A disk that hangs must not hide the other findings. Less than the 30 s that commands wait for a response. */
const subjectTimeoutMs = 25_000;

/** Examines this host and its connections. `agent` is null outside of an agent. Never rejects. */
export async function diagnose(config: AgentConfig, agent: RunningAgent | null): Promise<Diagnosis> {
  const joins = resolveJoinAddresses(config);
  const network = async () => {
    const keys = agent?.gossip.ring() ?? (await savedKeys(config));
    return examineNetwork(config, keys, agent?.gossip.members() ?? [], await joins);
  };
  const subjects = {
    ...(agent === null ? { ports: examinePorts(config) } : { servers: examineServers(agent) }),
    dns: joins.then(examineDns),
    network: network(),
    clock: agent === null ? Promise.resolve([skipped('Needs a running agent.')]) : examineClock(agent),
    keys: examineKeys(config, agent),
    certificates: examineCertificates(config),
    heartbeat: examineHeartbeat(config),
    rights: examineRights(config),
    disk: examineDisk(config),
    descriptors: examineDescriptors(config),
  };
  const findings = await Promise.all(Object.entries(subjects).map(([name, work]) => findingsOf(name, work)));
  return { Node: config.nodeName, Findings: findings.flat() };
}

/** The gossip keys with which an agent would start. Rejects if the keyring file is damaged. */
export async function savedKeys({
  dataDir,
  keepsKeyring,
  encrypt,
}: AgentConfig): Promise<readonly Uint8Array[]> {
  if (encrypt === null) return [];
  const path = dataDir !== null && keepsKeyring ? `${dataDir}/local/gossip.keyring` : null;
  return (await loadKeyring(new RealDisk(), path, [encrypt])).keys;
}

async function findingsOf(Subject: string, work: Promise<readonly Result[]>): Promise<Finding[]> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(reject, subjectTimeoutMs, new Error(`no result in ${subjectTimeoutMs / 1_000} s`));
  });
  const results = await Promise.race([work, timeout]).catch((error) => [
    warning(`The examination failed: ${messageOf(error)}.`, ''),
  ]);
  clearTimeout(timer);
  return results.map((result) => ({ Subject, ...result }));
}
