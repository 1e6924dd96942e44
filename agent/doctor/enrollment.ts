/** Whether the servers still admit an enrolled host, and what repairs it if they do not. */

import { readFile } from 'node:fs/promises';
import type { Admission } from '../../proto/enrollment/exchange.ts';
import { inspectDataDir } from '../../proto/store/data-dir.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import { enrollCopy, setupOf } from '../enrollment/advice.ts';
import { askToRejoin, type Lockout, needsRepair } from '../enrollment/ask-to-rejoin.ts';
import { addressesToAsk, readServerList } from '../enrollment/server-list.ts';
import { RealDisk } from '../host/disk.ts';
import { critical, passing, type Result, warning } from './finding.ts';

/** As `askToRejoin`, with the files of an agent that is not running. Rejects if they cannot be read. */
export async function askWithFiles(config: AgentConfig): Promise<Admission | Lockout> {
  const disk = new RealDisk();
  const { caFile, certFile, keyFile } = config.tls!;
  const [ca = '', cert = '', key = ''] = await Promise.all(
    [caFile, certFile, keyFile].map((path) => readFile(path, 'utf8')),
  );
  const clusterId = (await inspectDataDir(disk, config.dataDir!))?.clusterId ?? '';
  const host = {
    ...setupOf(config),
    ca,
    cert,
    key,
    node: config.nodeName,
    datacenter: config.datacenter,
    clusterId,
  };
  return askToRejoin(addressesToAsk(config, await readServerList(disk, config)), host);
}

/** The finding about the servers for an agent that is not running. */
export async function examineAdmission(config: AgentConfig, reply: Admission | Lockout): Promise<Result> {
  const meta = await inspectDataDir(new RealDisk(), config.dataDir!);
  if (reply.outcome === 'lockedOut') {
    // The copy of the only server knows no server to ask.
    if (meta?.copyOf !== undefined && reply.cause === 'unreachable') {
      const advice = `If the log says that the node name is in use, this host is the copy: ${enrollCopy(setupOf(config))}. Otherwise: ${reply.advice}`;
      return critical(`${reply.message} Another host has had a copy of this data directory.`, advice);
    }
    // A server may be the only one.
    const isMinor = config.server && !needsRepair(reply);
    return (isMinor ? warning : critical)(reply.message, reply.advice);
  }
  const { member, server } = reply;
  // With the same node id it may be the agent of this host, also at another address. A copy takes a new id at its first start.
  if (member === null || member.nodeId === meta?.nodeId)
    return passing(`The server ${server} admits this host.`);
  return critical(
    `Another agent runs as ${config.nodeName} at ${member.address}, so one host is a copy of the other.`,
    `On the copy, ${enrollCopy(setupOf(config))}.`,
  );
}
