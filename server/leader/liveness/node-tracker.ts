/**
 * The leader's notes about one node, kept while the leader doubts that the catalog is right about the node:
 * what members have observed, and what the servers' pings have shown.
 */

import type { Observation } from '../../../proto/rpc/rpc.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import type { TrackedFacts } from './facts.ts';
import { aged, isOwnLeave } from './observation.ts';
import type { Verification } from './verify.ts';

const observersMax = 16;
/**
 * How long an observation is used. Observers do not report every later change, so an old observation may be
 * wrong. The report of an agent that it leaves never expires, because that agent cannot repeat the report.
 */
const keptMs = 30_000;
/** How long a call from the agent counts as proof that the agent runs. */
const callMs = 3_000;
const never = Number.NEGATIVE_INFINITY;

export class NodeTracker {
  timer: Timer | null = null;
  isVerifying = false;
  isWriting = false;
  /** Whether the node has missed a ping of `ping-rounds.ts`, and has not been verified since. */
  hasMissedPing = false;
  /** See `Facts.isHardToReach`. */
  isHardToReach = false;
  /**
   * Callbacks that run once, as soon as the leader waits neither for pings to this node nor for a Raft
   * command about this node.
   */
  readonly onSettled: Array<() => void> = [];
  /**
   * The number of gossip queries that have asked for this node. Nodes with fewer queries are asked for first.
   */
  queries = 0;
  /**
   * When the leader first asked the returning agent why it was gone; null while the node is not returning.
   */
  askedWhyMs: number | null = null;
  readonly #clock: Clock;
  /** The newest observation of each observer, by the name of the observer, oldest first. */
  readonly #observations = new Map<string, { observation: Observation; receivedMs: number }>();
  #verification: Verification | null = null;
  #verifiedMs = never;
  #reachedMs = never;
  #silentSinceMs = never;
  #silentCount = 0;
  #changedMs: number;
  #call = { nodeId: '', atMs: never };
  #hasNews = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#changedMs = clock.nowMs();
  }

  noteMemberChange(): void {
    this.#changedMs = this.#clock.nowMs();
    this.#hasNews = true;
  }

  noteCall(nodeId: string): void {
    this.#call = { nodeId, atMs: this.#clock.nowMs() };
    this.#hasNews = true;
  }

  noteObservation(observation: Observation): void {
    if (this.#hasWithEvidence(observation)) return;
    this.#observations.delete(observation.observer);
    this.#observations.set(observation.observer, { observation, receivedMs: this.#clock.nowMs() });
    // Answers to a gossip query can name any observer, and must not displace the report of the node itself.
    const oldest = [...this.#observations.keys()].find((observer) => observer !== observation.node);
    if (this.#observations.size > observersMax) this.#observations.delete(oldest!);
    this.#hasNews = true;
  }

  /**
   * Whether another member has already reported the same with its probes. Its answer to a gossip query has no
   * evidence, and must not replace that report, which it does not send again.
   */
  #hasWithEvidence({ node, observer, state, incarnation, evidence }: Observation): boolean {
    const known = this.#observations.get(observer);
    if (known === undefined || evidence !== null || observer === node) return false;
    const { observation: earlier, receivedMs } = known;
    const isSame = earlier.state === state && earlier.incarnation === incarnation;
    return isSame && earlier.evidence !== null && this.#clock.nowMs() - receivedMs < keptMs;
  }

  /** Notes that a verification begins. Returns the function to call with the result of the verification. */
  beginVerification(): (verification: Verification) => void {
    const startedMs = this.#clock.nowMs();
    this.#hasNews = false;
    return (verification) => {
      this.#verification = verification;
      this.hasMissedPing = false;
      this.#verifiedMs = this.#clock.nowMs();
      if (verification.outcome === 'reached') this.#reachedMs = startedMs;
      else this.askedWhyMs = null;
      if (this.#silentCount === 0) this.#silentSinceMs = startedMs;
      this.#silentCount = verification.outcome === 'silent' ? this.#silentCount + 1 : 0;
    };
  }

  /**
   * Notes that the leader proposes a Raft command about this node. Returns the function to call when the
   * command is applied. That function drops the facts that led to the command, so that they cannot cause a
   * second event, and keeps newer observations.
   */
  beginWrite(): () => void {
    const used = [...this.#observations];
    return () => {
      for (const [observer, entry] of used) {
        if (this.#observations.get(observer) === entry) this.#observations.delete(observer);
      }
      this.askedWhyMs = null;
      this.#verification = null;
      this.hasMissedPing = false;
      this.#verifiedMs = never;
      this.#silentCount = 0;
    };
  }

  /**
   * Returns what is known about the node now, as input for `rules.ts`. `leader` is the name of this server.
   * What this server's member list said during the last pings is left out, because the caller adds the
   * current entry of that list.
   */
  facts(leader: string): TrackedFacts {
    const nowMs = this.#clock.nowMs();
    const verifiedAgoMs = nowMs - this.#verifiedMs;
    const reported = [...this.#observations.values()]
      .filter(({ observation, receivedMs }) => nowMs - receivedMs < keptMs || isOwnLeave(observation))
      .map(({ observation, receivedMs }) => aged(observation, nowMs - receivedMs));
    const ofServers = (this.#verification?.answers ?? []).flatMap(({ server, observation }) =>
      observation === null || server === leader ? [] : [aged(observation, verifiedAgoMs)],
    );
    return {
      observations: [...ofServers, ...reported],
      verification: this.#verification,
      verifiedAgoMs,
      isVerifying: this.isVerifying || this.hasMissedPing,
      hasNews: this.#hasNews,
      reachedAgoMs: nowMs - this.#reachedMs,
      silentMs: this.#silentCount === 0 ? 0 : this.#verifiedMs - this.#silentSinceMs,
      silentCount: this.#silentCount,
      changedAgoMs: nowMs - this.#changedMs,
      callerId: nowMs - this.#call.atMs < callMs ? this.#call.nodeId : '',
    };
  }
}
