/**
 * The shared parts that nearly every class of the gossip core needs: member tables, senders, timers and
 * settings.
 */
import type { DecryptOptions } from '../../../proto/gossip/packet.ts';
import type { Random } from '../../../proto/runtime/host.ts';
import type { AckHandlers } from './ack-handlers.ts';
import type { GossipConfig } from './config.ts';
import type { Counters } from './counters.ts';
import type { Awareness } from './detector/awareness.ts';
import type { ErrorGuard } from './error-guard.ts';
import type { GossipEvent } from './gossip-event.ts';
import type { Keyring } from './keyring.ts';
import type { LocalNode } from './members/local-node.ts';
import type { Members } from './members/member-table.ts';
import type { MemberRecords } from './members/node-records.ts';
import type { RejectedPackets } from './rejected-packets.ts';
import type { PacketSender } from './send/packet-sender.ts';
import type { StreamRequests } from './send/stream-requests.ts';
import type { SerfMembers } from './serf/member-list.ts';
import type { Timers } from './timers.ts';

export interface GossipCore {
  readonly config: GossipConfig;
  readonly keyring: Keyring;
  readonly afterKeysSaved: (onSaved: () => void) => void;
  readonly guard: ErrorGuard;
  readonly timers: Timers;
  readonly random: Random;
  readonly counters: Counters;
  readonly records: MemberRecords;
  readonly members: Members;
  readonly serfMembers: SerfMembers;
  readonly localNode: LocalNode;
  readonly awareness: Awareness;
  readonly sender: PacketSender;
  readonly ackHandlers: AckHandlers;
  readonly streamRequests: StreamRequests;
  readonly rejectedPackets: RejectedPackets;
  readonly decryptOptions: () => DecryptOptions;
  readonly onEvent: (event: GossipEvent) => void;
}
