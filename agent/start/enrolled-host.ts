/**
 * Starts the background tasks of a host that was enrolled with a join token. They renew the host's certificate, and
 * rejoin the cluster when the host is cut off.
 */
import type { Admission } from '../../proto/enrollment/exchange.ts';
import { startTask } from '../../proto/tasks.ts';
import { formatAddress } from '../../proto/text/address.ts';
import { setupOf } from '../enrollment/advice.ts';
import { askToRejoin, type Lockout } from '../enrollment/ask-to-rejoin.ts';
import { Rejoin } from '../enrollment/rejoin.ts';
import { keepRenewed, type RenewalPorts } from '../enrollment/renewal.ts';
import { addressesToAsk, readServerList, writeServerList } from '../enrollment/server-list.ts';
import { knownServers } from '../server-client/known-servers.ts';
import { type ClusterParts, knowsServer } from './cluster.ts';
import type { AgentContext } from './context.ts';
import type { LocalParts } from './local.ts';
import type { ServerConnection } from './server-connection.ts';

type Parts = LocalParts & ClusterParts & ServerConnection;

/** Starts certificate renewal and rejoining. Does nothing on a host that is not enrolled. */
export function startEnrolledTasks(context: AgentContext, parts: Parts): void {
  const { certificate, config, host, logger, running } = context;
  const { local, rpc, gossip, pool, server } = parts;
  const { enrollment, nodeName: node } = config;
  if (certificate === undefined || enrollment === null) return;
  const { clock, random, disk } = host;
  const renewal: RenewalPorts = {
    clock,
    logger,
    certificate,
    askServer: async () => (await rpc.call('enrollment.renew', { node }, { timeoutMs: 3_000 })).certificate,
    report: (problem, severity) => local.services.agentChecks.report('certificate', problem, severity),
  };
  const rejoin = new Rejoin({
    clock,
    random,
    logger,
    gossip,
    isCutOff: () =>
      !knowsServer(config, parts) || (server === null ? pool!.status().used === null : !server.hasLeader()),
    serversInGossip: () => serversInGossip(context, parts),
    readServers: () => readServerList(disk, config),
    writeServers: (addresses) => writeServerList(disk, enrollment.directory, addresses),
    ask: (signal) => askServers(context, parts, signal),
  });
  const stops = [
    startTask((signal) => keepRenewed(renewal, signal)),
    startTask((signal) => rejoin.run(signal)),
  ];
  // Do not wait for the tasks to stop, because one may be blocked in a call to a server. Exiting in the middle of a
  // task is safe, because the tasks replace their files atomically.
  running.onStop(() => {
    for (const stop of stops) void stop();
  });
}

/**
 * Asks the servers whether this host is still enrolled, and for the current gossip keys and server addresses (see
 * `askToRejoin`). Servers that are alive in gossip are asked first.
 */
export async function askServers(
  context: AgentContext,
  parts: ClusterParts,
  signal?: AbortSignal,
): Promise<Admission | Lockout> {
  const { config, current, certificate, folder, host } = context;
  const alive = serversInGossip(context, parts);
  // Start at a random server, so that not all hosts ask the same server.
  const first = Math.floor(host.random.unit() * alive.length);
  const known = [
    ...alive.slice(first),
    ...alive,
    ...parts.askingServers(),
    ...(await readServerList(host.disk, config)),
  ];
  const enrolled = {
    ...setupOf(config),
    ...certificate!.credentials(),
    node: config.nodeName,
    datacenter: config.datacenter,
    rpcAddress: parts.server
      ? formatAddress({ ...parts.server.address, host: config.advertise.host })
      : undefined,
    keyringVersion: parts.gossip.ring().version,
    clusterId: folder.meta.clusterId ?? '',
  };
  return askToRejoin(addressesToAsk(current.config, known), enrolled, signal);
}

function serversInGossip({ config }: AgentContext, { gossip }: ClusterParts): string[] {
  return knownServers(gossip, config.datacenter)
    .filter(({ name }) => name !== config.nodeName)
    .map(({ address }) => formatAddress(address));
}
