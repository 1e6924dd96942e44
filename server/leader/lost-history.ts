/**
 * Writes a gap into the event log when an agent, a subscriber or a server has seen more than the leader has.
 * That happens after the disks of the only server, or of a majority of the servers, were restored from a
 * backup.
 *
 * Such a gap affects all subscribers and notifications, so it needs proof: a signed index, or the word of a
 * server or of an operator.
 */
import { LRUCache } from 'lru-cache';
import type { SignedIndex } from '../../proto/schema/rpc/journal.ts';
import { clientIndex, isSkippedIndex } from '../state/fsm/events/skipped-indexes.ts';
import { afterLostHistory } from '../state/fsm/offset-gaps.ts';
import type { State } from '../state/fsm/state.ts';
import type { LeaderContext } from './context.ts';
import { isSignedIndex, signIndex } from './index-signatures.ts';

type Ports = Pick<LeaderContext, 'clock' | 'logger' | 'state' | 'propose' | 'confirmLeader'> & {
  /** Reports an agent whose index the servers have not signed. */
  reportUnsignedIndex(node: string): Promise<void>;
};

/** Minimum time between two reports about the same agent. */
const reportPauseMs = 10 * 60_000;
/**
 * For how long after a restart of the servers the offset of a subscriber can show a loss. Without a limit,
 * every mistyped offset would cause a gap in a cluster that has ever been restarted.
 */
const subscriberWindowMs = 3_600_000;

export class LostHistory {
  readonly #ports: Ports;
  #writing: Promise<void> | null = null;
  #signed: SignedIndex | null = null;
  readonly #reportedMs = new LRUCache<string, number>({ max: 1_000 });

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /**
   * Returns the newest index for an agent, or null in the first moment of a cluster. The entries of one Raft
   * batch share a signature.
   */
  signedIndex(): SignedIndex | null {
    const state = this.#ports.state();
    const index = clientIndex(state);
    if (state.linkKey !== '' && this.#signed?.[0] !== index) this.#signed = signIndex(state.linkKey, index);
    return this.#signed;
  }

  /**
   * Compares the newest index that the servers have told an agent with this cluster's history, and resolves
   * when a necessary gap is written. The gap ends after that index, so the same index causes no second gap.
   * Rejects with an `ExpectedError` if this server is no longer the leader.
   */
  async checkAgent(node: string, seen: SignedIndex | null | undefined): Promise<void> {
    const { state, confirmLeader } = this.#ports;
    if (!seen || !isLostIndex(state(), seen[0])) return;
    // A new leader may not have applied all entries yet, and a replaced leader lacks the newest entries.
    await confirmLeader();
    if (!isLostIndex(state(), seen[0])) return;
    if (isSignedIndex(state().linkKey, seen)) await this.#writeOneGap(`the agent ${node}`, seen[0]);
    else await this.#report(node);
  }

  /**
   * Checks the offset from which a subscriber wants to continue. Call it after a read barrier. An offset
   * after the last event may also be a typing error. So it counts only if the servers have restarted recently
   * and since the last gap, as they do in a restore.
   *
   * Offsets have no signature, so only a subscriber that `isOperator` causes a gap for all. For any other
   * subscriber, the result is the offset to which that subscriber must go back. In all other cases, the
   * result is null.
   */
  async checkSubscriber(after: number, isOperator: boolean): Promise<number | null> {
    const { events, skippedIndexes, gapIndex, restartOffset } = this.#ports.state();
    const recent = afterLostHistory(0, this.#ports.clock.wallMs() - subscriberWindowMs);
    const hasRestarted = skippedIndexes.some(([from, to]) => from > gapIndex && to >= recent);
    if (!hasRestarted || after <= events.last || after > this.#gapEnd(0)) return null;
    if (!isOperator) return restartOffset;
    await this.#writeOneGap('a subscriber', 0);
    return null;
  }

  /** Writes a gap for a server whose Raft log has diverged from that of the cluster, and ends at `index`. */
  async checkServer(index: number): Promise<void> {
    const { state, confirmLeader } = this.#ports;
    if (index <= state().gapIndex) return;
    await confirmLeader();
    if (index > state().gapIndex) await this.#writeOneGap('a server', index);
  }

  async #report(node: string): Promise<void> {
    const nowMs = this.#ports.clock.nowMs();
    if (nowMs - (this.#reportedMs.get(node) ?? Number.NEGATIVE_INFINITY) < reportPauseMs) return;
    this.#reportedMs.set(node, nowMs);
    await this.#ports.reportUnsignedIndex(node);
  }

  /** Writes one gap for all callers that show a loss at the same time. */
  #writeOneGap(witness: string, seenIndex: number): Promise<void> {
    this.#writing ??= this.#writeGap(witness, seenIndex).finally(() => {
      this.#writing = null;
    });
    return this.#writing;
  }

  async #writeGap(witness: string, seenIndex: number): Promise<void> {
    const { logger, propose } = this.#ports;
    const cause = 'has seen changes that the cluster does not have, probably because a disk was restored';
    // The reason does not name the agent, because a subscriber may not be allowed to read that node.
    const reason = `a host or a subscriber ${cause}: read the catalog again`;
    await propose({ kind: 'events.skip', to: this.#gapEnd(seenIndex), reason });
    logger.warn(`${witness} ${cause}. Subscribers get a gap; see docs/how-to/repair-the-servers.md`);
  }

  /** Returns the last offset and index to skip, if somebody has seen the lost index `seenIndex`. */
  #gapEnd(seenIndex: number): number {
    const { clock, state } = this.#ports;
    return afterLostHistory(Math.max(state().events.last, seenIndex), clock.wallMs());
  }
}

/** Whether no entry of this cluster has the index, and subscribers have got no gap for it yet. */
function isLostIndex(state: Readonly<State>, index: number): boolean {
  return (
    index > clientIndex(state) || (index > state.gapIndex && isSkippedIndex(state.skippedIndexes, index))
  );
}
