/**
 * Examines whether the servers still accept a host that was enrolled with a join token, and gives advice if
 * they do not.
 */

import { readFile } from 'node:fs/promises';
import type { Admission } from '../../../proto/enrollment/exchange.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { inspectDataDir } from '../../../proto/runtime/store/data-dir.ts';
import { critical, passing, type Result, skipped, warning } from '../../../proto/schema/doctor-finding.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { enrollCopy, refusedCopyAdvice, setupOf } from '../../link/enrollment/advice.ts';
import { askToRejoin, type Lockout, needsRepair } from '../../link/enrollment/ask-to-rejoin.ts';
import { addressesToAsk, readServerList } from '../../link/enrollment/server-list.ts';

/**
 * Asks the servers whether they still accept this host, using the certificate files of an agent that is not
 * running. Rejects if the files cannot be read.
 */
export async function askWithFiles(config: AgentConfig): Promise<Admission | Lockout> {
  const credentials = await readCredentials(config);
  const host = { ...setupOf(config), ...credentials, node: config.nodeName, datacenter: config.datacenter };
  return askToRejoin(addressesToAsk(config, await readServerList(new RealDisk(), config)), host);
}

/** Reads the PEM files and the cluster id with which an enrolled host identifies itself. */
export async function readCredentials(config: AgentConfig) {
  const { caFile, certFile, keyFile } = config.tls!;
  const [ca = '', cert = '', key = ''] = await Promise.all(
    [caFile, certFile, keyFile].map((path) => readFile(path, 'utf8')),
  );
  const clusterId = (await inspectDataDir(new RealDisk(), config.dataDir!))?.clusterId ?? '';
  return { ca, cert, key, clusterId };
}

/** Returns a finding only if the agent was refused as a copy. */
export async function examineCopy(config: AgentConfig): Promise<Result[]> {
  // Other findings report a directory that cannot be read.
  const meta = await inspectDataDir(new RealDisk(), config.dataDir!).catch(() => undefined);
  if (!meta?.isRefusedCopy) return [];
  const advice = `Another agent has run as ${config.nodeName}, so ${refusedCopyAdvice(config)}.`;
  return [critical('This host is refused until it enrolls again.', advice)];
}

/** Converts the servers' reply into the `servers` finding, for an agent that is not running. */
export async function examineAdmission(config: AgentConfig, reply: Admission | Lockout): Promise<Result> {
  const meta = await inspectDataDir(new RealDisk(), config.dataDir!);
  if (reply.outcome === 'lockedOut') {
    // The data directory has been copied at some time. If this host is a copy of the cluster's only server,
    // it knows no other server to ask, which would also explain why no server is reachable.
    if (meta?.copyOf !== undefined && reply.cause === 'unreachable') {
      const advice = `If the log says that the node name is in use, this host is the copy: ${enrollCopy(setupOf(config))}. Otherwise: ${reply.advice}`;
      return critical(`${reply.message} Another host has had a copy of this data directory.`, advice);
    }
    const others = addressesToAsk(config, await readServerList(new RealDisk(), config));
    if (config.server && reply.cause === 'unreachable' && others.length === 0)
      return skipped('This server knows no other server that it could ask.');
    // On a server, getting no answer from other servers is only a warning, because they may have been
    // removed.
    const isMinor = config.server && !needsRepair(reply);
    return (isMinor ? warning : critical)(reply.message, reply.advice);
  }
  const { member, server } = reply;
  // A running member with this host's name and node id may be this host's own agent, even at another address.
  // An agent on a copied data directory would have taken a new node id at its first start.
  if (member === null || member.nodeId === meta?.nodeId)
    return passing(`The server ${server} admits this host.`);
  return critical(
    `Another agent runs as ${config.nodeName} at ${member.address}, so one host is a copy of the other.`,
    `On the copy, ${enrollCopy(setupOf(config))}.`,
  );
}
