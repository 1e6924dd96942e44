/**
 * Compares the event log with an agent's downtimes: the times in which the agent did not run, according to
 * its own record (`agent/link/servers/run-history.ts`). A downtime either explains an absence that a leader
 * has logged, or is logged as a new absence if no leader has noticed that the agent was gone.
 */

import { isStartMeasured, runSaveIntervalMs } from '../../../proto/schema/absence.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import { isCordoned } from '../../../proto/schema/kubernetes-nodes.ts';
import type { Downtime, RunReport } from '../../../proto/schema/rpc/liveness.ts';
import { diskSaveMsMax } from '../../raft/consensus/last-leader.ts';
import { rebootEvidence } from '../../state/fsm/catalog/node-event-fields.ts';
import { isReturnRecorded, type NodeExit } from '../../state/fsm/catalog/node-exits.ts';
import { lastChangeWallMs } from '../../state/fsm/cluster/clock.ts';
import type { CommandBody } from '../../state/fsm/command.ts';
import { ruleOf } from '../../state/fsm/former-rules.ts';
import type { State } from '../../state/fsm/state.ts';
import { mayStateDurations } from '../../state/fsm/unconfirmed-stop.ts';
import { wallMsOf } from './observation.ts';
import { estimateCrash } from './unseen-exits.ts';

type Log = Pick<State, 'catalog' | 'nodeExits' | 'leaderless' | 'servers' | 'clock' | 'formerRules'>;
type Absence = NonNullable<NodeExit['current']>;

/**
 * The longest time that a leader needs to log that a host is gone. If an agent says that it was gone for 3
 * days in which leaders logged nothing, then the reported start is wrong: the disk was read-only, the data
 * directory is from a backup, or the clock was wrong.
 */
const noticedMs = 120_000;
/**
 * The longest time that a leader needs to log the return of a running agent. If a rebooted host is still
 * logged as failed 5 minutes after its agent has started, then the reboot alone does not explain the absence.
 */
const returnMs = 60_000;
/**
 * A failure can be logged this long after the agent has started again, because the last pings must time out
 * first.
 */
const lateExitMs = 5_000;
/**
 * The time allowed for an agent's report to reach the leader. The report says "5 s ago", so the leader dates
 * it this much too late.
 */
const transitMs = 1_000;
/**
 * An agent dates a crash by its last save, and talks to the servers before its run begins. So it can be heard
 * this far inside a downtime.
 */
const heardInDowntimeMs = 10_000;
/**
 * The longest time from the last contact with a remote agent to the moment at which its host or its link
 * fails.
 */
const contactToFailureMs = 25_000;
/** A running agent notices within this time that the servers are gone, and then keeps an exact record. */
const serversMissedMs = 30_000;
/** The time in which the servers notice that the port of a killed agent is closed. */
const refusalMs = 2_000;

/**
 * How much longer than gossip the servers may need to notice that this host is gone or back. Elections can
 * double `remote.failed_after`.
 */
function remoteDelayMs({ catalog }: Log, node: string): number {
  return 2 * (catalog.node(node)?.remote?.failedAfterMs ?? 0);
}

/**
 * Returns the ages between which a downtime must lie to explain an absence: the downtime must end after
 * `endAgoMs`, and begin before `startAgoMs`. A silent remote host is logged as gone long after its last
 * contact. By then, the host may have booted and be waiting for its router.
 */
function boundsOf({ catalog }: Log, node: string, absence: Absence, wallMs: number) {
  const exitAgoMs = wallMs - absence.goneWallMs;
  const remote = catalog.node(node)?.remote;
  if (remote === undefined || absence.state === 'left')
    return { endAgoMs: exitAgoMs + lateExitMs, startAgoMs: exitAgoMs - transitMs };
  const silentAgoMs = wallMs - (absence.contactWallMs ?? absence.goneWallMs - remote.failedAfterMs);
  return {
    endAgoMs: silentAgoMs,
    startAgoMs: Math.max(exitAgoMs - transitMs, silentAgoMs - contactToFailureMs),
  };
}

