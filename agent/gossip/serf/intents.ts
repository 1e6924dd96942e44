/**
 * Join and leave intents: what members say before they join or leave. The failure detector only sees that a member is gone; the
 * intent tells whether it left or failed. The intent with the highest Lamport time counts.
 */
import type { SerfJoin, SerfLeave } from '../../../proto/gossip/messages.ts';
import { lateMessagesMs } from '../detector/member-updates.ts';
import type { GossipCore } from '../gossip-core.ts';
import { type LamportClock, timeAfter } from './lamport.ts';

type Intent = SerfJoin | SerfLeave;

interface EarlyIntent {
  readonly type: Intent['type'];
  readonly ltime: number;
  readonly atMs: number;
}

export interface IntentCallbacks {
  /** An alive member is about to leave. */
  onLeaving(number: number): void;
  /** A leaving member announced that it stays. */
  onLeaveCancelled(number: number): void;
  /** A failed member was changed to left by an operator. */
  onLeft(number: number): void;
  /** The member is to be removed. */
  onPruned(number: number): void;
  /** A leave intent for this node, which is not leaving. */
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

  constructor(options: IntentsOptions) {
    this.#options = options;
  }

  /** True when it was new and has to be passed on. */
  receive(intent: Intent): boolean {
    const { callbacks, clock, localNode, serfMembers } = this.#options;
    clock.witness(intent.ltime);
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

  /** From a push/pull: the member has left according to another member, whose last intent about it has the time `ltime`. */
  receiveLeft(node: string, ltime: number): void {
    const { localNode, members, serfMembers } = this.#options;
    const number = serfMembers.numberOf(node);
    if (number === undefined) {
      // If the member appears, it has restarted. After a leave intent, its next failure would count as a leave.
      this.receive({ type: 'serf.join', ltime: timeAfter(ltime), node });
      return;
    }
    if (number !== localNode.number) {
      // It has rejoined, and the other member does not know yet.
      if (members.state(number) === 'alive') return;
      if (serfMembers.hasLeft(number)) {
        // The time of the other member is used unchanged. With a later one, the two members would never agree.
        serfMembers.setLtime(number, Math.max(ltime, serfMembers.ltime(number)));
        return;
      }
    }
    // As in Serf: the time of the leave intent is unknown, but it was after the last join.
    this.receive({ type: 'serf.leave', ltime: timeAfter(ltime), node, prune: false });
  }

  /**
   * A new member was added. A leave intent that arrived just before is about this member; an older one was about an earlier run
   * of it.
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

  /** A leaving member is removed only after it has left. */
  #prune(number: number): void {
    const { callbacks, config, serfMembers, timers } = this.#options;
    const { name } = serfMembers.record(number);
    const prune = () => {
      const current = serfMembers.numberOf(name);
      if (current !== undefined && serfMembers.status(current) === 'left') callbacks.onPruned(current);
    };
    if (serfMembers.status(number) === 'leaving') {
      timers.after(config.broadcastTimeoutMs + config.leavePropagateMs, prune);
    } else prune();
  }

  #keepEarly({ type, ltime, node }: Intent): boolean {
    const { config, timers } = this.#options;
    const known = this.#early.get(node);
    if (known !== undefined && known.ltime >= ltime) return false;
    if (known === undefined && this.#early.size >= config.queueMax) return false;
    this.#early.set(node, { type, ltime, atMs: timers.nowMs() });
    return true;
  }
}
