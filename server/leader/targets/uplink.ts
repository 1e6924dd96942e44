/**
 * Tells a target that is down from a server that has lost its own connection. Before a check without any answer
 * becomes critical, the leader connects to the servers of its receivers and of the heartbeat. If none of them
 * answers either, the check is unknown until the connection is back, and a warning says so once.
 *
 * This must never hide a real failure for long. So a receiver counts only if it has answered this leader before,
 * and not for a target on its own host. And a target that goes on answering shows that the connection works.
 */
import { isIP } from 'node:net';
import { isPrivateIPv4 } from '../../../proto/parse/address.ts';
import { isOwnHost } from '../../../proto/schema/definitions/own-address.ts';
import type { Peer } from '../../notify/notification.ts';
import { findOpenWarning } from '../../state/fsm/cluster/server-warnings.ts';
import type { LeaderContext } from '../context.ts';

export type UplinkLeader = Pick<LeaderContext, 'clock' | 'state'> & Partial<Pick<LeaderContext, 'notify'>>;

const timeoutMs = 3_000;
/** How long an answer shows that the connection works, and the pause between two tests while it is lost. */
const freshMs = 2_000;
/** How often a receiver that has never answered is tried again. */
const learnMs = 10 * 60_000;
/** Receivers need this long after the connection is back to deliver what waits. */
const catchUpMs = 90_000;
/** One silent receiver and one silent target may also be one dead machine, so they excuse only this long. */
const pairMsMax = 5 * 60_000;
/** More add nothing, and a large installation has thousands. */
const peersMax = 8;

export class Uplink {
  readonly #leader: UplinkLeader;
  /** The hosts that have answered this leader. */
  #known = new Set<string>();
  #learnt: { readonly config: unknown; readonly atMs: number } | null = null;
  #isTesting = false;
  /** When the last finished test began. */
  #testedMs = -Infinity;
  #lostMs: number | null = null;
  #returnedMs = -Infinity;
  #round = newRound();
  #lastRound = this.#round;
  /** `reach` at the start of the last test. An answer of a target may also mean that the connection is just back. */
  #reachAtTest = 0;

  constructor(leader: UplinkLeader) {
    this.#leader = leader;
  }

  /** Whether checks are unknown because the connection is lost. */
  get isLost(): boolean {
    return this.#lostMs !== null && this.#lastRound.isNeeded;
  }

  /** Whether this leader has yet to find out if the connection is back that an earlier leader had lost. */
  get isUnsure(): boolean {
    const nowMs = this.#leader.clock.nowMs();
    return this.#testedMs === -Infinity || (this.#lostMs !== null && nowMs < this.#lostMs + catchUpMs);
  }

  /** Whether the lost connection explains why receivers get no messages. */
  get explainsDeliveries(): boolean {
    return this.isLost || this.#leader.clock.nowMs() < this.#returnedMs + catchUpMs;
  }

