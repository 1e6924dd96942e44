/**
 * Applies alive, suspect and dead messages about other members to the member table and passes them on
 * (memberlist: `state.go`). The rules are in `merge-rules.ts`. Messages about this node are handled in
 * `refute.ts`.
 */

import { nameLengthMax } from '../../../../proto/gossip/message-limits.ts';
import type { Alive, Dead, PushNodeState, Suspect } from '../../../../proto/gossip/messages.ts';
import { metaBytesMax } from '../../../../proto/gossip/serf/tags.ts';
import { confirmationsRequired, suspicionMinMs } from '../formulas.ts';
import type { GossipCore } from '../gossip-core.ts';
import { ageOf, mergeRules } from '../members/merge-rules.ts';
import type { MemberRecord } from '../members/node-records.ts';
import { isCompatible } from '../members/protocol-versions.ts';
import type { ProbeEvidence } from './evidence.ts';
import type { LocalNodeUpdates } from './refute.ts';
import { type LocalFailure, Suspicion } from './suspicion.ts';

export interface MemberUpdateCallbacks {
  /** Called when a member that was unknown, dead or left becomes alive. */
  onAlive(number: number): void;
  /** Called when an alive member has a new address, new tags or new protocol versions. */
  onUpdated(number: number): void;
  /** Called when the member list is full, so that old failed and left members can be removed. */
  onFull(): void;
  /** Called when a member becomes suspect, or refutes a suspicion. */
  onSuspicion(number: number): void;
  onSuspicionTimeout(suspicion: Suspicion): void;
  /**
   * Called when a member is dead or has left. `failure` is only set if this agent itself declared the member
   * failed.
   */
  onDead(number: number, failure: LocalFailure | null): void;
}

export interface MemberUpdatesOptions extends GossipCore {
  readonly localUpdates: LocalNodeUpdates;
  readonly callbacks: MemberUpdateCallbacks;
}

/** How long outdated messages about a member may still arrive after it has left or died. */
export const lateMessagesMs = 10_000;
const notifiedMax = 256;

export class MemberUpdates {
  membersMax: number;
  readonly #options: MemberUpdatesOptions;
  readonly #suspicions = new Map<number, Suspicion>();
  /** When this agent last told each member that it is listed as dead or left, keyed by member number. */
  readonly #notifiedMs = new Map<number, number>();

  constructor(options: MemberUpdatesOptions) {
    this.#options = options;
    this.membersMax = options.config.membersMax;
  }

  aliveNode(message: Alive): void {
    const { callbacks, counters, localNode, localUpdates, members, records, sender, timers } = this.#options;
    if (!isValid(message)) {
      counters.add('alive_rejected');
      return;
    }
    if (message.node === localNode.name) {
      localUpdates.aliveNode(message);
      return;
    }
    if (!this.#hasRoomFor(message.node)) {
      counters.add('members_rejected');
      return;
    }
    const record = records.intern(message);
    if (record === undefined) {
      counters.add('alive_rejected');
      return;
    }
    const { number } = record;
    const state = members.state(number);
    const hasMoved = state !== 'unknown' && !members.record(number).sameAddress(message);
    if (hasMoved && !this.#mayMove(members.record(number), record, message.incarnation)) {
      counters.add('name_conflicts');
      return;
    }
    const age = ageOf(message.incarnation, members.incarnation(number));
    if (!hasMoved && mergeRules[state].alive[age] === 'ignore') {
      if (state === 'dead' || state === 'left') this.#notifyDead(record, state);
      return;
    }
    this.#endSuspicion(number);
    const isChanged = state !== 'unknown' && members.record(number) !== record;
    members.setAlive(record, message.incarnation, timers.nowMs());
    sender.broadcast(message);
    if (state === 'suspect') callbacks.onSuspicion(number);
    if (state !== 'alive' && state !== 'suspect') callbacks.onAlive(number);
    else if (isChanged) callbacks.onUpdated(number);
  }