/**
 * Dates the start of a downtime before which the agent was idle, and had saved its record up to ten minutes
 * earlier. The start is `contactWallMs`, the last contact with the servers. If the servers went down together
 * with the host, the start is the time at which they lost their leader, which a single server dates up to a
 * minute early. Returns null if neither is known. `unseenUntilWallMs` is set if the host was logged as failed
 * at that time, by a leader that had never seen it.
 */
function dateByServers(
  log: Log,
  downtime: Downtime,
  wallMs: number,
  contactWallMs?: number,
  unseenUntilWallMs = 0,
): Downtime | null {
  const { fromAgoMs, untilAgoMs, uptimeMs = 0, startWithinMs } = downtime;
  if (startWithinMs === undefined) return downtime;
  const [savedWallMs, returnedWallMs] = [wallMs - fromAgoMs, wallMs - untilAgoMs];
  const bootedWallMs = uptimeMs < fromAgoMs - untilAgoMs ? returnedWallMs - uptimeMs : returnedWallMs;
  const lost = log.leaderless.find(
    ([lostWallMs, electedWallMs]) =>
      lostWallMs > savedWallMs - serversMissedMs - diskSaveMsMax &&
      lostWallMs < returnedWallMs &&
      electedWallMs >= Math.min(bootedWallMs, Math.max(lostWallMs, savedWallMs) + serversMissedMs),
  );
  // However short this time without a leader was, the host did not come back from it.
  const unseenSince = log.leaderless.findLast(
    ([, electedWallMs]) => savedWallMs < electedWallMs && electedWallMs <= unseenUntilWallMs,
  );
  const startWallMs = contactWallMs ?? (lost ?? unseenSince)?.[0];
  // The record of a single server is exact enough by itself.
  if (startWallMs === undefined)
    return startWithinMs <= diskSaveMsMax ? startingAt(downtime, fromAgoMs) : null;
  // The record is older than an idle agent lets it become, so it is from a backup or a read-only disk.
  if (startWallMs > savedWallMs + startWithinMs + heardInDowntimeMs) return downtime;
  return startingAt(downtime, wallMs - startWallMs);
}

/** Moves the start of a downtime to a later time within the downtime. */
function startingAt(downtime: Downtime, agoMs: number): Downtime {
  const fromAgoMs = Math.round(Math.min(downtime.fromAgoMs, Math.max(downtime.untilAgoMs, agoMs)));
  return { ...downtime, fromAgoMs, isStartKnown: true };
}

/**
 * Says why a returning node was gone, and for how long. Returns null when that is not certain, such as for a
 * host that was first cut off by the network and then rebooted. `wallMs` is the time at which the leader
 * received the report.
 */
