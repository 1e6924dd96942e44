/**
 * Tells the leader which nodes are gone, because the leader's own gossip may miss a failure or a leave. Every
 * server reports each failure and each leave, and a client agent reports only the failures that it has
 * declared itself. A report is repeated until a leader accepts the report or the node returns. An absence
 * that has ended is reported by the returning agent (`run-history.ts`).
 */
import { isExpected } from '../../../proto/errors.ts';
import type { Observation, Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import type { Member, MembershipChange } from '../../gossip/core/membership.ts';
import type { SeenLeave, SeenLeaves } from './seen-leaves.ts';

export interface ObservationReporterOptions {
  readonly clock: Clock;
  readonly rpc: Pick<Rpc, 'call'>;
  /** Name of this agent. */
  readonly node: string;
  readonly isServer: boolean;
  /** Keeps the leaves that a server has seen across a restart of that server. Null on a client agent. */
  readonly leaves: Pick<SeenLeaves, 'load' | 'add' | 'remove'> | null;
}

interface Seen extends Omit<Observation, 'fromAgoMs'> {
  readonly fromMs: number;
}

/** With more unsent observations, the oldest is dropped. */
const keptMax = 1_000;
const perCall = 100;
const retryMsMin = 2_000;
const retryMsMax = 15_000;
/**
 * How long a leave stays on disk after a leader has accepted the report. That leader may crash before it has
 * logged the leave.
 */
const loggedMs = 30_000;
/** A failed ping that is older than this is no longer reported. */
const failedPingAgeMsMax = 2_000;

export class ObservationReporter {
  readonly #options: ObservationReporterOptions;
  /** By node name, oldest first. */
  readonly #unsent = new Map<string, Seen>();
  #retryMs = retryMsMin;
  #timer: Timer | null = null;
  #isSending = false;
  #stopped = false;

  constructor(options: ObservationReporterOptions) {
    this.#options = options;
    void options.leaves?.load().then((leaves) => {
      for (const leave of leaves) this.#repeat(leave);
    });
  }

  receive({ kind, member, evidence }: MembershipChange): void {
    const { clock, isServer, leaves } = this.#options;
    const { name: node, incarnation } = member;
    // Ignore a `left` event while the failure of that node has not been sent yet. An operator can mark a
    // failed node as left, and the leader must still learn of the failure.
    if (kind === 'updated' || (kind === 'left' && this.#unsent.has(node))) return;
    this.#unsent.delete(node);
    leaves?.remove(node);
    if ((kind !== 'failed' && kind !== 'left') || (evidence === null && !isServer)) return;
    const seen = { ...this.#seen(member, kind), evidence };
    if (kind === 'left') leaves?.add({ node, nodeId: seen.nodeId, incarnation, leftWallMs: clock.wallMs() });
    this.#queue(seen);
  }

  /**
   * Reports that this agent leaves. Without this report, a stop would look like a failure where the gossip
   * port is blocked.
   */
  reportLeave(self: Member): void {
    this.#queue(this.#seen(self, 'left'));
  }

  /**
   * Reports that a direct ping has failed. Gossip repeats the ping, so a report that gets lost is not sent
   * again.
   */
  receiveUnreachable(member: Member): void {
    this.#reportIfCurrent(this.#seen(member, 'unreachable')).catch((error: unknown) => {
      if (!isExpected(error)) throw error;
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #seen({ name: node, tags, incarnation }: Member, state: Seen['state']): Seen {
    const { clock, node: observer } = this.#options;
    const nodeId = tags.id ?? '';
    return {
      node,
      nodeId,
      incarnation,
      state,
      fromMs: clock.nowMs(),
      observer,
      evidence: null,
    };
  }

  /** Reports a leave that this server saw before its restart. */
  #repeat({ leftWallMs, ...leave }: SeenLeave): void {
    const { clock, node: observer } = this.#options;
    const fromMs = clock.nowMs() - Math.max(0, clock.wallMs() - leftWallMs);
    this.#queue({ ...leave, state: 'left', fromMs, observer, evidence: null });
  }

  #queue(seen: Seen): void {
    this.#unsent.set(seen.node, seen);
    const [oldest] = this.#unsent.keys();
    if (this.#unsent.size > keptMax) this.#unsent.delete(oldest!);
    this.#sendIn(0);
  }

  /**
   * Sends a failed ping only if the leader can be reached right now. A report that waited in a stalled
   * connection would arrive after the network is repaired, and the leader would warn about a fault that is
   * over.
   */
  async #reportIfCurrent(seen: Seen): Promise<void> {
    const { clock, rpc } = this.#options;
    await rpc.call('leader.time', {});
    if (clock.nowMs() - seen.fromMs <= failedPingAgeMsMax) await this.#call([seen]);
  }

  #noteAccepted(seen: Seen): void {
    const { clock, leaves } = this.#options;
    if (this.#unsent.get(seen.node) === seen) this.#unsent.delete(seen.node);
    if (seen.state !== 'left' || leaves === null) return;
    clock.after(loggedMs, () => {
      if (!this.#stopped) leaves.remove(seen.node, seen.incarnation);
    });
  }

  #sendIn(delayMs: number): void {
    if (this.#stopped || this.#isSending) return;
    this.#timer?.cancel();
    this.#timer = this.#options.clock.after(delayMs, () => void this.#send());
  }

  async #send(): Promise<void> {
    this.#timer = null;
    this.#isSending = true;
    try {
      while (this.#unsent.size > 0 && !this.#stopped) {
        // A call may wait for a leader for seconds, and the ages in the call would then be too small. So
        // another call waits first.
        await this.#options.rpc.call('leader.time', {});
        const batch = [...this.#unsent.values()].slice(0, perCall);
        await this.#call(batch);
        for (const seen of batch) this.#noteAccepted(seen);
      }
      this.#retryMs = retryMsMin;
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.#retryMs = Math.min(retryMsMax, this.#retryMs * 2);
    }
    this.#isSending = false;
    if (this.#unsent.size > 0) this.#sendIn(this.#retryMs);
  }

  async #call(batch: readonly Seen[]): Promise<void> {
    const { clock, rpc } = this.#options;
    const nowMs = clock.nowMs();
    const observations = batch.map(({ fromMs, ...seen }) => ({
      ...seen,
      fromAgoMs: Math.round(nowMs - fromMs),
    }));
    await rpc.call('liveness.observe', { observations });
  }
}
