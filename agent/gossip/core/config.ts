import { packetBytesDefault } from '../../../proto/gossip/packet.ts';

/**
 * Timing and limits of gossip. The profiles are memberlist's: `lan` within a site, `wan` between sites,
 * `local` for many agents on one machine.
 */
export interface GossipConfig {
  readonly probeIntervalMs: number;
  /** How long to wait for a direct ack before asking other members for an indirect ping. */
  readonly probeTimeoutMs: number;
  /**
   * How long to wait for an ack before also pinging over TCP, where a refused connection shows that the
   * process is gone. With 0, the TCP ping waits for `probeTimeoutMs` as in memberlist, and a refused
   * connection does not speed up failure detection.
   */
  readonly tcpPingDelayMs: number;
  /**
   * How long a member may refuse connections before it is declared failed. This gives its agent time to
   * restart.
   */
  readonly restartGraceMs: number;
  /** Number of members that are asked for an indirect ping. */
  readonly indirectChecks: number;
  readonly retransmitMultiplier: number;
  readonly suspicionMultiplier: number;
  /** Maximum suspicion timeout as a multiple of the minimum. */
  readonly suspicionMaxTimeoutMultiplier: number;
  /**
   * Maximum factor by which this node lengthens its probe timeouts when its own health score (Lifeguard) is
   * bad. The score itself is at most this value minus 1.
   */
  readonly awarenessMaxMultiplier: number;
  readonly gossipIntervalMs: number;
  /** Number of members that each round of gossip is sent to. */
  readonly gossipNodes: number;
  /**
   * How long gossip is still sent to dead members, so that a member that is actually alive can refute its
   * death.
   */
  readonly gossipToTheDeadMs: number;
  /**
   * Interval between push/pull syncs in clusters of up to 32 members. Larger clusters sync less often. 0
   * switches push/pull off.
   */
  readonly pushPullIntervalMs: number;
  /** Timeout for opening a TCP stream, and for each side's message on it. */
  readonly streamTimeoutMs: number;
  /** Largest UDP payload that is sent, in bytes, with label, encryption and checksum. */
  readonly packetBytesMax: number;
  /** Maximum number of members. Further members are rejected, and the rejections are counted. */
  readonly membersMax: number;
  /**
   * How late a timer must fire for gossip to conclude that this process has stalled, that is, did not run for
   * a while. Infinity switches this detection off, to compare the behavior with and without it.
   */
  readonly stallMs: number;
  /** Whether a ping to a suspect also tells it about the suspicion (Lifeguard's buddy system). */
  readonly notifySuspects: boolean;
  /** Whether to probe a suspect once more before declaring it failed. */
  readonly confirmFailures: boolean;

  /** Maximum time to wait until a Serf broadcast has been retransmitted often enough. */
  readonly broadcastTimeoutMs: number;
  /** How long this agent keeps answering after it has left the cluster. */
  readonly leavePropagateMs: number;
  readonly reapIntervalMs: number;
  readonly reconnectIntervalMs: number;
  /** How long failed members stay in the member list. */
  readonly reconnectTimeoutMs: number;
  /** How long members that have left stay in the member list. */
  readonly tombstoneTimeoutMs: number;
  /** How long Serf's join and leave intents are kept for members that are not known yet. */
  readonly recentIntentTimeoutMs: number;
  readonly queryTimeoutMultiplier: number;
  /**
   * Maximum size of a user event in bytes. It applies both to the encoded event and to its name plus payload.
   */
  readonly userEventBytesMax: number;
  readonly queryBytesMax: number;
  readonly queryResponseBytesMax: number;
  /**
   * Whether this host is enrolled, so that the gossip key proves nothing. Other members can then neither
   * change this agent's keys, nor make it give up its name, nor forge the answer to a direct ping.
   */
  readonly isEnrolled: boolean;
  /** Number of Lamport times for which received events and queries are remembered, to detect duplicates. */
  readonly recentMessagesMax: number;
  /**
   * Maximum length of each Serf broadcast queue. When a queue is full, the broadcasts that were sent most
   * often are dropped first.
   */
  readonly queueMax: number;
  /** The tag that marks rollcall agents; its value is the version of the protocol extension. */
  readonly rollcallTag: string;
  /** The tag that only rollcall servers have. */
  readonly serverTag: string;
}

const lan: GossipConfig = {
  probeIntervalMs: 1_000,
  probeTimeoutMs: 500,
  tcpPingDelayMs: 100,
  restartGraceMs: 1_050,
  indirectChecks: 3,
  retransmitMultiplier: 4,
  suspicionMultiplier: 4,
  suspicionMaxTimeoutMultiplier: 6,
  awarenessMaxMultiplier: 8,
  gossipIntervalMs: 200,
  gossipNodes: 3,
  gossipToTheDeadMs: 30_000,
  pushPullIntervalMs: 30_000,
  streamTimeoutMs: 10_000,
  packetBytesMax: packetBytesDefault,
  membersMax: 65_536,
  stallMs: 50,
  notifySuspects: true,
  confirmFailures: true,

  broadcastTimeoutMs: 5_000,
  leavePropagateMs: 1_000,
  reapIntervalMs: 15_000,
  reconnectIntervalMs: 30_000,
  reconnectTimeoutMs: 72 * 3_600_000,
  tombstoneTimeoutMs: 24 * 3_600_000,
  recentIntentTimeoutMs: 300_000,
  queryTimeoutMultiplier: 16,
  userEventBytesMax: 512,
  queryBytesMax: 1_024,
  queryResponseBytesMax: 1_024,
  isEnrolled: false,
  recentMessagesMax: 512,
  queueMax: 4_096,
  rollcallTag: 'rc_gossip',
  serverTag: 'rc_port',
};

const wan: GossipConfig = {
  ...lan,
  streamTimeoutMs: 30_000,
  suspicionMultiplier: 6,
  pushPullIntervalMs: 60_000,
  probeTimeoutMs: 3_000,
  tcpPingDelayMs: 600,
  probeIntervalMs: 5_000,
  gossipNodes: 4,
  gossipIntervalMs: 500,
  gossipToTheDeadMs: 60_000,
};

const local: GossipConfig = {
  ...lan,
  streamTimeoutMs: 1_000,
  indirectChecks: 1,
  retransmitMultiplier: 2,
  suspicionMultiplier: 3,
  pushPullIntervalMs: 15_000,
  probeTimeoutMs: 200,
  tcpPingDelayMs: 50,
  probeIntervalMs: 1_000,
  gossipIntervalMs: 100,
  gossipToTheDeadMs: 15_000,
};

export const gossipProfiles = { lan, wan, local } as const;
export type GossipProfileName = keyof typeof gossipProfiles;