export function explainReturn(
  log: Log,
  node: string,
  { gaps, recordedForMs }: RunReport,
  wallMs: number,
): AbsenceEvidence | null {
  const absence = log.nodeExits.get(node)?.current;
  if (absence == null) return null;
  const exitAgoMs = wallMs - absence.goneWallMs;
  const { endAgoMs, startAgoMs } = boundsOf(log, node, absence, wallMs);
  const reported = gaps.filter(({ untilAgoMs }) => untilAgoMs <= endAgoMs);
  // The servers keep no last contact for a closed connection, but they notice a closed port within seconds.
  // That does not hold if they were down when the port closed.
  const isClosingSeen = absence.refusedWallMs !== undefined && absence.estimate === undefined;
  const { contactWallMs = isClosingSeen ? wallMs - endAgoMs : undefined } = absence;
  const unseenUntilWallMs = absence.estimate?.latestWallMs;
  const dated = reported.map((each) => dateByServers(log, each, wallMs, contactWallMs, unseenUntilWallMs));
  // Without a date, the logged failure is near enough to tell the reason, but not the duration.
  const overlapping = reported.map((downtime, at) => dated[at] ?? startingAt(downtime, endAgoMs));
  if (overlapping.length === 0) {
    const isCertain = exitAgoMs >= 0 && recordedForMs > endAgoMs;
    if (!isCertain) return null;
    if (absence.contactWallMs === undefined || !mayStateDurations(log, wallMs))
      return { Absence: 'unreachable' };
    return {
      Absence: 'unreachable',
      AbsentMs: Math.round(Math.max(exitAgoMs, wallMs - absence.contactWallMs)),
    };
  }
  // Find the downtime during which the node was logged as gone. Later downtimes belong to the same absence,
  // because no leader saw the agent run between them.
  // A remote agent that is stopped while it has no connection cannot say so, and is logged as failed during
  // that stop.
  const first = overlapping.findLast(
    (downtime) => downtime.fromAgoMs >= (isOrderlyStop(downtime) ? exitAgoMs - transitMs : startAgoMs),
  );
  if (first === undefined || !isStartCredible(log, node, first, absence.goneWallMs, wallMs)) return null;
  if (absence.state === 'left' && first.state !== 'left') return null;
  const merged = overlapping.slice(overlapping.indexOf(first));
  const ranUnseenMs = merged
    .map(({ untilAgoMs, ranForMs }) =>
      timeWithLeaderMs(log, wallMs - untilAgoMs, wallMs - untilAgoMs + ranForMs),
    )
    .reduce((sum, each) => sum + each);
  if (ranUnseenMs > unseenMsMax(log, node, absence, merged)) return null;
  const whole = {
    ...(isClosingSeen && isKilledAt(first, exitAgoMs) ? startingAt(first, exitAgoMs) : first),
    untilAgoMs: merged.at(-1)!.untilAgoMs,
  };
  const hasOutlived = hasHostOutlivedAgent(absence, first, wallMs);
  const isReasonWrong = hasOutlived || merged.some((downtime) => contradicts(downtime, first));
  const evidence = {
    ...evidenceOf(isReasonWrong ? { ...whole, reason: null, kill: null } : whole),
    ...(hasOutlived && ruleOf(log, rebootEvidence)()),
  };
  const isWhole = first.fromAgoMs >= startAgoMs && dated.includes(first);
  if (isWhole && mayStateDurations(log, wallMs) && !wasHeardDuring(absence, first, wallMs)) return evidence;
  const { AbsentMs: _, ...reason } = evidence;
  return reason.Absence === undefined && !reason.Rebooted ? null : reason;
}

/**
 * Whether the closed port that the servers saw `exitAgoMs` ago can be the end of this run. The agent knows only
 * its last save, which is then further from the truth than the time in the event log.
 */
function isKilledAt({ reason, fromAgoMs, untilAgoMs }: Downtime, exitAgoMs: number): boolean {
  const wasJustSaved = fromAgoMs - exitAgoMs <= runSaveIntervalMs + refusalMs;
  return !isStartMeasured(reason) && wasJustSaved && untilAgoMs < exitAgoMs - transitMs;
}

/**
 * Returns when the agent of a returning node has started again, if that was while the servers had no leader.
 * `evidence` is the result of `explainReturn`.
 */
export function unseenReturnWallMs(
  log: Log,
  node: string,
  { gaps }: RunReport,
  evidence: AbsenceEvidence,
  wallMs: number,
): number | undefined {
  const untilAgoMs = gaps.at(-1)?.untilAgoMs ?? 0;
  if (evidence.Absence === 'unreachable' || untilAgoMs < lateExitMs || !mayStateDurations(log, wallMs))
    return undefined;
  const startedWallMs = wallMsOf(untilAgoMs, wallMs);
  const goneWallMs = log.nodeExits.get(node)?.current?.goneWallMs ?? wallMs;
  const wasLeaderless = log.leaderless.some(
    ([lostWallMs, electedWallMs]) => lostWallMs <= startedWallMs && startedWallMs < electedWallMs,
  );
  return wasLeaderless && goneWallMs < startedWallMs ? startedWallMs : undefined;
}

