/**
 * Entry point of the gossip core, a SWIM implementation that is compatible with Serf. The core opens no
 * sockets and reads no system clock. The code that creates the core provides both, passes incoming data to
 * `receivePacket` and `acceptStream`, and receives the core's events.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import type { KeyReport, KeyringOperation } from '../../../proto/gossip/keyring-operations.ts';
import type { Coordinate } from '../../../proto/gossip/serf/coordinate.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { PingResult } from '../../../proto/schema/member-report.ts';
import { ownPingResult } from './detector/direct-pings.ts';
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

  /** Stops all sending and all events. Open queries end with the responses received so far. */
  stop(): void {
    const { failureConfirmation, gossipLoop, memberUpdates, probeLoop } = this.#parts;
    this.#stopped = true;
    probeLoop.stop();
    failureConfirmation.stop();
    gossipLoop.stop();
    this.#parts.serf.stop();
    memberUpdates.stop();
    // This cancels the timers of all parts.
    this.#parts.timers.stop();
  }

  receivePacket(from: Endpoint, packet: Uint8Array): void {
    if (!this.#stopped) this.#parts.guard(() => this.#parts.dispatcher.receivePacket(from, packet));
  }

  acceptStream(from: Endpoint): StreamReader {
    return this.#stopped ? closed : this.#parts.dispatcher.acceptStream(from);
  }

  /**
   * Joins the cluster by a push/pull with each address. `onDone` receives one entry per address, in order:
   * null for success, or the reason for the failure.
   */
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

  /**
   * Leaves the cluster as Serf does: broadcasts Serf's leave intent, then memberlist's dead message. Calls
   * `onDone` when both have been sent.
   */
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

  /**
   * Pings a member directly, whatever its state. If a failed member answers, this agent reconnects to it.
   * Throws BUSY if too many pings are in progress.
   */
  ping(name: string, to: Endpoint, onDone: (result: PingResult) => void): void {
    const { directPings, localNode } = this.#parts;
    if (name === localNode.name) {
      onDone(ownPingResult(this.#parts));
      return;
    }
    if (directPings.isFull)
      throw new ExpectedError('BUSY', 'too many gossip pings are waiting for an answer');
    directPings.ping(name, to, (result) => {
      if (result === 'answered') this.#reconnect(name, to);
      onDone(result);
    });
  }

  /**
   * Probes a member at once, to find out whether its process has ended. Call it when a connection to the
   * member has closed.
   */
  probe(name: string): void {
    const { failureConfirmation, localNode, members, records } = this.#parts;
    const number = records.numberOf(name);
    if (this.#stopped || !members.has(number) || number === localNode.number) return;
    if (members.isReachable(number)) failureConfirmation.onConnectionClosed(number);
  }

  /**
   * Marks a failed member as left. A member that is still alive refutes this. Returns false if there is no
   * such member.
   */
  forceLeave(name: string, prune: boolean): boolean {
    if (this.#parts.serfMembers.numberOf(name) === undefined) return false;
    this.#parts.serf.forceLeave(name, prune);
    return true;
  }

  /**
   * Changes this node's tags, and calls `onDone` when they have been broadcast. Throws BAD_REQUEST if the
   * tags are too long.
   */
  setTags(tags: Readonly<Record<string, string>>, onDone: () => void): void {
    this.#parts.localNode.setMeta(encodeMeta(tags));
    this.#whenSent((onSent) => this.#parts.localUpdates.announce(onSent), onDone);
  }

  /**
   * Accepts no new members while the list has `max` members. `membersMax` of the configuration applies too.
   */
  limitMembers(max: number): void {
    this.#parts.memberUpdates.membersMax = Math.min(max, this.#parts.config.membersMax);
  }

  /** Broadcasts a user event. Throws BAD_REQUEST if the event is too large. */
  fireEvent(name: string, payload: Uint8Array, coalesce: boolean): void {
    this.#parts.serf.fireEvent(name, payload, coalesce);
  }

  /**
   * Sends a Serf query. Throws BAD_REQUEST if it is invalid or too large, and BUSY if too many queries are
   * open.
   */
  query(request: QueryRequest, callbacks: QueryCallbacks): void {
    this.#parts.serf.query(request, callbacks);
  }

  /**
   * Runs a keyring operation on all members. `key` is empty for `list`. Throws the same errors as `query`.
   */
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

  /**
   * Returns the last used time of each of Serf's Lamport clocks. Pass the result as the option `lastClocks`
   * after a restart.
   */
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
    // Reserve the space up front. A simulation runs thousands of `Gossip` instances in one process, and
    // tables that grow step by step would fragment the heap.
    members.reserve(records.size);
    serfMembers.reserve(records.size);
    for (const record of initialMembers) {
      members.setAlive(record, 1, timers.nowMs());
      serfMembers.setStatus(record.number, 'alive');
    }
  }

  /**
   * Starts a push/pull with a failed member that has answered a ping. This happens at most once per probe
   * interval, because one push/pull already brings back all members on the other side of a partition.
   */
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

  /**
   * Queues a broadcast and waits until it was sent often enough, but no longer than Serf's broadcast timeout.
   */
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
