/** Creates the objects of a gossip core and connects them. */

import { labelOf } from '../../../proto/gossip/label.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { AckHandlers } from './ack-handlers.ts';
import { Counters } from './counters.ts';
import { Awareness } from './detector/awareness.ts';
import { FailureConfirmation } from './detector/confirm-failure.ts';
import { DirectPings } from './detector/direct-pings.ts';
import { explainFailure } from './detector/explain-failure.ts';
import { IndirectPings } from './detector/indirect-ping.ts';
import { MemberUpdates } from './detector/member-updates.ts';
import { ProbeLoop } from './detector/probe-loop.ts';
import { LocalNodeUpdates } from './detector/refute.ts';
import { Dispatcher } from './dispatcher.ts';
import { errorGuard } from './error-guard.ts';
import type { GossipCore } from './gossip-core.ts';
import { GossipLoop } from './gossip-loop.ts';
import { encodeMeta, LocalNode } from './members/local-node.ts';
import { Members } from './members/member-table.ts';
import { MemberRecords } from './members/node-records.ts';
import type { GossipOptions } from './options.ts';
import { DigestSync } from './push-pull/digest-sync.ts';
import { NameConflictCheck } from './push-pull/name-check.ts';
import { NodeStates } from './push-pull/node-states.ts';
import { PushPulls } from './push-pull/push-pull.ts';
import { RollcallPeers } from './push-pull/rollcall-peers.ts';
import { RejectedPackets } from './rejected-packets.ts';
import { Broadcasts } from './send/broadcast-queue.ts';
import { PacketSender } from './send/packet-sender.ts';
import { StreamRequests } from './send/stream-requests.ts';
import { Coordinates } from './serf/coordinates.ts';
import { SerfMembers } from './serf/member-list.ts';
import { ConflictVote } from './serf/name-conflict.ts';
import { Serf } from './serf/serf.ts';
import { Timers } from './timers.ts';

/**
 * Maximum number of pings that can wait for an ack at the same time, including indirect pings for other
 * members.
 */
const ackHandlersMax = 4_096;

/**
 * Creates the shared parts of a gossip core, such as the member tables and senders. Throws BAD_REQUEST if the
 * tags or the label are too long.
 */
export function makeCore(options: GossipOptions, onQueued: () => void): GossipCore {
  const { advertise, config, clock, random, keyring, name, onEvent, send, streams } = options;
  const { packetBytesMax, queueMax, retransmitMultiplier } = config;
  const label = labelOf(options.label);
  const guard = options.guard ?? errorGuard();
  const counters = new Counters();
  const awareness = new Awareness(config.awarenessMaxMultiplier);
  const timers: Timers = new Timers({
    clock,
    guard,
    stallMs: config.stallMs,
    onStall: (stallMs) => {
      awareness.onStall(stallMs, config.probeTimeoutMs, timers.nowMs());
      counters.add('stalls');
      onEvent({ kind: 'stall', stallMs });
    },
  });
  const records = options.records ?? new MemberRecords({ defaultPort: advertise.port });
  const members = new Members(random);
  const serfMembers = new SerfMembers({ members, records, timers });
  const localNode = new LocalNode({ name, advertise, meta: encodeMeta(options.tags), records });
  const broadcasts = new Broadcasts({
    multiplier: retransmitMultiplier,
    members: () => members.count,
    serfMembers: () => serfMembers.count,
    entriesMax: queueMax,
    membersMax: config.membersMax,
    onQueued,
  });
  // The timeout is short, so that members that are down do not use up the outgoing streams.
  const sendOverTcp = (to: Endpoint, payload: Uint8Array): void =>
    streamRequests.send(to, { type: 'user', payload }, 2 * config.probeIntervalMs);
  const sender = new PacketSender({
    send: (to, packet) => guard(() => send(to, packet)),
    sendOverTcp,
    random,
    keyring,
    label,
    packetBytesMax,
    broadcasts,
    counters,
  });
  const rejectedPackets = new RejectedPackets({
    timers,
    counters,
    onReport: (report) => onEvent({ kind: 'rejected-packets', report }),
  });
  const decryptOptions = () => ({ label, keys: keyring.keys });
  const streamRequests = new StreamRequests({
    streams,
    sender,
    decryptOptions,
    rejectedPackets,
    guard,
    timers,
  });
  const ackHandlers = new AckHandlers(ackHandlersMax);
  return {
    config,
    guard,
    keyring,
    afterKeysSaved: options.afterKeysSaved ?? ((onSaved) => onSaved()),
    timers,
    random,
    counters,
    records,
    members,
    serfMembers,
    localNode,
    awareness,
    sender,
    ackHandlers,
    streamRequests,
    rejectedPackets,
    decryptOptions,
    onEvent,
  };
}

