/**
 * Reports absences of other nodes to the leader, since one that began and ended while no server led is missing in the event
 * log. A failure is reported by every server and by the agent that detected it, a clean leave by every server. Reports are
 * kept until a leader accepts them; the leader writes only what the log does not have. The evidence for a failure is also sent
 * at once.
 */
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { NodeAbsence, Rpc } from '../../proto/rpc.ts';
import type { Evidence, MembershipChange } from '../gossip/membership.ts';

export interface AbsenceReporterPorts {
  readonly clock: Clock;
  readonly rpc: Pick<Rpc, 'call' | 'send'>;
  readonly isServer: boolean;
}

interface SeenAbsence extends Pick<NodeAbsence, 'node' | 'nodeId' | 'state'> {
  /** Monotonic milliseconds. */
  readonly goneMs: number;
  readonly returnedMs: number;
  readonly evidence: Evidence | null;
}

/** Absences kept in memory, open or ended; the oldest are dropped first. */
const absencesMax = 1_000;
const absencesPerReport = 100;
/** After a pause, this agent reads the start and the end of an old absence together. Its times are unknown, so it is not reported. */
const absenceMsMin = 100;
/** The first delay gives the leader's own gossip time to notice that the node returned. */
const retryMsMin = 2_000;
const retryMsMax = 15_000;

export class AbsenceReporter {
  readonly #ports: AbsenceReporterPorts;
  /** Members that are absent now, by name. */
  readonly #open = new Map<string, Omit<SeenAbsence, 'returnedMs'>>();
  /** Absences that no leader has accepted yet, in the order in which they ended. */
  #ended: SeenAbsence[] = [];
  #retryMs = retryMsMin;
  #timer: Timer | null = null;
  #stopped = false;

  constructor(ports: AbsenceReporterPorts) {
    this.#ports = ports;
  }

  receive({ kind, member, evidence }: MembershipChange): void {
    const { clock, rpc, isServer } = this.#ports;
    const { name: node, tags, incarnation } = member;
    const nodeId = tags.id ?? '';
    if (kind === 'updated') return;
    const absence = this.#open.get(node);
    // An operator may declare a failed node as left: it is still the same absence.
    if (kind === 'left' && absence !== undefined) return;
    this.#open.delete(node);
    if (kind === 'failed' || kind === 'left') {
      if (evidence !== null) rpc.send('gossip.evidence', { node, nodeId, incarnation, evidence });
      else if (!isServer) return;
      this.#open.set(node, { node, nodeId, state: kind, goneMs: clock.nowMs(), evidence });
      const [oldest] = this.#open.keys();
      if (this.#open.size > absencesMax) this.#open.delete(oldest!);
    } else if (
      kind !== 'reaped' &&
      absence?.nodeId === nodeId &&
      clock.nowMs() - absence.goneMs >= absenceMsMin
    ) {
      this.#ended = [...this.#ended, { ...absence, returnedMs: clock.nowMs() }].slice(-absencesMax);
      this.#schedule();
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #schedule(): void {
    if (this.#stopped) return;
    this.#timer ??= this.#ports.clock.after(this.#retryMs, () => void this.#report());
  }

  async #report(): Promise<void> {
    const { clock, rpc } = this.#ports;
    const reported = this.#ended.slice(0, absencesPerReport);
    try {
      // A call may wait for a leader for seconds, and the ages in it would then be too small.
      await rpc.call('leader.time', {});
      const nowMs = clock.nowMs();
      const absences: NodeAbsence[] = reported.map(({ goneMs, returnedMs, ...absence }) => ({
        ...absence,
        goneAgoMs: Math.round(nowMs - goneMs),
        returnedAgoMs: Math.round(nowMs - returnedMs),
      }));
      await rpc.call('gossip.absences', { absences });
      this.#ended = this.#ended.filter((absence) => !reported.includes(absence));
      this.#retryMs = retryMsMin;
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.#retryMs = Math.min(retryMsMax, this.#retryMs * 2);
    }
    this.#timer = null;
    if (this.#ended.length > 0) this.#schedule();
  }
}
