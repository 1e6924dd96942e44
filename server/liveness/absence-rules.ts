/**
 * Decides about a node that failed or left and has returned. It is too late for a probe, so the absence is written only for time in
 * which no leader could record it, and only if neither its agent nor a server contradicts it.
 */
import type { NodeProbe, Observation } from '../../proto/rpc.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import type { CommandBody } from '../fsm/command.ts';
import type { ClusterState } from '../fsm/tables/cluster.ts';
import { isExitRecorded, type NodeExitsState } from '../fsm/tables/node-exits.ts';
import type { Json } from './commands.ts';
import { isSelfReport, timeOf } from './observation.ts';
import { unknownMs } from './rules.ts';

export interface AbsenceFacts {
  readonly absence: Observation;
  /** The observer is the agent of the leader. */
  readonly isOwn: boolean;
  /** The observer is a server. The leader may have missed what it saw, during a pause or a cut. */
  readonly isServer: boolean;
  /** The node is the leader, which keeps its term during a pause if the others cannot elect a new one. */
  readonly isAboutLeader: boolean;
  readonly row: NodeRow | undefined;
  readonly exits: NodeExitsState;
  readonly leaderless: ClusterState['leaderless'];
  /** Since this server started, since it became leader, and since the last command of an earlier leader. */
  readonly runningMs: number;
  readonly leadingMs: number;
  readonly earlierLeaderAgoMs: number;
  /** What the servers know; empty before they were asked. */
  readonly answers: readonly NodeProbe[];
  /** Since the start or the last pause of the agent of the node; null if it was not asked or did not answer. */
  readonly uptimeMs: number | null;
  /** Times before that in which the agent ran without a pause. */
  readonly earlierRuns: ReadonlyArray<{ readonly fromAgoMs: number; readonly untilAgoMs: number }>;
  /** From its last orderly stop until its start; null if it was not asked or did not leave. */
  readonly lastLeave: { readonly fromAgoMs: number; readonly untilAgoMs: number } | null;
  readonly wallMs: number;
}

/** Time that a server needs after its start to know the members. */
const settleMs = 10_000;
/** Time for a leader to verify and write a failure, and for a follower to notice that it has no leader. */
const recordMs = 5_000;
/** Time for an agent that has returned to refute a suspicion, which may end meanwhile. */
const refuteMs = 2_000;
/** Time for gossip to tell every connected member of a return. */
const noticeMs = 5_000;
/** Ages that come from different hosts may differ by this. */
const transitMs = 500;
/** An agent stores that it runs at least this often. */
const saveTimeMs = 15_000;
/** Time for an earlier leader to accept reports. Short-lived leaders may not have received them. */
const reportMs = 60_000;

/** Reasons not to write an absence. */
type Objections = Readonly<Record<string, (facts: AbsenceFacts) => boolean>>;

const toAnyReport: Objections = {
  'it is about another node, or one that is absent now': ({ absence, row }) =>
    row?.id !== absence.nodeId || row.state !== 'alive',
  'the log has it': (facts) => isExitRecorded(facts.exits, facts.absence.node, timesOf(facts)),
};

const toSelfReport: Objections = {
  ...toAnyReport,
  'a leader would have noticed it, unless it was a quick restart': (facts) => {
    const { goneWallMs, returnedWallMs } = timesOf(facts);
    return !facts.leaderless.some(
      ([fromMs, untilMs]) => fromMs <= returnedWallMs && goneWallMs <= untilMs + unknownMs,
    );
  },
};

const toWitness: Objections = {
  ...toAnyReport,
  'the agent ran all the time, so the observer was cut off from it': ({ absence, uptimeMs }) =>
    uptimeMs !== null && uptimeMs > absence.fromAgoMs + refuteMs,
  'the agent ran all the time, and was restarted or paused only later': (facts) => {
    const { absence, earlierRuns } = facts;
    // An agent that announces its exit runs a little longer.
    const ranAgoMs = Math.max(absence.untilAgoMs ?? 0, absence.fromAgoMs - recordMs);
    return (
      isUnconfirmed(facts) &&
      earlierRuns.some(
        ({ fromAgoMs, untilAgoMs }) => fromAgoMs > absence.fromAgoMs + refuteMs && untilAgoMs < ranAgoMs,
      )
    );
  },
  'the agent ran until it left, which it reports itself': ({ absence, lastLeave, earlierRuns }) => {
    if (absence.state !== 'failed' || lastLeave === null) return false;
    const run = earlierRuns.findLast(({ fromAgoMs }) => fromAgoMs >= lastLeave.fromAgoMs);
    const ranAgoMs = Math.max(lastLeave.fromAgoMs, (run?.fromAgoMs ?? 0) - refuteMs);
    return absence.fromAgoMs <= ranAgoMs && absence.fromAgoMs >= lastLeave.untilAgoMs - refuteMs;
  },
  'this server led at that time': (facts) =>
    facts.absence.fromAgoMs <= facts.leadingMs && (!facts.isAboutLeader || isUnconfirmed(facts)),
  'this server would have seen it too, and the agent does not confirm it': (facts) => {
    const { absence, isOwn, isServer, runningMs } = facts;
    return !isOwn && !isServer && absence.fromAgoMs <= runningMs - settleMs && isUnconfirmed(facts);
  },
  'a leader wrote to the log long after it, and the log knows of no time without one': (facts) => {
    const { goneWallMs } = timesOf(facts);
    const wasLeaderless = facts.leaderless.some(
      ([fromMs, untilMs]) => fromMs <= goneWallMs + recordMs && goneWallMs <= untilMs,
    );
    const marginMs = isUnconfirmed(facts) ? recordMs : reportMs;
    return !wasLeaderless && facts.absence.fromAgoMs > facts.earlierLeaderAgoMs + marginMs;
  },
  'another server had a leader at that time': ({ absence, answers }) =>
    answers
      .flatMap(({ leaderPeriods }) => leaderPeriods)
      .some(
        ({ fromAgoMs, untilAgoMs }) =>
          fromAgoMs >= absence.fromAgoMs && untilAgoMs <= absence.fromAgoMs - recordMs,
      ),
  'the observer was absent itself': (facts) => {
    const { goneWallMs } = timesOf(facts);
    // Its own absence may have been logged much later than it began.
    const returnedWallMs = isUnconfirmed(facts) ? facts.wallMs : goneWallMs;
    return isExitRecorded(facts.exits, facts.absence.observer, { goneWallMs, returnedWallMs });
  },
  // A server that was paused has itself as alive all the time. If the agent confirms the absence, the server was cut off.
  'another server saw it alive all the time': ({ absence, answers, uptimeMs }) =>
    absence.state === 'failed' &&
    isUnconfirmed({ absence, answers, uptimeMs }) &&
    answers.some(
      ({ server, observation }) =>
        server !== absence.node &&
        observation?.state === 'alive' &&
        observation.fromAgoMs > absence.fromAgoMs + settleMs,
    ),
};