function isOrderlyStop({ reason }: Downtime): boolean {
  return reason === 'agent_restarted' || reason === 'host_rebooted';
}

/**
 * For how long an agent may have run without being seen, if its `gaps` are to explain its absence. A remote
 * host whose agent has run unheard for `remote.failed_after` would have failed without any downtime. But a
 * host that has booted may have waited for its router.
 */
function unseenMsMax(log: Log, node: string, absence: Absence, gaps: readonly Downtime[]): number {
  const remote = log.catalog.node(node)?.remote;
  if (remote !== undefined && absence.state === 'failed' && !gaps.some(({ hasBooted }) => hasBooted))
    return remote.failedAfterMs;
  return returnMs + remoteDelayMs(log, node);
}

/**
 * Whether the host still answered after its agent had ended. An agent that was killed some time before a
 * reboot cannot tell that from a power cut. A closed port between the boot and the start of the agent proves
 * nothing.
 */
function hasHostOutlivedAgent({ refusedWallMs }: Absence, downtime: Downtime, wallMs: number): boolean {
  if (downtime.reason !== 'host_crashed' || refusedWallMs === undefined) return false;
  const bootedAgoMs = downtime.untilAgoMs + (downtime.uptimeMs ?? 0);
  return bootedAgoMs > downtime.fromAgoMs + transitMs || wallMs - refusedWallMs > bootedAgoMs + transitMs;
}

/**
 * Whether a server heard from the agent while the host was said to be off. The host has then booted with a
 * clock that is ahead.
 */
function wasHeardDuring({ contactWallMs }: Absence, downtime: Downtime, wallMs: number): boolean {
  if (!downtime.hasBooted || contactWallMs === undefined) return false;
  const contactAgoMs = wallMs - contactWallMs;
  return (
    contactAgoMs < downtime.fromAgoMs - heardInDowntimeMs &&
    contactAgoMs > downtime.untilAgoMs + heardInDowntimeMs
  );
}

/**
 * Whether a later downtime makes the reason of the first downtime untrue for the whole absence. For example,
 * an agent is killed, runs for a second, and then its host is off for three hours.
 */
function contradicts(later: Downtime, first: Downtime): boolean {
  const hasBooted = ({ reason }: Downtime) => reason === 'host_crashed' || reason === 'host_rebooted';
  const lengthMs = ({ fromAgoMs, untilAgoMs }: Downtime) => fromAgoMs - untilAgoMs;
  if (later.reason === first.reason) return false;
  return lengthMs(later) > lengthMs(first) || (hasBooted(later) && !hasBooted(first));
}

/**
 * Returns the command that logs a time in which the agent of an alive node did not run. Returns null if the
 * event log already has that absence, if the absence ended before the node joined or is too short for a
 * remote host, or if the reported times are not credible. `contactWallMs` is the last contact before the
 * downtime, if the leader knows that.
 */
