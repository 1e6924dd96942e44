/**
 * Applies alive, suspect and dead messages about other members to the member table and passes them on (memberlist: `state.go`).
 * The rules are in `merge-rules.ts`. Messages about this node are handled in `refute.ts`.
 */
import type { Alive, Dead, PushNodeState, Suspect } from '../../../proto/gossip/messages.ts';
import { metaBytesMax } from '../../../proto/gossip/serf/tags.ts';
import { confirmationsRequired, suspicionMinMs } from '../formulas.ts';
import type { GossipCore } from '../gossip-core.ts';
import { ageOf, mergeRules } from '../members/merge-rules.ts';
import type { MemberRecord } from '../members/node-records.ts';
import { isCompatible } from '../members/protocol-versions.ts';
import type { ProbeEvidence } from './evidence.ts';
import type { LocalNodeUpdates } from './refute.ts';
import { type LocalFailure, Suspicion } from './suspicion.ts';

export interface MemberUpdateCallbacks {
  /** A member is alive that was unknown, dead or left. */
  onAlive(number: number): void;
  /** An alive member has a new address, tags or versions. */
  onUpdated(number: number): void;
  /** The member list is full; old failed and left members should be removed. */
  onFull(): void;
  /** A member became suspect or refuted a suspicion. */
  onSuspicion(number: number): void;
  onSuspicionTimeout(suspicion: Suspicion): void;
  /** A member is dead or left. `failure` is null when another member declared it. */
  onDead(number: number, failure: LocalFailure | null): void;
}

export interface MemberUpdatesOptions extends GossipCore {
  readonly localUpdates: LocalNodeUpdates;
  readonly callbacks: MemberUpdateCallbacks;
}

/** Old messages about a member still arrive for a few seconds after it left or died. */
export const lateMessagesMs = 10_000;
const notifiedMax = 256;
const nameLengthMax = 255;

export class MemberUpdates {
  readonly #options: MemberUpdatesOptions;
  readonly #suspicions = new Map<number, Suspicion>();
  /** When a member was last told that it is dead or left here. */
  readonly #notifiedMs = new Map<number, number>();

  constructor(options: MemberUpdatesOptions) {
    this.#options = options;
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

  /** `evidence` is given when our own probe failed. */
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

  /** Node states of another member. As in memberlist, a member that is dead there is only suspected here. */
  mergeState(nodes: readonly PushNodeState[]): void {
    for (const { name: node, state, incarnation, addr, port, meta, vsn } of nodes) {
      if (state === 'alive') this.aliveNode({ type: 'alive', incarnation, node, addr, port, meta, vsn });
      else if (state === 'left' && !this.#mayHaveRestarted(node))
        this.deadNode({ type: 'dead', incarnation, node, from: node });
      else if (state === 'unknown') this.#options.counters.add('unknown_node_states');
      else this.suspectNode({ type: 'suspect', incarnation, node, from: this.#options.localNode.name });
    }
  }

  /** Does nothing when the suspicion has ended in the meantime. */
  declareFailed(failure: LocalFailure): void {
    const { number, incarnation } = failure.suspicion;
    if (!this.isPending(failure.suspicion)) return;
    const { localNode, members } = this.#options;
    const node = members.record(number).name;
    this.deadNode({ type: 'dead', incarnation, node, from: localNode.name }, failure);
  }

  /** The member is still suspect and has not refuted. */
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

  /** A restarted member can have the incarnation with which it left, and others may still list it as left. It can refute a suspicion. */
  #mayHaveRestarted(name: string): boolean {
    const { members, records, timers } = this.#options;
    const number = records.numberOf(name);
    return members.has(number) && timers.nowMs() - members.sinceMs(number) < lateMessagesMs;
  }

  #hasRoomFor(name: string): boolean {
    const { callbacks, config, members, records, serfMembers } = this.#options;
    if (members.has(records.numberOf(name)) || serfMembers.numberOf(name) !== undefined) return true;
    if (serfMembers.count >= config.membersMax) callbacks.onFull();
    return serfMembers.count < config.membersMax && members.count < config.membersMax;
  }

  /**
   * Another address may take over a name when the member is dead or left, or when it is the same agent (same data directory) at
   * a higher incarnation, for example after a restart with a new address.
   */
  #mayMove(existing: MemberRecord, other: MemberRecord, incarnation: number): boolean {
    const { members } = this.#options;
    if (!members.isReachable(existing.number)) return true;
    return existing.hasSameOwner(other) && incarnation > members.incarnation(existing.number);
  }

  #newSuspicion(number: number, { incarnation, from }: Suspect, evidence: ProbeEvidence | null): Suspicion {
    const { awareness, callbacks, config, members, random, timers } = this.#options;
    // Without UDP, no confirmation can arrive and shorten the timeout.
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
   * A member that restarted with a low incarnation is ignored until it announces a higher one, so this agent sends it the dead message.
   * Not right after its death, when old alive messages are still on their way.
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

/** An accepted message is also passed on, so it must fit into a packet. */
function isValid({ incarnation, meta, node, vsn }: Alive): boolean {
  const fits = node.length > 0 && node.length <= nameLengthMax && meta.length <= metaBytesMax;
  return fits && incarnation > 0 && isCompatible(vsn);
}