  /** Call this before each comparison of all targets. */
  beginRound(): void {
    const { clock, notify } = this.#leader;
    [this.#lastRound, this.#round] = [this.#round, newRound()];
    const [config, nowMs] = [notify?.config(), clock.nowMs()];
    const mustLearn = config !== this.#learnt?.config || nowMs >= (this.#learnt?.atMs ?? 0) + learnMs;
    if (this.#lostMs === null ? mustLearn : nowMs >= this.#testedMs + timeoutMs + freshMs) void this.#test();
  }

  /** Whether `noteAnswer` is of use. */
  get isDoubted(): boolean {
    return this.#lostMs !== null;
  }

  /** Notes a check that gets answers from `host`. It would have noticed their end within `failureMs`. */
  noteAnswer(host: string, failureMs: number): void {
    if (this.#lostMs !== null && this.#leader.clock.nowMs() >= this.#lostMs + failureMs)
      this.#round.reach = Math.max(this.#round.reach, reachOf(host));
  }

  /** Decides about a check that gets no answer from `host`, and notices a recovery within `recoveryMs`. */
  verdictOn(host: string, recoveryMs: number): 'down' | 'unknown' | 'wait' {
    const nowMs = this.#leader.clock.nowMs();
    const hasWitness = [...this.#known].some((each) => each !== host);
    if (reachOf(host) === 0 || !hasWitness) return 'down';
    if (this.#lostMs !== null) {
      if (Math.min(this.#lastRound.reach, this.#reachAtTest) >= reachOf(host)) return 'down';
      this.#round.silent.add(host);
      const isPair = new Set([...this.#known, ...this.#lastRound.silent, host]).size <= 2;
      if (isPair && nowMs >= this.#lostMs + pairMsMax) return 'down';
      this.#round.isNeeded = true;
      return 'unknown';
    }
    // The results are still those from the time without a connection.
    if (nowMs < this.#returnedMs + recoveryMs) return 'unknown';
    if (nowMs < this.#testedMs + freshMs + timeoutMs && !this.#isTesting) return 'down';
    void this.#test();
    return 'wait';
  }

  async #test(): Promise<void> {
    if (this.#isTesting) return;
    const { clock, notify, state } = this.#leader;
    const [startMs, isFirst, { reach }] = [clock.nowMs(), this.#learnt === null, this.#lastRound];
    this.#isTesting = true;
    this.#learnt = { config: notify?.config(), atMs: startMs };
    const peers = farthest((await notify?.peers?.()) ?? []);
    // An earlier leader has seen them answer.
    const isWarned = isFirst && findOpenWarning(state(), { kind: 'uplink', subject: '' }) !== undefined;
    this.#known = new Set(peers.flatMap(({ host }) => (isWarned || this.#known.has(host) ? host : [])));
    const hasAnswer = await this.#askAll(peers);
    if (hasAnswer && this.#lostMs !== null && this.#lastRound.isNeeded) this.#returnedMs = clock.nowMs();
    // Targets as far away have answered during two tests, so these receivers are dead and prove nothing.
    if (!hasAnswer && peers.every(({ host }) => reachOf(host) <= Math.min(reach, this.#reachAtTest)))
      this.#known.clear();
    this.#lostMs = hasAnswer || this.#known.size === 0 ? null : (this.#lostMs ?? startMs);
    this.#testedMs = startMs;
    this.#reachAtTest = reach;
    this.#isTesting = false;
  }

  /** Resolves at the first answer. */
  #askAll(peers: readonly Peer[]): Promise<boolean> {
    const stop = new AbortController();
    const timer = this.#leader.clock.after(timeoutMs, () => stop.abort());
    return new Promise((resolve) => {
      const asking = peers.map(async (peer) => {
        if (!(await peer.answers(stop.signal))) return;
        this.#known.add(peer.host);
        resolve(true);
      });
      void Promise.all(asking).then(() => {
        timer.cancel();
        resolve(false);
      });
    });
  }
}

/** Whether a check waits for the connection, which hosts are silent, and how far away the farthest is that answers. */
function newRound(): { isNeeded: boolean; silent: Set<string>; reach: number } {
  return { isNeeded: false, silent: new Set(), reach: 0 };
}

/** 0 for this host, 1 for the local network as far as the name or address shows it, and otherwise 2. */
function reachOf(host: string): number {
  if (isOwnHost(host)) return 0;
  const isLocal = isIP(host)
    ? isPrivateIPv4(host) || /^f[cde]/i.test(host)
    : /^[^.]+$|\.(local|lan|internal|home\.arpa)\.?$/i.test(host);
  return isLocal ? 1 : 2;
}

/** A mail server next door says nothing about the way to the internet. */
function farthest(peers: readonly Peer[]): Peer[] {
  const reach = Math.max(1, ...peers.map(({ host }) => reachOf(host)));
  const byHost = new Map(peers.flatMap((peer) => (reachOf(peer.host) === reach ? [[peer.host, peer]] : [])));
  return [...byHost.values()].slice(0, peersMax);
}
