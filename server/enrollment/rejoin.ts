/**
 * Gives an enrolled host the current gossip keys and servers. The certificate of the host is its only proof, because a host that
 * was off during a key rotation has no gossip key that still works.
 *
 * A removed host must not get a new key, and this server may not have heard of the removal yet. So the leader is asked. Without a
 * leader, this server gives a client agent only the keys that it had under its last leader: newer keys may be from a rotation after
 * a removal that it has missed. Another server gets newer keys too, and also before Raft runs here: that server has the
 * key of the CA anyway, and may be needed for a quorum.
 */
import type {
  RejoinAnswer,
  RejoinRequest,
  RunningMember,
  ServerAddresses,
} from '../../proto/enrollment/exchange.ts';
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { PeerCertificate } from '../../proto/rpc/byte-stream.ts';
import type { ClusterIdentity, Rpc } from '../../proto/rpc.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import { formatAddress } from '../../proto/text/address.ts';
import { rejoinRefusalOf } from '../fsm/enrollment/rules.ts';
import type { State } from '../fsm/state.ts';
import type { GossipView } from '../gossip-view.ts';

export interface RejoinPorts {
  /** Node name of this server. */
  readonly name: string;
  readonly gossip: Pick<GossipView, 'members'>;
  /** Whether the Raft configuration has this node id. Any member can announce that it is a server. */
  isServer(nodeId: string): boolean;
  /** Of this server; null until Raft runs. */
  state(): Readonly<State> | null;
  /** Null while this server is in no cluster. */
  cluster(): Pick<ClusterIdentity, 'clusterId' | 'formerly'> | null;
  hasLeader(): boolean;
  /** Whether this server has had a leader while it had its current gossip keys. */
  hadLeaderWithKeys(): boolean;
  /** Another server of this cluster has asked, and listens at this RPC address. */
  onServerAsked(address: string): void;
  /** The methods of this server. */
  rpc(): Pick<Rpc, 'call'>;
  /** The gossip keys, the primary key first, and their version. */
  keyring(): { readonly keys: readonly Uint8Array[]; readonly version: number };
}

/** Causes no write and no signature. A caller without a valid certificate learns nothing, and causes no call to the leader. */
export async function answerRejoin(
  ports: RejoinPorts,
  request: RejoinRequest,
  certificate: PeerCertificate | null,
): Promise<RejoinAnswer> {
  if (!certificate?.isVerified || certificate.enrolledAs === null) return { outcome: 'invalidCertificate' };
  const node = certificate.enrolledAs;
  // Read first: keys from after the answer of the leader could be from after a removal of this host.
  const { keys, version } = ports.keyring();
  const hasLeader = ports.hasLeader();
  try {
    const host = { node, publicKey: certificate.publicKey };
    const state = ports.state();
    const own = state && rejoinRefusalOf(state, host);
    // A removal is final, so a removed host cannot keep the leader busy.
    if (own === 'removed') return { outcome: own };
    if (!isSameCluster(ports, request, certificate)) return { outcome: 'otherCluster' };
    if (certificate.isServer && request.address !== undefined) ports.onServerAsked(request.address);
    if (!hasLeader) {
      const mayAnswer =
        own === null && (certificate.isServer || (state !== null && ports.hadLeaderWithKeys()));
      if (!mayAnswer) return { outcome: 'unavailable', message: 'it has no leader' };
    }
    const refusal = hasLeader ? (await ports.rpc().call('enrollment.confirm', host)).refusal : null;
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

export function runningMember({ gossip }: RejoinPorts, node: string): RunningMember | null {
  const member = gossip.members().find((each) => each.name === node && isReachable(each));
  return member === undefined ? null : { nodeId: member.id, address: formatAddress(member) };
}

/** The servers of the cluster except `node`, in a stable order. Those that are down are included, because they may return. */
export function otherServers({ gossip, isServer }: RejoinPorts, node: string): ServerAddresses[] {
  return gossip
    .members()
    .flatMap((member) =>
      member.server !== null && member.name !== node && isServer(member.id)
        ? [{ gossip: formatAddress(member), rpc: formatAddress(member.server.rpc) }]
        : [],
    )
    .sort((one, other) => (one.gossip < other.gossip ? -1 : 1));
}

/** As in the RPC handshake, client agents follow a cluster through a recovery of the quorum, and servers do not. */
function isSameCluster(
  ports: RejoinPorts,
  { clusterId }: RejoinRequest,
  { isServer }: PeerCertificate,
): boolean {
  const cluster = ports.cluster();
  if (cluster === null)
    throw new ExpectedError('NO_LEADER', 'this server is still waiting for the other servers');
  return ['', cluster.clusterId, ...(isServer ? [] : (cluster.formerly ?? []))].includes(clusterId);
}