export function absenceCommand(
  log: Log,
  row: NodeRow,
  reported: Downtime,
  wallMs: number,
  contactWallMs?: number,
): CommandBody | null {
  const { name: node, id: nodeId, remote } = row;
  const downtime = dateByServers(log, reported, wallMs, contactWallMs) ?? reported;
  // A remote host may be silent for `remote.failed_after`. A boot or an orderly stop is logged however short
  // it was.
  const isShort = downtime.fromAgoMs - downtime.untilAgoMs < (remote?.failedAfterMs ?? 0);
  if (isShort && downtime.state === 'failed' && downtime.isStartKnown && !downtime.hasBooted) return null;
  const fromWallMs = wallMsOf(downtime.fromAgoMs, wallMs);
  const returnedWallMs = wallMsOf(downtime.untilAgoMs, wallMs);
  // A failure that was logged just after the agent's restart belongs to this downtime, unless the agent had
  // already stopped again.
  const slackMs = Math.max(transitMs, Math.min(lateExitMs + remoteDelayMs(log, node), downtime.ranForMs));
  if (isReturnRecorded(log, node, returnedWallMs, slackMs) || isBeforeJoin(log, node, returnedWallMs))
    return null;
  const state = remote?.sleeps || isCordoned(row) ? 'left' : downtime.state;
  const command = { kind: 'node.absence', node, nodeId, state, returnedWallMs } as const;
  if (isStartCredible(log, node, downtime, returnedWallMs, wallMs)) {
    const start =
      downtime.state === 'left' || isStartMeasured(downtime.reason)
        ? { goneWallMs: fromWallMs }
        : estimateCrash(log, row, { reported, dated: downtime }, wallMs);
    const evidence = { ...evidenceOf(downtime), AbsentMs: returnedWallMs - start.goneWallMs };
    return { ...command, ...start, evidence };
  }
  // The start time of the downtime is unknown, so the downtime may have been a quick restart. A leader would
  // have noticed a long absence, so the downtime is logged only if there was no leader shortly before its
  // end, or if the host has booted, which is logged however short it was.
  const wasLeaderless = log.leaderless.some(
    ([lostWallMs, electedWallMs]) =>
      lostWallMs <= returnedWallMs && electedWallMs >= returnedWallMs - noticedMs,
  );
  // An idle agent still knows that its host has crashed.
  const { reason, startWithinMs = Number.NEGATIVE_INFINITY, hasBooted } = downtime;
  const isReasonKnown =
    hasBooted && reason !== null && returnedWallMs - fromWallMs <= startWithinMs + noticedMs;
  if (!wasLeaderless && !hasBooted) return null;
  return {
    ...command,
    goneWallMs: returnedWallMs,
    estimate: { earliestWallMs: fromWallMs, latestWallMs: returnedWallMs },
    evidence: isReasonKnown ? { Absence: reason } : null,
  };
}

function evidenceOf({ reason, kill, fromAgoMs, untilAgoMs }: Downtime): AbsenceEvidence {
  return {
    ...(reason !== null && { Absence: reason }),
    AbsentMs: fromAgoMs - untilAgoMs,
    ...(kill !== null && { Signal: kill.signal }),
    ...(kill?.outOfMemory === true && { OutOfMemory: true }),
  };
}

/**
 * Whether the agent can have stopped running at the time that it reports, although the event log has the node
 * as alive until `aliveUntilWallMs`. That is credible unless leaders had enough time to notice the absence.
 */
function isStartCredible(
  log: Log,
  node: string,
  downtime: Downtime,
  aliveUntilWallMs: number,
  wallMs: number,
): boolean {
  // A single server remains the leader during its own pause, however long, so no leader could have logged
  // that pause.
  if (downtime.reason === 'paused' && log.servers.has(log.catalog.node(node)?.id ?? '')) return true;
  const unnoticedMs = timeWithLeaderMs(log, wallMs - downtime.fromAgoMs, aliveUntilWallMs);
  return downtime.isStartKnown && unnoticedMs <= noticedMs + remoteDelayMs(log, node);
}

/**
 * Whether an absence ended before the node joined the catalog. The servers forget the absences of a node that
 * is removed from the catalog, so after the node has joined again, they would log these absences a second
 * time.
 */
function isBeforeJoin(log: Log, node: string, returnedWallMs: number): boolean {
  const joinedWallMs = lastChangeWallMs(log, log.catalog.check(node, serfHealth));
  return !log.nodeExits.has(node) && returnedWallMs <= joinedWallMs + transitMs;
}

function timeWithLeaderMs({ leaderless }: Log, fromWallMs: number, untilWallMs: number): number {
  let totalMs = untilWallMs - fromWallMs;
  for (const [lostWallMs, electedWallMs] of leaderless)
    totalMs -= Math.max(0, Math.min(untilWallMs, electedWallMs) - Math.max(fromWallMs, lostWallMs));
  return totalMs;
}
