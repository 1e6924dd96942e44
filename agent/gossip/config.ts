import { packetBytesDefault } from '../../proto/gossip/packet.ts';

/**
 * Timing and limits of gossip. The profiles are memberlist's: `lan` within a site, `wan` between sites, `local` for many agents
 * on one machine.
 */
export interface GossipConfig {
  readonly probeIntervalMs: number;
  /** Time for a direct ack before other members are asked to ping. */
  readonly probeTimeoutMs: number;
  /**
   * Time without an ack before the TCP ping, which shows whether the process is gone. 0: the TCP ping waits for
   * `probeTimeoutMs`, as in memberlist, and a refused connection does not speed up failure detection.
   */
  readonly tcpPingDelayMs: number;
  /** Time for a restart: a member whose host refuses connections is declared failed only after this. */
  readonly restartGraceMs: number;
  /** Number of members that are asked for an indirect ping. */
  readonly indirectChecks: number;
  readonly retransmitMultiplier: number;
  readonly suspicionMultiplier: number;
  /** Maximum suspicion timeout as a multiple of the minimum. */
  readonly suspicionMaxTimeoutMultiplier: number;
  /** The health score is at most this − 1. */
  readonly awarenessMaxMultiplier: number;
  readonly gossipIntervalMs: number;
  /** Number of members that get each round of gossip. */
  readonly gossipNodes: number;
  /** Dead members still get gossip for this long, so that one that is alive can refute. */
  readonly gossipToTheDeadMs: number;
  /** Interval up to 32 members; longer in larger clusters. 0 switches push/pull off. */
  readonly pushPullIntervalMs: number;
  /** For connecting and for each side's message on a stream. */
  readonly streamTimeoutMs: number;
  /** Largest UDP payload that is sent, in bytes, with label, encryption and checksum. */
  readonly packetBytesMax: number;
  /** Further members are rejected and counted. */
  readonly membersMax: number;
  /** The process counts as stalled when a timer is late by this. Infinity, for comparisons: never. */
  readonly stallMs: number;
  /** A ping to a suspect carries the suspicion (Lifeguard's buddy system). */
  readonly notifySuspects: boolean;
  /** Probe a suspect again before it is declared failed. */
  readonly confirmFailures: boolean;

  /** Longest wait until a Serf broadcast has been sent often enough. */
  readonly broadcastTimeoutMs: number;
  /** This agent keeps answering for this long after it has left. */
  readonly leavePropagateMs: number;
  readonly reapIntervalMs: number;
  readonly reconnectIntervalMs: number;
  /** Failed members are removed after this. */
  readonly reconnectTimeoutMs: number;
  /** Members that left are removed after this. */
  readonly tombstoneTimeoutMs: number;
  /** Intents about unknown members are kept for this long. */
  readonly recentIntentTimeoutMs: number;
  readonly queryTimeoutMultiplier: number;
  /** Limit for the encoded event, and for its name and payload, in bytes. */
  readonly userEventBytesMax: number;
  readonly queryBytesMax: number;
  readonly queryResponseBytesMax: number;
  /** Whether every member may list and change the keys of this agent by a query, as in Serf. */
  readonly acceptsKeyQueries: boolean;
  /** Number of Lamport times for which received events and queries are remembered, to detect duplicates. */
  readonly recentMessagesMax: number;
  /** Length of each Serf queue; broadcasts that were sent most often are dropped first. */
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
  acceptsKeyQueries: true,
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
