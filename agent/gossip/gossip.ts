/**
 * The entry point of the gossip core, a SWIM member that is compatible with Serf. It opens no sockets and reads no clock: the
 * owner provides both, calls `receivePacket` and `acceptStream`, and gets events.
 */

import { ExpectedError } from '../../proto/errors.ts';
import type { KeyReport, KeyringOperation } from '../../proto/gossip/keyring-operations.ts';
import type { Coordinate } from '../../proto/gossip/serf/coordinate.ts';
import type { Endpoint } from '../../proto/host.ts';
import type { PingResult } from '../../proto/schema/member-report.ts';
import { encodeMeta } from './members/local-node.ts';
import type { MemberRecord } from './members/node-records.ts';
import type { Member, QueryRequest } from './membership.ts';
import type { GossipOptions } from './options.ts';
import { queryAllKeys } from './serf/key-manager.ts';
import type { QueryCallbacks } from './serf/query-sender.ts';
import type { ClockTimes } from './serf/snapshot.ts';
import { type StreamReader, streamDone } from './stream-transport.ts';
import { type GossipParts, wireGossip } from './wiring.ts';

export class Gossip {
  readonly #options: GossipOptions;
  readonly #parts: GossipParts;
  readonly #onLeft: (() => void)[] = [];
  #reconnectedMs = Number.NEGATIVE_INFINITY;
  #stopped = false;

  /** Throws BAD_REQUEST for tags or a label that are too long. */
  constructor(options: GossipOptions) {
    this.#options = options;
    this.#parts = wireGossip(options);
  }

  start(): void {
    const { gossipLoop, localUpdates, probeLoop, pushPulls, serf } = this.#parts;
    const { initialMembers, lastClocks } = this.#options;
    if (initialMembers !== undefined) this.#addMembers(initialMembers);
    if (lastClocks !== undefined) serf.restoreClocks(lastClocks);
    gossipLoop.start();
    localUpdates.announce();
    probeLoop.start();
    pushPulls.start();
    serf.start();
  }

  /** Sends and reports nothing any more; open queries end with the responses so far. */
  stop(): void {
    const { failureConfirmation, gossipLoop, memberUpdates, probeLoop, pushPulls } = this.#parts;
    this.#stopped = true;
    probeLoop.stop();
    failureConfirmation.stop();
    pushPulls.stop();
    gossipLoop.stop();
    this.#parts.rejectedPackets.stop();
    this.#parts.serf.stop();
    memberUpdates.stop();
    this.#parts.timers.stop();
  }