/** Null if the observation is no past absence, or is not to be written. */
export function decideAbsence(facts: AbsenceFacts): CommandBody | null {
  const { node, nodeId, state, untilAgoMs, evidence } = facts.absence;
  if (untilAgoMs === null || (state !== 'failed' && state !== 'left')) return null;
  const objections = isSelfReport(facts.absence) ? toSelfReport : toWitness;
  if (Object.values(objections).some((applies) => applies(facts))) return null;
  return {
    kind: 'node.absence',
    v: 1,
    node,
    nodeId,
    state,
    ...timesToWrite(facts),
    evidence: evidence as Json,
  };
}

/** A failure that the last start or pause of the agent does not explain. False before anybody was asked. */
function isUnconfirmed({
  absence,
  answers,
  uptimeMs,
}: Pick<AbsenceFacts, 'absence' | 'answers' | 'uptimeMs'>): boolean {
  if (absence.state === 'left' || answers.length === 0) return false;
  return uptimeMs === null || uptimeMs + transitMs < (absence.untilAgoMs ?? 0);
}

/** The times of an observer that was cut off are those of the cut. Then only the agent's own times are known. */
function timesToWrite(facts: AbsenceFacts) {
  const { absence, answers, uptimeMs, wallMs } = facts;
  const times = timesOf(facts);
  if (absence.state === 'left' || uptimeMs === null) return times;
  const startedMs = timeOf(uptimeMs, wallMs);
  const earlyAgoMs = (absence.untilAgoMs ?? 0) + noticeMs;
  const hadLeader = answers.some(
    ({ server, leaderPeriods }) =>
      server === absence.node && leaderPeriods.some(({ fromAgoMs }) => fromAgoMs > earlyAgoMs),
  );
  const isSeenSince = (agoMs: number) =>
    answers.some(
      ({ server, observation }) =>
        server !== absence.node && observation?.state === 'alive' && observation.fromAgoMs > agoMs,
    );
  // The node was back among the servers long before the observer noticed it, or one of them never missed it.
  const wasCutOff =
    (uptimeMs > earlyAgoMs && (hadLeader || isSeenSince(earlyAgoMs))) || isSeenSince(absence.fromAgoMs);
  // A crash comes within one interval after the agent last stored its time.
  const crashedByMs = (storedAgoMs: number) => Math.min(startedMs, timeOf(storedAgoMs - saveTimeMs, wallMs));
  if (wasCutOff) {
    // The server that saw the node all the time may have been cut off itself, so a long outage is kept.
    const storedAgoMs = facts.earlierRuns.map(({ untilAgoMs }) => untilAgoMs);
    const crashedMs = storedAgoMs.length === 0 ? startedMs : crashedByMs(Math.min(...storedAgoMs));
    return {
      goneWallMs: Math.min(startedMs, Math.max(times.goneWallMs, crashedMs)),
      returnedWallMs: startedMs,
    };
  }
  // The observer was cut off before the crash.
  const run = facts.earlierRuns.find(
    ({ fromAgoMs, untilAgoMs }) =>
      fromAgoMs > absence.fromAgoMs && untilAgoMs < absence.fromAgoMs - transitMs,
  );
  if (run === undefined) return times;
  return { ...times, goneWallMs: Math.min(times.returnedWallMs, crashedByMs(run.untilAgoMs)) };
}

function timesOf(facts: AbsenceFacts) {
  const { absence, wallMs } = facts;
  return {
    goneWallMs: timeOf(absence.fromAgoMs, wallMs),
    returnedWallMs: timeOf(returnedAgoMs(facts), wallMs),
  };
}

/** Old gossip can show a node as alive while it is down. It has not returned before the next start of its agent. */
function returnedAgoMs({ absence, uptimeMs, earlierRuns }: AbsenceFacts): number {
  const seenAgoMs = absence.untilAgoMs ?? 0;
  const starts = earlierRuns.map(({ fromAgoMs }) => fromAgoMs);
  const laterStarts = starts.filter((agoMs) => agoMs <= absence.fromAgoMs + refuteMs);
  // The agent remembers only its last starts.
  if (uptimeMs === null || laterStarts.length === starts.length) return seenAgoMs;
  return Math.min(seenAgoMs, Math.max(uptimeMs, ...laterStarts));
}