export type GossipParts = ReturnType<typeof wireGossip>;

/**
 * Creates and connects all parts of a gossip core. Throws BAD_REQUEST if the tags or the label are too long.
 */
export function wireGossip(options: GossipOptions) {
  const { onEvent } = options;
  const core = makeCore(options, () => gossipLoop.onQueued());
  const { localNode, serfMembers } = core;
  const gossipLoop = new GossipLoop(core);
  const coordinates = new Coordinates(core.random);
  const peers = new RollcallPeers(core);
  const onMember = (number: number) => onEvent({ kind: 'member', member: serfMembers.member(number) });

  const serf: Serf = new Serf({
    ...core,
    reconnect: (record) => pushPulls.exchange(record.endpoint, false, () => {}),
  });
  const conflictVote = new ConflictVote({ ...core, serf });
  const localUpdates = new LocalNodeUpdates({
    ...core,
    onUpdated: () => {
      serf.onLocalNodeUpdated();
      onMember(localNode.number);
    },
    onConflict: (other) => conflictVote.start(other),
  });

  const memberUpdates: MemberUpdates = new MemberUpdates({
    ...core,
    localUpdates,
    callbacks: {
      onFull: () => serf.reapOldest(),
      onAlive: (number) => serf.onAlive(number),
      onUpdated: (number) => serf.onUpdated(number),
      onDead: (number, failure) => serf.onDead(number, failure && explainFailure(core, failure)),
      onSuspicion: onMember,
      onSuspicionTimeout: (suspicion) => failureConfirmation.onSuspicionTimeout(suspicion),
    },
  });
  const directPings = new DirectPings(core);
  const failureConfirmation = new FailureConfirmation({ ...core, memberUpdates, directPings });
  const probeLoop = new ProbeLoop({
    ...core,
    memberUpdates,
    failureConfirmation,
    onNoDirectAnswer: ({ name }) => directPings.monitor(name),
    onDirectAck: ({ number }, rttMs, payload) => coordinates.update(number, rttMs, payload),
    onReaped: (reaped) => {
      for (const node of reaped) {
        serfMembers.onReaped(node);
        coordinates.remove(node.record.number);
      }
    },
  });

  const nodeStates = new NodeStates({
    ...core,
    memberUpdates,
    serf,
    onMissedMembers: () => pushPulls.onMissedMembers(),
  });
  const digestSync = new DigestSync({ ...core, nodeStates, serf });
  const nameCheck = new NameConflictCheck({
    ...core,
    retry: (to) => pushPulls.exchange(to, true, () => {}),
  });
  const pushPulls: PushPulls = new PushPulls({ ...core, nodeStates, nameCheck, peers, digestSync });
  const indirectPings = new IndirectPings({ ...core, peers, defaultPort: options.advertise.port });
  const dispatcher = new Dispatcher({
    ...core,
    memberUpdates,
    serf,
    indirectPings,
    pushPulls,
    peers,
    digestSync,
    coordinates,
  });
  return {
    ...core,
    localUpdates,
    memberUpdates,
    serf,
    probeLoop,
    directPings,
    failureConfirmation,
    pushPulls,
    gossipLoop,
    dispatcher,
    coordinates,
  };
}