  receivePacket(from: Endpoint, packet: Uint8Array): void {
    if (!this.#stopped) this.#parts.dispatcher.receivePacket(from, packet);
  }

  acceptStream(from: Endpoint): StreamReader {
    return this.#stopped ? closed : this.#parts.dispatcher.acceptStream(from);
  }

  /** Tries all addresses. `onDone` gets, in their order, null for success or the reason of the failure. */
  join(addresses: readonly Endpoint[], onDone: (failures: readonly (string | null)[]) => void): void {
    const { pushPulls, serf } = this.#parts;
    const failures = new Array<string | null>(addresses.length).fill(null);
    let open = addresses.length;
    if (open === 0) onDone(failures);
    addresses.forEach((address, index) => {
      pushPulls.exchange(address, true, (failure) => {
        failures[index] = failure;
        open -= 1;
        if (open > 0) return;
        if (failures.includes(null)) serf.broadcastJoin();
        onDone(failures);
      });
    });
  }

  /** Broadcasts Serf's leave intent, then memberlist's dead message, as Serf does. `onDone` when both were sent. */
  leave(onDone: () => void): void {
    const { config, localNode, localUpdates, pushPulls, serf, serfMembers, timers } = this.#parts;
    this.#onLeft.push(onDone);
    if (localNode.status !== 'present') return;
    localNode.status = 'leaving';
    const isAlone = this.#isAlone();
    const end = () => {
      serfMembers.setStatus(localNode.number, 'left');
      pushPulls.pushLeave();
      timers.after(isAlone ? 0 : config.leavePropagateMs, () => {
        for (const done of this.#onLeft.splice(0)) done();
      });
    };
    this.#whenSent(
      (onSent) => serf.broadcastLeave(onSent),
      () => this.#whenSent((onSent) => localUpdates.leave(onSent), end),
    );
  }

  /** Pings a member directly, whatever its state is. A failed member that answers is reconnected. Throws BUSY. */
  ping(name: string, to: Endpoint, onDone: (result: PingResult) => void): void {
    const { directPings, localNode } = this.#parts;
    if (name === localNode.name) {
      onDone(localNode.isStopping ? 'left' : 'answered');
      return;
    }
    if (directPings.isFull)
      throw new ExpectedError('BUSY', 'too many gossip pings are waiting for an answer');
    directPings.ping(name, to, (result) => {
      if (result === 'answered') this.#reconnect(name, to);
      onDone(result);
    });
  }

  /** Checks at once whether the process of a member has ended, because a connection to it has closed. */
  probe(name: string): void {
    const { failureConfirmation, localNode, members, records } = this.#parts;
    const number = records.numberOf(name);
    if (this.#stopped || !members.has(number) || number === localNode.number) return;
    if (members.isReachable(number)) failureConfirmation.onConnectionClosed(number);
  }

  /** Changes a failed member to left. A live member refutes it. False when there is no such member. */
  forceLeave(name: string, prune: boolean): boolean {
    if (this.#parts.serfMembers.numberOf(name) === undefined) return false;
    this.#parts.serf.forceLeave(name, prune);
    return true;
  }

  /** Throws BAD_REQUEST when the tags are too long; `onDone` when they were sent. */
  setTags(tags: Readonly<Record<string, string>>, onDone: () => void): void {
    this.#parts.localNode.setMeta(encodeMeta(tags));
    this.#whenSent((onSent) => this.#parts.localUpdates.announce(onSent), onDone);
  }

  /** Throws BAD_REQUEST when the event is too large. */
  fireEvent(name: string, payload: Uint8Array, coalesce: boolean): void {
    this.#parts.serf.fireEvent(name, payload, coalesce);
  }

  /** Throws BAD_REQUEST or BUSY. */
  query(request: QueryRequest, callbacks: QueryCallbacks): void {
    this.#parts.serf.query(request, callbacks);
  }

  /** Runs a key operation on all members; `key` is empty for `list`. Throws what `query` throws. */
  keys(operation: KeyringOperation, key: Uint8Array, onDone: (report: KeyReport) => void): void {
    queryAllKeys(this.#parts, operation, key, onDone);
  }

  members(): Member[] {
    const { serfMembers } = this.#parts;
    return [...serfMembers.numbers()].map((number) => serfMembers.member(number));
  }

  self(): Member {
    return this.#parts.serfMembers.member(this.#parts.localNode.number);
  }

  /** Network coordinates by member name: this member's own, and those of the members that it has probed. */
  coordinates(): ReadonlyMap<string, Coordinate> {
    const { coordinates, localNode, serfMembers } = this.#parts;
    const known = new Map<string, Coordinate>();
    for (const number of serfMembers.numbers()) {
      const coordinate = number === localNode.number ? coordinates.own : coordinates.of(number);
      if (coordinate !== undefined) known.set(serfMembers.member(number).name, coordinate);
    }
    return known;
  }

  /** Number of alive members, with this one. */
  get aliveCount(): number {
    return this.#parts.members.aliveCount;
  }

  /** The last Lamport times in use, to be passed as `lastClocks` after a restart. */
  clocks(): ClockTimes {
    const { members, events, queries } = this.#parts.serf.clocks;
    return { member: members.next - 1, event: events.next - 1, query: queries.next - 1 };
  }

  stats(): Record<string, number> {
    const { awareness, counters, members, sender, serfMembers, timers } = this.#parts;
    const { memberlist, intents, events, queries } = sender.broadcasts;
    const clocks = this.clocks();
    return {
      ...counters.all(),
      health_score: awareness.score,
      loop_lag_ms: awareness.loopLagMs(timers.nowMs()),
      members: serfMembers.count,
      members_alive: members.aliveCount,
      members_failed: serfMembers.failed.size,
      members_left: serfMembers.left.size,
      queue_memberlist: memberlist.size,
      queue_intents: intents.size,
      queue_events: events.size,
      queue_queries: queries.size,
      member_time: clocks.member,
      event_time: clocks.event,
      query_time: clocks.query,
    };
  }

  #addMembers(initialMembers: readonly MemberRecord[]): void {
    const { members, records, serfMembers, timers } = this.#parts;
    // With thousands of cores in one process, tables that grow step by step would fragment the heap.
    members.reserve(records.size);
    serfMembers.reserve(records.size);
    for (const record of initialMembers) {
      members.setAlive(record, 1, timers.nowMs());
      serfMembers.setStatus(record.number, 'alive');
    }
  }

  /** At most once per probe interval: one push/pull brings back all members of the other side. */
  #reconnect(name: string, to: Endpoint): void {
    const { config, pushPulls, serfMembers, timers } = this.#parts;
    const number = serfMembers.numberOf(name);
    if (this.#stopped || number === undefined || serfMembers.status(number) !== 'failed') return;
    if (timers.nowMs() - this.#reconnectedMs < config.probeIntervalMs) return;
    this.#reconnectedMs = timers.nowMs();
    pushPulls.exchange(to, false, () => {});
  }

  #isAlone(): boolean {
    const { localNode, members } = this.#parts;
    return members.order.every((number) => number === localNode.number || !members.isReachable(number));
  }

  /** Queues a broadcast and waits until it was sent often enough, but no longer than Serf's broadcast timeout. */
  #whenSent(queue: (onSent: () => void) => void, onDone: () => void): void {
    const { config, timers } = this.#parts;
    let done = false;
    const finish = () => {
      if (done) return;
      done = true;
      timeout.cancel();
      onDone();
    };
    const timeout = timers.after(this.#isAlone() ? 0 : config.broadcastTimeoutMs, finish);
    queue(finish);
  }
}

const closed: StreamReader = { receive: () => streamDone, fail: () => {} };
