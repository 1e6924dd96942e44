/**
 * Gives an enrolled host the current gossip keys and server addresses. The host proves its identity only with
 * its certificate, because a host that was off during a key rotation has no gossip key that still works.
 *
 * A removed host must not receive a new key. This server may not have heard of the removal yet, so it asks
 * the leader first. Without a leader, this server answers a client agent only if its own keys have not
 * changed since it last had a leader: newer keys may come from a rotation after a removal that this server
 * has missed.
 *
 * A requesting server does receive newer keys, even before Raft runs on this server. It has the private key
 * of the CA anyway, and may be needed for a quorum.
 */

import type {
  ReadmitAnswer,
  RejoinAnswer,
  RejoinRequest,
  RunningMember,
  ServerAddresses,
} from '../../../proto/enrollment/exchange.ts';
import { isExpected } from '../../../proto/errors.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import { noService } from '../../../proto/parse/service-pattern.ts';
import type { PeerCertificate } from '../../../proto/rpc/byte-stream.ts';
import { isFormerCluster, sameCluster } from '../../../proto/rpc/handshake/handshake.ts';
import type { ClusterIdentity, Rpc } from '../../../proto/rpc/rpc.ts';
import { isReachable } from '../../../proto/schema/member-report.ts';
import { isRemoteCertificate } from '../../authority.ts';
import type { GossipView } from '../../gossip-view.ts';
import { requireCluster } from '../../host.ts';
import { isEnrolledAgent, verifiedAddress } from '../../state/catalog/verified-address.ts';
import { rejoinRefusalOf, remoteRefusalOf } from '../../state/fsm/enrollment/rules.ts';
import type { State } from '../../state/fsm/state.ts';

export interface RejoinPorts {
  /** Node name of this server. */
  readonly name: string;
  readonly gossip: Pick<GossipView, 'members'>;
  /** Returns this server's replicated state, or null until Raft is running. */
  state(): Readonly<State> | null;
  /** Returns the identity of the cluster, or null while this server is in no cluster. */
  cluster(): Pick<ClusterIdentity, 'clusterId' | 'formerly'> | null;
  hasLeader(): boolean;
  /** Whether this server has had a leader at any time since it received its current gossip keys. */
  hadLeaderWithKeys(): boolean;
  /** Called with the RPC address of another server of this cluster when that server asks to rejoin. */
  onServerAsked(address: string): void;
  /** Returns an RPC client for this server's own methods. */
  rpc(): Pick<Rpc, 'call'>;
  /** The gossip keys, the primary key first, and their version. */
  keyring(): { readonly keys: readonly Uint8Array[]; readonly version: number };
}

/**
 * Answers a rejoin request. It signs nothing, and writes to the Raft log only for a client whose enrollment
 * was lost in a restore. A caller without a valid certificate learns nothing and causes no call to the
 * leader.
 */
export async function answerRejoin(
  ports: RejoinPorts,
  request: RejoinRequest,
  certificate: PeerCertificate | null,
): Promise<RejoinAnswer> {
  if (!certificate?.isVerified || certificate.enrolledAs === null || certificate.remote)
    return { outcome: 'invalidCertificate' };
  const node = certificate.enrolledAs;
  // Read the keys before asking the leader. Keys read after its answer could come from a rotation that
  // followed this host's removal.
  const { keys, version } = ports.keyring();
  const hasLeader = ports.hasLeader();
  try {
    const host = { node, publicKey: certificate.publicKey };
    const state = ports.state();
    const own = state && rejoinRefusalOf(state, host);
    // A removal is final, so refuse without asking the leader. That way a removed host cannot keep the leader
    // busy.
    if (own === 'removed') return { outcome: own };
    if (!isSameCluster(ports, request, certificate)) return { outcome: 'otherCluster' };
    if (certificate.isServer && request.address !== undefined) ports.onServerAsked(request.address);
    if (!hasLeader) {
      const mayAnswer =
        own === null && (certificate.isServer || (state !== null && ports.hadLeaderWithKeys()));
      if (!mayAnswer) return { outcome: 'unavailable', message: 'it has no leader' };
    }
    let refusal = hasLeader ? (await ports.rpc().call('enrollment.confirm', host)).refusal : null;
    const { secretHashes } = request;
    if (refusal === 'notEnrolled' && secretHashes !== undefined && !certificate.isServer) {
      const client = { ...host, role: 'client', secretHashes } as const;
      const { services } = certificate;
      ({ refusal } = await ports
        .rpc()
        .call('enrollment.readmit', { host: client, ...(services && { services }) }));
    }
    if (refusal !== null) return { outcome: refusal };
  } catch (error) {
    if (!isExpected(error)) throw error;
    return { outcome: 'unavailable', message: error.message };
  }
  return {
    outcome: 'admitted',
    server: ports.name,
    hasLeader,
    gossipKeys: keys.map((key) => Buffer.from(key).toString('base64')),
    keyringVersion: version,
    servers: otherServers(ports, node),
    member: runningMember(ports, node),
  };
}

