/**
 * Handles gossip messages about this node: announces the node, refutes suspicions and broadcasts its leave.
 * Only this
 * node can raise its own incarnation, so a refutation just needs a higher incarnation than the message that it refutes.
 */
import {
  type Alive,
  type Dead,
  incarnationMax,
  type PacketMessage,
  type Suspect,
} from '../../../../proto/gossip/messages.ts';
import type { GossipCore } from '../gossip-core.ts';
import { ageOf, localMergeRules } from '../members/merge-rules.ts';
import type { NodeInfo } from '../members/node-records.ts';

export interface LocalNodeUpdatesOptions extends GossipCore {
  /** Called when this node's entry in the member table has changed. */
  readonly onUpdated: () => void;
  /** Called when another agent announces this node's name at a different address. */
  readonly onConflict: (other: NodeInfo) => void;
}

/**
 * Maximum number of members that the leave message is sent to directly, in addition to gossip. In larger
 * clusters, gossip is sure to reach a live member anyway.
 */
const directLeavesMax = 32;

export class LocalNodeUpdates {
  readonly #options: LocalNodeUpdatesOptions;

  constructor(options: LocalNodeUpdatesOptions) {
    this.#options = options;
  }

  /**
   * Broadcasts an alive message with a new incarnation, for example at startup and when the tags change.
   * `onSent` is called when the message has been retransmitted often enough.
   */
  announce(onSent: (() => void) | null = null): void {
    const { localNode, members, onUpdated, sender, timers } = this.#options;
    // Another member can drive the incarnation to the highest number that a message can hold.
    localNode.incarnation = Math.min(localNode.incarnation + 1, incarnationMax);
    members.setAlive(localNode.record, localNode.incarnation, timers.nowMs());
    sender.broadcast(localNode.aliveMessage(), onSent);
    onUpdated();
  }

  aliveNode(message: Alive): void {
    const { counters, localNode, onConflict, records } = this.#options;
    if (localNode.status !== 'present') return;
    const isSameAddress = localNode.record.sameAddress(message);
    const other = isSameAddress ? localNode.record : records.intern(message);
    if (other === undefined) return;
    // The message announces this node's name at a different address. If it comes from the same data
    // directory, it is just an old announcement of this agent. Otherwise another agent is using this node's
    // name.
    if (!isSameAddress && !localNode.record.hasSameOwner(other)) {
      counters.add('name_conflicts');
      onConflict(message);
      return;
    }
    const action = localMergeRules.present.alive[ageOf(message.incarnation, localNode.incarnation)];
    const isCurrent = action === 'compare' && localNode.record.matches(message);
    if (action !== 'ignore' && !isCurrent) this.#refute(message.incarnation);
  }

  suspectOrDead(type: 'suspect' | 'dead' | 'left', message: Suspect | Dead): void {
    const { localNode } = this.#options;
    const age = ageOf(message.incarnation, localNode.incarnation);
    if (localMergeRules[localNode.status][type][age] === 'refute') this.#refute(message.incarnation);
  }

  /**
   * Broadcasts that this node leaves. Gossip might happen to pick only members that have failed unnoticed, so
   * the message is also sent directly to members that seem alive, both before and after the broadcast.
   */
  leave(onSent: () => void): void {
    const { localNode, members, sender, timers } = this.#options;
    const { name: node, incarnation } = localNode;
    const message = { type: 'dead' as const, incarnation, node, from: node };
    localNode.status = 'left';
    members.setState(localNode.number, 'left', incarnation, timers.nowMs());
    this.#sendDirectly(message);
    sender.broadcast(message, () => {
      this.#sendDirectly(message);
      onSent();
    });
  }

  #sendDirectly(message: PacketMessage): void {
    const { members, sender } = this.#options;
    const inState = (state: string) => [...members.order].filter((number) => members.state(number) === state);
    for (const number of [...inState('alive'), ...inState('suspect')].slice(0, directLeavesMax)) {
      sender.sendToMember(members.record(number), message);
    }
  }

  #refute(incarnation: number): void {
    const { awareness, counters, localNode } = this.#options;
    if (incarnation >= incarnationMax) {
      counters.add('refutations_impossible');
      return;
    }
    localNode.incarnation = Math.max(localNode.incarnation, incarnation);
    awareness.onRefuted();
    counters.add('refutations');
    this.announce();
  }
}
