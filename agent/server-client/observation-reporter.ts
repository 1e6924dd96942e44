/**
 * Tells the leader what this agent observes about other nodes, since the leader's own gossip may miss it. A failure is reported by
 * every server and by the agent that declared it, a leave by every server. They report it again when the node has returned, because
 * an absence without a leader is missing in the event log. So do a few other agents, because those may have ended by then.
 * Reports are kept until a leader has accepted them.
 */
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { Observation, Rpc } from '../../proto/rpc.ts';
import type { Member, MembershipChange } from '../gossip/membership.ts';

export interface ObservationReporterOptions {
  readonly clock: Clock;
  readonly rpc: Pick<Rpc, 'call'>;
  /** Name of this agent. */
  readonly node: string;
  readonly isServer: boolean;
  /** Whether this client agent remembers an absence that it has not declared. Asked for each one. Default: false. */
  isWitness?(): boolean;
}

interface Seen extends Omit<Observation, 'fromAgoMs' | 'untilAgoMs'> {
  /** Monotonic milliseconds. */
  readonly fromMs: number;
  readonly untilMs: number | null;
}

/** Of lasting absences, and of unsent observations; the oldest are dropped first. */
const keptMax = 1_000;
const perCall = 100;
/** After a pause, this agent reads the start and the end of an old absence together. Its times are unknown, so it is not reported. */
const absenceMsMin = 100;
/** Also the delay of a return, so that the other servers have noticed it when the leader asks them. */
const retryMsMin = 2_000;
const retryMsMax = 15_000;

export class ObservationReporter {
  readonly #options: ObservationReporterOptions;
  /** Members that are absent now, by name. */
  readonly #absent = new Map<string, Seen>();
  readonly #unsent = new Set<Seen>();
  #retryMs = retryMsMin;
  #timer: Timer | null = null;
  #isSending = false;
  #stopped = false;

  constructor(options: ObservationReporterOptions) {
    this.#options = options;
  }

  receive({ kind, member, evidence }: MembershipChange): void {
    const absence = this.#absent.get(member.name);
    // An operator may declare a failed node as left: it is still the same absence.
    if (kind === 'updated' || (kind === 'left' && absence !== undefined)) return;
    this.#absent.delete(member.name);
    if (absence !== undefined) this.#unsent.delete(absence);
    if (kind === 'failed' || kind === 'left') {
      const reportsNow = evidence !== null || this.#options.isServer;
      if (!reportsNow && !this.#options.isWitness?.()) return;
      const seen = { ...this.#seen(member, kind), evidence };
      this.#absent.set(member.name, seen);
      dropOldest(this.#absent);
      if (reportsNow) this.#queue(seen, 0);
    } else if (kind !== 'reaped' && absence?.nodeId === (member.tags.id ?? '')) {
      const untilMs = this.#options.clock.nowMs();
      if (untilMs - absence.fromMs >= absenceMsMin) this.#queue({ ...absence, untilMs }, this.#retryMs);
    }
  }

  /** This agent leaves. Where the gossip port is blocked, the stop would look like a failure. */
  reportLeave(self: Member): void {
    this.#queue(this.#seen(self, 'left'), 0);
  }

  /** A direct ping failed. Gossip repeats it, so this report is not kept. */
  receiveUnreachable(member: Member): void {
    this.#call([this.#seen(member, 'unreachable')]).catch((error: unknown) => {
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
      untilMs: null,
      observer,
      evidence: null,
    };
  }

  #queue(seen: Seen, delayMs: number): void {
    this.#unsent.add(seen);
    dropOldest(this.#unsent);
    if (delayMs === 0 || this.#timer === null) this.#sendIn(delayMs);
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
        // A call may wait for a leader for seconds, and the ages in it would then be too small.
        await this.#options.rpc.call('leader.time', {});
        const batch = [...this.#unsent].slice(0, perCall);
        await this.#call(batch);
        for (const seen of batch) this.#unsent.delete(seen);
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
    const observations = batch.map(({ fromMs, untilMs, ...seen }) => ({
      ...seen,
      fromAgoMs: Math.round(nowMs - fromMs),
      untilAgoMs: untilMs === null ? null : Math.round(nowMs - untilMs),
    }));
    await rpc.call('liveness.observe', { observations });
  }
}

function dropOldest<Key>(kept: Set<Key> | Map<Key, unknown>): void {
  const [oldest] = kept.keys();
  if (kept.size > keptMax) kept.delete(oldest!);
}
