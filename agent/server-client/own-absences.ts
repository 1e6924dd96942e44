/**
 * Tells the leader after a start how the previous run of this agent ended. Without a leader, and with faults in the network, no other
 * member may have noticed it.
 */
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { StoredValue } from '../local/registrations.ts';

/** All times in the file are Unix milliseconds. */
interface Exit {
  readonly state: 'failed' | 'left';
  readonly fromMs: number;
}

interface Absence extends Exit {
  readonly untilMs: number;
}

export interface LastRun {
  readonly node: string;
  readonly nodeId: string;
  readonly savedMs: number;
  /** Null while the agent runs, and so after a crash. */
  readonly exit: Exit | null;
  readonly unsent: readonly Absence[];
}

export interface OwnAbsencesOptions {
  readonly clock: Clock;
  readonly rpc: Pick<Rpc, 'call'>;
  readonly node: string;
  readonly nodeId: string;
  readonly stored: Pick<StoredValue<LastRun>, 'read' | 'write'>;
  /** Unix milliseconds at which the previous run is known to have run: at most 15 s before a crash, if its disk worked. */
  readonly lastRanWallMs: number;
  /** Milliseconds since the start of this agent. */
  readonly runningMs: number;
}

/** A quicker restart is not reported. */
const absenceMsMin = { failed: 20_000, left: 5_000 } as const;
const unsentMax = 8;
const retryMs = 10_000;

export class OwnAbsences {
  readonly #options: OwnAbsencesOptions;
  /** Wall clock minus monotonic clock at the start. Ages use it, because the wall clock is often set soon after a boot. */
  readonly #offsetMs: number;
  #unsent: readonly Absence[];
  #exit: Exit | null = null;
  #timer: Timer | undefined;

  constructor(options: OwnAbsencesOptions) {
    const { clock, node, nodeId, stored, lastRanWallMs, runningMs } = options;
    this.#options = options;
    this.#offsetMs = clock.wallMs() - clock.nowMs();
    const last = stored.read();
    // Otherwise the host was renamed, or the data directory is a copy.
    const isOwn = last?.node === node && last.nodeId === nodeId;
    this.#unsent = isOwn ? absencesOf(last, lastRanWallMs, clock.wallMs() - runningMs) : [];
    this.#save();
    this.#sendLater();
  }

  /** `failed`: the agent stops without leaving. Only the first call counts. */
  stop(state: Exit['state']): void {
    if (this.#exit !== null) return;
    this.#exit = { state, fromMs: this.#options.clock.wallMs() };
    this.#timer?.cancel();
    this.#save();
  }

  #save(): void {
    const { clock, node, nodeId, stored } = this.#options;
    stored.write({ node, nodeId, savedMs: clock.wallMs(), exit: this.#exit, unsent: this.#unsent });
  }

  #sendLater(): void {
    if (this.#exit !== null || this.#unsent.length === 0) return;
    this.#timer = this.#options.clock.after(retryMs, () => void this.#send());
  }

  async #send(): Promise<void> {
    const { clock, rpc, node, nodeId } = this.#options;
    try {
      // A call may wait for a leader for seconds, and the ages in it would then be too small.
      await rpc.call('leader.time', {});
      const wallMs = clock.nowMs() + this.#offsetMs;
      const observations = this.#unsent.map(({ state, fromMs, untilMs }) => ({
        node,
        nodeId,
        incarnation: 0,
        state,
        fromAgoMs: Math.round(wallMs - fromMs),
        untilAgoMs: Math.round(wallMs - untilMs),
        observer: node,
        evidence: null,
      }));
      await rpc.call('liveness.observe', { observations });
      this.#unsent = [];
      this.#save();
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.#sendLater();
    }
  }
}

function absencesOf({ savedMs, exit, unsent }: LastRun, lastRanWallMs: number, startedMs: number): Absence[] {
  // The clock may have been set back.
  const absences = unsent.filter(({ untilMs }) => untilMs <= startedMs);
  // The last write does not date a crash: the disk may have been full, or restored from a backup.
  const { state, fromMs }: Exit = exit ?? { state: 'failed', fromMs: startedMs };
  const longestMs = startedMs - (exit?.fromMs ?? Math.max(savedMs, lastRanWallMs));
  if (longestMs >= absenceMsMin[state]) absences.push({ state, fromMs, untilMs: startedMs });
  return absences.slice(-unsentMax);
}
