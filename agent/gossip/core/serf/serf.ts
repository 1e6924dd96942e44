/**
 * Serf's layer on top of memberlist: join and leave intents, user events, queries, and the member list with
 * Serf's statuses.
 */
import { queryFlagNoBroadcast, type SerfMessage } from '../../../../proto/gossip/messages.ts';
import { decodeSerf, encodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';
import type { GossipCore } from '../gossip-core.ts';
import { ipToText } from '../members/addresses.ts';
import type { MemberRecord } from '../members/node-records.ts';
import type { Evidence, MembershipChange } from '../membership.ts';
import { Intents } from './intents.ts';
import { internalPrefix } from './internal-prefix.ts';
import { InternalQueries } from './internal-queries.ts';
import { LamportClock } from './lamport.ts';
import {
  encodeState,
  everything,
  mergeState,
  type SerfClocks,
  type StateParts,
  type StateScope,
} from './push-pull-state.ts';
import { QueryResponder } from './query-responder.ts';
import { type QueryCallbacks, type QueryOptions, QuerySender } from './query-sender.ts';
import { ReapAndReconnect } from './reap-and-reconnect.ts';
import type { ClockTimes } from './snapshot.ts';
import { UserEvents } from './user-events.ts';

export interface SerfOptions extends GossipCore {
  /** Starts a push/pull with a failed member. */
  readonly reconnect: (record: MemberRecord) => void;
}

/**
 * Number of members that are removed at once when the member list is full. They are removed in bulk because
 * finding the oldest means sorting the list.
 */
const reapedAtOnce = 64;

export class Serf {
  readonly clocks: SerfClocks;
  readonly events: UserEvents;
  readonly #options: SerfOptions;
  readonly #intents: Intents;
  readonly #querySender: QuerySender;
  readonly #queryResponder: QueryResponder;
  readonly #internalQueries: InternalQueries;
  readonly #reapAndReconnect: ReapAndReconnect;
  readonly #state: StateParts;

  constructor(options: SerfOptions) {
    this.#options = options;
    const { onEvent, serfMembers, timers } = options;
    const newClock = () => new LamportClock(() => timers.toWallMs(timers.nowMs()));
    this.clocks = { members: newClock(), events: newClock(), queries: newClock() };
    const { clocks } = this;
    const onLeaveCancelled = (number: number) => {
      serfMembers.setStatus(number, 'alive');
      this.#report('updated', number);
    };
    this.#intents = new Intents({
      ...options,
      clock: clocks.members,
      callbacks: {
        onLeaving: (number) => onEvent({ kind: 'member', member: serfMembers.member(number) }),
        onLeaveCancelled,
        onLeft: (number) => this.#report('left', number),
        onPruned: (number) => this.#reap(number),
        onFalseLeave: () => this.broadcastJoin(),
      },
    });
    this.events = new UserEvents({
      ...options,
      clock: clocks.events,
      onEvent: (event) => onEvent({ kind: 'user-event', event }),
    });
    this.#querySender = new QuerySender({ ...options, clock: clocks.queries });
    this.#queryResponder = new QueryResponder({
      ...options,
      clock: clocks.queries,
      onQuery: (query, respond) => {
        if (query.name.startsWith(internalPrefix)) this.#internalQueries.respond(query, respond);
        else onEvent({ kind: 'query', query, respond });
      },
    });
    this.#internalQueries = new InternalQueries(options);
    this.#reapAndReconnect = new ReapAndReconnect({
      ...options,
      intents: this.#intents,
      onReaped: (number) => this.#reap(number),
      onLeaveCancelled,
    });
    const { events } = this;
    this.#state = { clocks, serfMembers, intents: this.#intents, events, responder: this.#queryResponder };
  }

  start(): void {
    this.#reapAndReconnect.start();
  }

  stop(): void {
    this.#querySender.stop();
  }

  /**
   * Restores the Lamport clocks after a restart. Events and queries up to these times are not delivered
   * again.
   */
  restoreClocks(times: ClockTimes): void {
    this.clocks.members.witness(times.member);
    if (this.clocks.events.witness(times.event)) this.events.ignoreBefore(times.event + 1);
    if (this.clocks.queries.witness(times.query)) this.#queryResponder.ignoreBefore(times.query + 1);
  }

  onLocalNodeUpdated(): void {
    const { localNode, serfMembers } = this.#options;
    if (serfMembers.status(localNode.number) === 'none') serfMembers.setStatus(localNode.number, 'alive');
  }

  onAlive(number: number): void {
    const { serfMembers } = this.#options;
    const before = serfMembers.status(number);
    serfMembers.onSeen(number);
    if (before === 'none') this.#intents.onDiscovered(number);
    else serfMembers.setStatus(number, 'alive');
    this.#report(before === 'failed' ? 'recovered' : 'joined', number);
  }

  onUpdated(number: number): void {
    this.#report('updated', number);
  }

  /**
   * Marks a dead member as left or failed. A member that sent its own dead message counts as left, even if
   * its leave intent was lost.
   */
  onDead(number: number, evidence: Evidence | null): void {
    const { members, serfMembers } = this.#options;
    const hasLeft = serfMembers.status(number) === 'leaving' || members.state(number) === 'left';
    const status = hasLeft ? 'left' : 'failed';
    serfMembers.setStatus(number, status);
    this.#report(status, number, evidence);
  }

  /** Makes room in a full member list by removing the members that failed or left longest ago. */
  reapOldest(): void {
    for (const number of this.#options.serfMembers.oldestGone(reapedAtOnce)) this.#reap(number);
  }

  /** Handles a Serf message from a packet or a stream. */
  receive(encoded: Uint8Array): void {
    const { counters, sender } = this.#options;
    const { message, error } = decodeSerf(encoded);
    if (message === undefined) {
      counters.add(`serf_rejected_${error}`);
      return;
    }
    const queue = this.#process(message);
    // Gossip the original bytes on, without encoding the message again.
    if (queue !== null) sender.broadcastSerf(sender.broadcasts[queue], encoded);
  }

  encodeState(scope: StateScope = everything): Uint8Array {
    return encodeState(this.#state, scope);
  }

  mergeState(encoded: Uint8Array, skipOldEvents: boolean): void {
    if (encoded.length === 0 || mergeState(this.#state, encoded, skipOldEvents)) return;
    this.#options.counters.add('serf_states_rejected');
  }

  /**
   * Broadcasts a join intent for this node: after a join, and to refute a false claim that this node is
   * leaving.
   */
  broadcastJoin(): void {
    const { localNode, sender, serfMembers } = this.#options;
    const ltime = this.clocks.members.increment();
    serfMembers.setLtime(localNode.number, ltime);
    const message = encodeSerf({ type: 'serf.join', ltime, node: localNode.name });
    sender.broadcastSerf(sender.broadcasts.intents, message);
  }

  /** Broadcasts this node's leave intent. `onSent` is called when it has been retransmitted often enough. */
  broadcastLeave(onSent: () => void): void {
    const { localNode, sender } = this.#options;
    sender.broadcastSerf(sender.broadcasts.intents, this.#leaveIntent(localNode.name, false), onSent);
  }

  /**
   * Broadcasts a leave intent for another member. If that member is alive, it refutes the intent. As in Serf,
   * nothing is sent when no other member is alive.
   */
  forceLeave(node: string, prune: boolean): void {
    const { localNode, sender, serfMembers } = this.#options;
    const encoded = this.#leaveIntent(node, prune);
    const isOtherAlive = (number: number) =>
      number !== localNode.number && serfMembers.status(number) === 'alive';
    if ([...serfMembers.numbers()].some(isOtherAlive))
      sender.broadcastSerf(sender.broadcasts.intents, encoded);
  }

  /** Broadcasts a user event. Throws BAD_REQUEST if the event is too large. */
  fireEvent(name: string, payload: Uint8Array, coalesce: boolean): void {
    const { sender } = this.#options;
    sender.broadcastSerf(sender.broadcasts.events, this.events.fire(name, payload, coalesce));
  }

  /**
   * Broadcasts a query, and also delivers it to this node. Throws BAD_REQUEST if it is too large, and BUSY if
   * too many queries are open.
   */
  query(request: QueryOptions, callbacks: QueryCallbacks): void {
    const { query, encoded } = this.#querySender.start(request, callbacks);
    const { sender } = this.#options;
    sender.broadcastSerf(sender.broadcasts.queries, encoded);
    this.#queryResponder.receive(query);
  }

  /** Creates a leave intent, applies it to the local member list, and returns it encoded. */
  #leaveIntent(node: string, prune: boolean): Uint8Array {
    const message = { type: 'serf.leave' as const, ltime: this.clocks.members.increment(), node, prune };
    this.#intents.receive(message);
    return encodeSerf(message);
  }

  /**
   * Applies a message. Returns the broadcast queue through which it must be gossiped on, or null if it must
   * not be.
   */
  #process(message: SerfMessage): 'intents' | 'events' | 'queries' | null {
    switch (message.type) {
      case 'serf.join':
      case 'serf.leave':
        return this.#intents.receive(message) ? 'intents' : null;
      case 'serf.userEvent':
        return this.events.receive(message) ? 'events' : null;
      case 'serf.query': {
        const mayBroadcast = (message.flags & queryFlagNoBroadcast) === 0;
        return this.#queryResponder.receive(message) && mayBroadcast ? 'queries' : null;
      }
      case 'serf.queryResponse':
        this.#querySender.receiveResponse(message);
        return null;
      case 'serf.relay': {
        const host = ipToText(message.destAddr);
        const payload = message.inner;
        if (host === undefined) return null;
        this.#options.sender.sendExactly({ host, port: message.destPort }, { type: 'user', payload });
        return null;
      }
      default:
        // The other types are valid only inside a query or a push/pull.
        this.#options.counters.add('serf_rejected_misplaced');
        return null;
    }
  }

  #reap(number: number): void {
    const { onEvent, serfMembers } = this.#options;
    const member = serfMembers.member(number);
    serfMembers.remove(number);
    onEvent({ kind: 'change', change: { kind: 'reaped', member, evidence: null } });
  }

  #report(kind: MembershipChange['kind'], number: number, evidence: Evidence | null = null): void {
    const { onEvent, serfMembers } = this.#options;
    onEvent({ kind: 'change', change: { kind, member: serfMembers.member(number), evidence } });
  }
}