/**
 * Answers a rejoin request on the remote port. A remote agent needs neither keys nor addresses. It asks only
 * so that servers which were restored from an older backup enroll it again, with the site and the services
 * that its certificate states.
 */
export async function answerRemoteRejoin(
  ports: RejoinPorts,
  request: RejoinRequest,
  certificate: PeerCertificate | null,
  nowWallMs: number,
): Promise<ReadmitAnswer> {
  if (!certificate?.remote || certificate.enrolledAs === null || !isRemoteCertificate(certificate, nowWallMs))
    return { outcome: 'invalidCertificate' };
  const { enrolledAs: node, publicKey, services = noService, remote } = certificate;
  const site = remote.site || undefined;
  const { secretHashes } = request;
  try {
    const state = ports.state();
    const own = state === null ? 'notEnrolled' : remoteRefusalOf(state, { node, publicKey }, site);
    if (own === 'removed') return { outcome: own };
    if (!isSameCluster(ports, request, certificate)) return { outcome: 'otherCluster' };
    if (own === null || secretHashes === undefined) return { outcome: own ?? 'enrolled' };
    const host = { node, publicKey, role: 'remote', secretHashes } as const;
    const params = { host, services, ...(site && { site }), issuedWallMs: remote.issuedWallMs };
    return { outcome: (await ports.rpc().call('enrollment.readmitRemote', params)).refusal ?? 'enrolled' };
  } catch (error) {
    if (!isExpected(error)) throw error;
    return { outcome: 'unavailable', message: error.message };
  }
}

/**
 * Returns the agent that runs with this name. Its id and address come from the catalog, because they lead to
 * advice to delete data.
 */
export function runningMember({ gossip, state }: RejoinPorts, node: string): RunningMember | null {
  const row = state()?.catalog.node(node);
  if (!isEnrolledAgent(row) || row.state !== 'alive') return null;
  const isRunning = gossip.members().some((each) => each.name === node && isReachable(each));
  return isRunning ? { nodeId: row.id, address: formatAddress(verifiedAddress(row)) } : null;
}

/**
 * Returns the addresses of all servers of the cluster except `node`, in a stable order. Servers that are down
 * are included, because they may return.
 */
export function otherServers({ gossip, name, state }: RejoinPorts, node: string): ServerAddresses[] {
  // Any member can announce the id of a server, so only this server's own entry is taken from gossip.
  const self = gossip.members().find((member) => member.name === name && name !== node);
  const own = self?.server ? [{ gossip: formatAddress(self), rpc: formatAddress(self.server.rpc) }] : [];
  const others = [...(state()?.servers ?? [])].flatMap(([id, { address }]) => {
    const row = state()?.catalog.nodeById(id);
    if (row === undefined || row.name === name || row.name === node) return [];
    // A server that was added a moment ago has not reported its gossip port yet.
    const port =
      row.settings?.gossipPort ?? gossip.members().find((member) => member.name === row.name)?.port;
    return port === undefined ? [] : [{ gossip: formatAddress({ host: row.address, port }), rpc: address }];
  });
  return [...own, ...others].sort((one, other) => (one.gossip < other.gossip ? -1 : 1));
}

/**
 * Whether the requesting host belongs to this cluster. A cluster gets a new ID when it is recovered after
 * losing its quorum. As in the RPC handshake, a client agent may still have an earlier ID, but a server may
 * not.
 */
function isSameCluster(
  ports: RejoinPorts,
  { clusterId }: RejoinRequest,
  { isServer }: PeerCertificate,
): boolean {
  const cluster = requireCluster(ports.cluster());
  return sameCluster(cluster.clusterId, clusterId) || (!isServer && isFormerCluster(cluster, clusterId));
}
