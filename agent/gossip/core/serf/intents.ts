/**
 * Serf's join and leave intents, which members broadcast when they join or before they leave. The failure
 * detector only sees that a member is gone; the intent tells whether it left or failed. The intent with the
 * highest Lamport time wins.
 */

import { nameLengthMax } from '../../../../proto/gossip/message-limits.ts';
import type { SerfJoin, SerfLeave } from '../../../../proto/gossip/messages.ts';
import { lateMessagesMs } from '../detector/member-updates.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { LamportClock } from './lamport.ts';

type Intent = SerfJoin | SerfLeave;

interface EarlyIntent {
  readonly type: Intent['type'];
  readonly ltime: number;
  readonly atMs: number;
}

export interface IntentCallbacks {
  /** Called when an alive member is about to leave. */
  onLeaving(number: number): void;
  /** Called when a leaving member announces that it stays. */
  onLeaveCancelled(number: number): void;
  /** Called when an operator has changed a failed member to left. */
  onLeft(number: number): void;
  /** Called when a member must be removed from the member list, after a force-leave with `prune`. */
  onPruned(number: number): void;
  /** Called when a leave intent names this node although it is not leaving. */
  onFalseLeave(): void;
}

export interface IntentsOptions extends GossipCore {
  readonly clock: LamportClock;
  readonly callbacks: IntentCallbacks;
}

export class Intents {
  readonly #options: IntentsOptions;
  /** Intents that arrived before the alive message of their member. */
  readonly #early = new Map<string, EarlyIntent>();
  /** Names of the leaving members whose removal is scheduled. */
  readonly #pruning = new Set<string>();

  constructor(options: IntentsOptions) {
    this.#options = options;
  }

  /** Applies an intent. Returns true if the intent is new and must be gossiped on. */
  receive(intent: Intent): boolean {
    const { callbacks, clock, localNode, serfMembers } = this.#options;
    if (!clock.witness(intent.ltime)) return false;
    const number = serfMembers.numberOf(intent.node);
    if (number === undefined) return this.#keepEarly(intent);
    if (intent.ltime <= serfMembers.ltime(number)) return false;
    if (intent.type === 'serf.join') {
      const wasLeaving = serfMembers.status(number) === 'leaving';
      serfMembers.markRejoining(number, intent.ltime);
      if (wasLeaving) callbacks.onLeaveCancelled(number);
      return true;
    }
    if (number === localNode.number && localNode.status === 'present') {
      callbacks.onFalseLeave();
      return false;
    }
    this.#leave(number, intent);
    return true;
  }

  /**
   * Handles a member that the other side of a push/pull lists as left. `ltime` is the Lamport time of the
   * last join or leave intent that the other side knows for that member.
   */
  receiveLeft(node: string, ltime: number): void {
    const { clock, localNode, members, serfMembers } = this.#options;
    if (!clock.witness(ltime)) return;
    const number = serfMembers.numberOf(node);
    if (number === undefined) {
      // The member is unknown here, so store a join intent instead of a leave intent. If the member appears
      // later, it has restarted, and a stored leave intent would make its next failure look like a leave.
      this.receive({ type: 'serf.join', ltime: ltime + 1, node });
      return;
    }
    if (number !== localNode.number) {
      // Skip a member that has rejoined. The other side of the push/pull still lists it as left only because
      // it does not know that yet.
      if (members.state(number) === 'alive') return;
      if (serfMembers.hasLeft(number)) {
        // Both sides of the push/pull list the member as left. Adopt the other side's Lamport time without
        // incrementing it. Otherwise the two sides would keep raising the time and never agree.
        serfMembers.setLtime(number, Math.max(ltime, serfMembers.ltime(number)));
        return;
      }
    }
    // As in Serf, assume that the member left one Lamport tick after its last known intent, because the
    // push/pull does not contain the real time of the leave.
    this.receive({ type: 'serf.leave', ltime: ltime + 1, node, prune: false });
  }

  /**
   * Sets the status of a newly discovered member from any intent that arrived before it. A leave intent only
   * counts if it arrived moments ago; an older one is from before the member restarted.
   */
  onDiscovered(number: number): void {
    const { serfMembers, timers } = this.#options;
    const { name } = serfMembers.record(number);
    const early = this.#early.get(name);
    const isLeaving = early?.type === 'serf.leave' && timers.nowMs() - early.atMs < lateMessagesMs;
    serfMembers.setStatus(number, isLeaving ? 'leaving' : 'alive');
    serfMembers.setLtime(number, early?.ltime ?? 0);
    this.#early.delete(name);
  }

  dropOld(): void {
    const { config, timers } = this.#options;
    const oldMs = timers.nowMs() - config.recentIntentTimeoutMs;
    for (const [name, { atMs }] of this.#early) if (atMs <= oldMs) this.#early.delete(name);
  }

  #leave(number: number, intent: SerfLeave): void {
    const { callbacks, serfMembers } = this.#options;
    serfMembers.setLtime(number, intent.ltime);
    const status = serfMembers.status(number);
    if (status === 'alive') {
      serfMembers.setStatus(number, 'leaving');
      callbacks.onLeaving(number);
    }
    if (status === 'failed') {
      serfMembers.setStatus(number, 'left');
      callbacks.onLeft(number);
    }
    if (intent.prune) this.#prune(number);
  }

  /**
   * Removes a member from the list. A member that is still leaving is first given time to finish its leave.
   */
  #prune(number: number): void {
    const { callbacks, config, serfMembers, timers } = this.#options;
    const { name } = serfMembers.record(number);
    const prune = () => {
      const current = serfMembers.numberOf(name);
      if (current !== undefined && serfMembers.status(current) === 'left') callbacks.onPruned(current);
    };
    if (serfMembers.status(number) !== 'leaving') prune();
    else if (!this.#pruning.has(name) && this.#pruning.size < config.queueMax) {
      this.#pruning.add(name);
      timers.after(config.broadcastTimeoutMs + config.leavePropagateMs, () => {
        this.#pruning.delete(name);
        prune();
      });
    }
  }

  #keepEarly({ type, ltime, node }: Intent): boolean {
    const { config, timers } = this.#options;
    if (node.length > nameLengthMax) return false;
    const known = this.#early.get(node);
    if (known !== undefined && known.ltime >= ltime) return false;
    if (known === undefined && this.#early.size >= config.queueMax) return false;
    this.#early.set(node, { type, ltime, atMs: timers.nowMs() });
    return true;
  }
}
