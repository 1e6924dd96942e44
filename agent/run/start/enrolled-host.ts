/**
 * Starts the background tasks of a host that was enrolled with a join token. They renew the host's
 * certificate, and rejoin the cluster when the host is cut off.
 */
import type { Admission } from '../../../proto/enrollment/exchange.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import { startTask } from '../../../proto/runtime/tasks/tasks.ts';
import { setupOf } from '../../link/enrollment/advice.ts';
import { askToRejoin, type Lockout } from '../../link/enrollment/ask-to-rejoin.ts';
import { type InvitationPorts, inviteClients, invitingServer } from '../../link/enrollment/invitations.ts';
import { Rejoin } from '../../link/enrollment/rejoin.ts';
import { keepRenewed, type RenewalPorts } from '../../link/enrollment/renewal.ts';
import { addressesToAsk, readServerList, writeServerList } from '../../link/enrollment/server-list.ts';
import { knownServers } from '../../link/servers/known-servers.ts';
import type { ServerLink } from '../../link/servers/server-link.ts';
import type { Cluster } from './cluster.ts';
import type { AgentContext } from './context.ts';
import type { GossipParts } from './gossip-parts.ts';
import { knowsServer } from './knows-server.ts';
import type { LocalParts } from './local.ts';
import { readTokenHashes } from './token-hashes.ts';

/**
 * A restored server repeats its invitation. For this long, the repetitions do not make the agent ask more
 * often than it does anyway.
 */
const sameInvitationMs = 60_000;

/** Starts to renew the certificate. Does nothing on a host that is not enrolled. */
export function startRenewal(
  { certificate, config: { nodeName: node, remote }, host: { clock }, logger, running }: AgentContext,
  { local }: LocalParts,
  { rpc, serversWallMs = () => clock.wallMs() }: Cluster,
): void {
  if (certificate === undefined) return;
  const renewal: RenewalPorts = {
    clock: {
      nowMs: () => clock.nowMs(),
      after: (delayMs, run) => clock.after(delayMs, run),
      wallMs: serversWallMs,
    },
    logger,
    certificate,
    isRenewableLate: remote !== null,
    askServer: async () => (await rpc.call('enrollment.renew', { node }, { timeoutMs: 3_000 })).certificate,
    report: (problem, severity) => local.services.agentChecks.report('certificate', problem, severity),
  };
  const stop = startTask((signal) => keepRenewed(renewal, signal));
  // Do not wait for the task, which may be blocked in a call to a server. It replaces its file atomically.
  running.onStop(() => void stop());
}

/**
 * Starts to rejoin the gossip pool whenever the host is cut off. Does nothing on a host that is not enrolled.
 */
export function startRejoin(context: AgentContext, parts: GossipParts, link: ServerLink | null): void {
  const { certificate, config, host, logger, running } = context;
  const { gossip, server } = parts;
  const { enrollment } = config;
  if (certificate === undefined || enrollment === null) return;
  const { clock, random, disk } = host;
  const isCutOff = () =>
    !knowsServer(config, parts) || (server === null ? link!.status().used === null : !server.hasLeader());
  /** The RPC address of the restored server that has invited this host, if any. */
  let inviting: readonly string[] = [];
  let invitedMs = Number.NEGATIVE_INFINITY;
  const rejoin = new Rejoin({
    clock,
    random,
    logger,
    gossip,
    isCutOff,
    isOnlyServer: () => {
      if (server === null) return false;
      const peers = server.raftStatus().num_peers;
      // Raft does not run for a moment at the first start, and while the server waits for the other voters.
      return peers === undefined
        ? config.bootstrapExpect === 1 && !parts.nodeId.check.hasWaited
        : peers === 0;
    },
    serversInGossip: () => serversInGossip(context, parts),
    confirmedServers: () => confirmedServers(context, parts),
    readServers: () => readServerList(disk, config),
    writeServers: (addresses) => writeServerList(disk, enrollment.directory, addresses),
    ask: (signal) => askServers(context, parts, signal, inviting),
  });
  gossip.onMessage((message) => {
    if (message.kind !== 'invitation' || server !== null || !isCutOff()) return;
    const address = invitingServer(message.text, certificate.credentials().ca);
    if (address === null || (inviting.includes(address) && clock.nowMs() - invitedMs < sameInvitationMs))
      return;
    invitedMs = clock.nowMs();
    logger.info(`the restored server at ${address} has invited this host`);
    inviting = [address];
    rejoin.askNow();
  });
  const stops = [startTask((signal) => rejoin.run(signal))];
  if (server !== null) {
    const invitations: InvitationPorts = {
      clock,
      disk,
      logger,
      directory: enrollment.directory,
      bindHost: config.bind.host,
      address: formatAddress({ ...server.address, host: config.advertise.host }),
      hasLeader: () => server.hasLeader(),
      isAlive: (name) => gossip.member(name)?.state === 'alive',
    };
    stops.push(startTask((signal) => inviteClients(invitations, signal)));
  }
  // Do not wait for the tasks to stop, because one may be blocked in a call to a server. Exiting in the
  // middle of a task is safe, because the tasks replace their files atomically.
  running.onStop(() => {
    for (const stop of stops) void stop();
  });
}

/**
 * Asks the servers whether this host is still enrolled, and for the current gossip keys and server addresses
 * (see `askToRejoin`). Servers that are alive in gossip are asked first, and then the RPC addresses in
 * `inviting`.
 */
export async function askServers(
  context: AgentContext,
  parts: GossipParts,
  signal?: AbortSignal,
  inviting: readonly string[] = [],
): Promise<Admission | Lockout> {
  const { config, current, certificate, folder, host } = context;
  const alive = serversInGossip(context, parts);
  // Start at a random server, so that not all hosts ask the same server.
  const first = Math.floor(host.random.unit() * alive.length);
  const trusted = [
    ...confirmedServers(context, parts),
    ...inviting,
    ...parts.askingServers(),
    ...(await readServerList(host.disk, config)),
  ];
  const known = [...alive.slice(first), ...alive, ...trusted];
  const enrolled = {
    ...setupOf(config),
    ...certificate!.credentials(),
    node: config.nodeName,
    datacenter: config.datacenter,
    rpcAddress: parts.server
      ? formatAddress({ ...parts.server.address, host: config.advertise.host })
      : undefined,
    onlyInGossip: alive.filter((address) => !trusted.includes(address)),
    keyringVersion: parts.gossip.ring().version,
    clusterId: folder.meta.clusterId ?? '',
    secretHashes: config.server ? undefined : await readTokenHashes(context),
  };
  return askToRejoin(addressesToAsk(current.config, known), enrolled, signal);
}

function serversInGossip({ config }: AgentContext, { gossip }: GossipParts): string[] {
  return knownServers(gossip, config.datacenter)
    .filter(({ name }) => name !== config.nodeName)
    .map(({ address }) => formatAddress(address));
}

function confirmedServers({ config }: AgentContext, { gossip, savedServers }: GossipParts): string[] {
  return savedServers
    .reachable(gossip)
    .filter(({ name }) => name !== config.nodeName)
    .map(({ address }) => formatAddress(address));
}