  /**
   * Applies a suspect message. `evidence` is set if the suspicion comes from this agent's own failed probe.
   */
  suspectNode(message: Suspect, evidence: ProbeEvidence | null = null): void {
    const { callbacks, localNode, localUpdates, members, records, sender, timers } = this.#options;
    if (message.node === localNode.name) {
      localUpdates.suspectOrDead('suspect', message);
      return;
    }
    const number = records.numberOf(message.node);
    if (!members.has(number)) return;
    const age = ageOf(message.incarnation, members.incarnation(number));
    const action = mergeRules[members.state(number)].suspect[age];
    if (action === 'confirm') {
      if (this.#suspicions.get(number)?.confirm(message.from, evidence)) sender.broadcast(message);
    } else if (action === 'apply') {
      members.setState(number, 'suspect', message.incarnation, timers.nowMs());
      this.#suspicions.set(number, this.#newSuspicion(number, message, evidence));
      sender.broadcast(message);
      callbacks.onSuspicion(number);
    }
  }

  deadNode(message: Dead, failure: LocalFailure | null = null): void {
    const { callbacks, localNode, localUpdates, members, records, sender, timers } = this.#options;
    const type = message.from === message.node ? 'left' : 'dead';
    if (message.node === localNode.name) {
      localUpdates.suspectOrDead(type, message);
      return;
    }
    const number = records.numberOf(message.node);
    if (!members.has(number)) return;
    const age = ageOf(message.incarnation, members.incarnation(number));
    if (mergeRules[members.state(number)][type][age] !== 'apply') return;
    this.#endSuspicion(number);
    members.setState(number, type, message.incarnation, timers.nowMs());
    sender.broadcast(message);
    callbacks.onDead(number, failure);
  }

  /**
   * Merges the node states from a push/pull. As in memberlist, a node that the other side lists as dead only
   * becomes suspect here.
   */
  mergeState(nodes: readonly PushNodeState[]): void {
    // An honest list has each member once. Every repetition could be another change that the main thread has
    // to handle.
    const byName = new Map(nodes.map((node) => [node.name, node]));
    for (const { name: node, state, incarnation, addr, port, meta, vsn } of byName.values()) {
      if (state === 'alive') this.aliveNode({ type: 'alive', incarnation, node, addr, port, meta, vsn });
      else if (state === 'left' && !this.#mayHaveRestarted(node))
        this.deadNode({ type: 'dead', incarnation, node, from: node });
      else if (state === 'unknown') this.#options.counters.add('unknown_node_states');
      else this.suspectNode({ type: 'suspect', incarnation, node, from: this.#options.localNode.name });
    }
  }

  /** Declares a suspect dead, unless the suspicion has ended in the meantime. */
  declareFailed(failure: LocalFailure): void {
    const { number, incarnation } = failure.suspicion;
    if (!this.isPending(failure.suspicion)) return;
    const { localNode, members } = this.#options;
    const node = members.record(number).name;
    this.deadNode({ type: 'dead', incarnation, node, from: localNode.name }, failure);
  }

  /** Whether the suspicion still stands: the member is still suspect and has not refuted it. */
  isPending({ number, incarnation }: Suspicion): boolean {
    const { members } = this.#options;
    return members.state(number) === 'suspect' && members.incarnation(number) === incarnation;
  }

  suspicion(number: number): Suspicion | undefined {
    return this.#suspicions.get(number);
  }

  stop(): void {
    for (const suspicion of this.#suspicions.values()) suspicion.cancel();
    this.#suspicions.clear();
  }

  /**
   * Whether the member's state changed so recently that it may just have restarted. A restarted member can
   * have the same incarnation with which it left, while other members still list it as left. If a push/pull
   * then says that the member has left, this agent only suspects the member, so that it can refute.
   */
  #mayHaveRestarted(name: string): boolean {
    const { members, records, timers } = this.#options;
    const number = records.numberOf(name);
    return members.has(number) && timers.nowMs() - members.sinceMs(number) < lateMessagesMs;
  }

  #hasRoomFor(name: string): boolean {
    const { callbacks, members, records, serfMembers } = this.#options;
    if (members.has(records.numberOf(name)) || serfMembers.numberOf(name) !== undefined) return true;
    if (serfMembers.count >= this.membersMax) callbacks.onFull();
    return serfMembers.count < this.membersMax && members.count < this.membersMax;
  }

  /**
   * Whether a member's name may move to another address. This is allowed if the member is dead or has left,
   * or if the same agent (same data directory) announces a higher incarnation, for example after a restart
   * with a new address.
   */
  #mayMove(existing: MemberRecord, other: MemberRecord, incarnation: number): boolean {
    const { members } = this.#options;
    if (!members.isReachable(existing.number)) return true;
    return existing.hasSameOwner(other) && incarnation > members.incarnation(existing.number);
  }

  #newSuspicion(number: number, { incarnation, from }: Suspect, evidence: ProbeEvidence | null): Suspicion {
    const { awareness, callbacks, config, members, random, timers } = this.#options;
    // If UDP is blocked, no confirmations can arrive to shorten the timeout, so start with half the maximum.
    const maxMultiplier = config.suspicionMaxTimeoutMultiplier / (awareness.isUdpBlocked ? 2 : 1);
    const minMs = suspicionMinMs(config.suspicionMultiplier, members.count, config.probeIntervalMs);
    return new Suspicion({
      number,
      incarnation,
      suspectedBy: from,
      evidence,
      minMs,
      maxMs: minMs * Math.max(1, maxMultiplier),
      confirmationsRequired: confirmationsRequired(config.suspicionMultiplier, members.count),
      config,
      timers,
      random,
      onTimeout: (suspicion) => callbacks.onSuspicionTimeout(suspicion),
    });
  }

  /**
   * Tells a member that this agent lists it as dead or left, so that it refutes with a higher incarnation.
   * Otherwise a member that restarted with a low incarnation would stay ignored. Nothing is sent right after
   * the member's death, when old alive messages are still on their way.
   */
  #notifyDead(record: MemberRecord, state: 'dead' | 'left'): void {
    const { localNode, members, sender, timers } = this.#options;
    const { name: node, number } = record;
    const nowMs = timers.nowMs();
    if (nowMs - members.sinceMs(number) < lateMessagesMs) return;
    if (nowMs - (this.#notifiedMs.get(number) ?? Number.NEGATIVE_INFINITY) < lateMessagesMs) return;
    if (this.#notifiedMs.size >= notifiedMax) this.#notifiedMs.clear();
    this.#notifiedMs.set(number, nowMs);
    const from = state === 'left' ? node : localNode.name;
    sender.sendToMember(record, { type: 'dead', incarnation: members.incarnation(number), node, from });
  }

  #endSuspicion(number: number): void {
    this.#suspicions.get(number)?.cancel();
    this.#suspicions.delete(number);
  }
}

/**
 * Validates an alive message. Its size is limited because an accepted message is gossiped on, and must fit
 * into a packet.
 */
function isValid({ incarnation, meta, node, vsn }: Alive): boolean {
  const fits = node.length > 0 && node.length <= nameLengthMax && meta.length <= metaBytesMax;
  return fits && incarnation > 0 && isCompatible(vsn);
}
