/**
 * Derives from the driver's record what has really failed, and when rollcall must have said so. All
 * allowances of the checker are in this file. README.md in this folder explains them.
 */
import type { Fault, JobReport, SavedRun } from './saved-run.ts';

/**
 * A failure that lasts this long must be told within this time, and so must its end. A shorter failure may go
 * unreported.
 */
export const toldWithinMs = 45_000;

/**
 * Times that do not count towards `toldWithinMs`, because rollcall documents that it cannot know or that it
 * waits.
 */
const waits = {
  /** From the loss of a server: the election. */
  electionMs: 15_000,
  /** After a time without a quorum: a new leader waits a minute for hosts that no member remembers. */
  afterNoQuorumMs: 60_000,
  /** For cron jobs, after an election: a new leader waits for reports that agents have stored. */
  storedReportsMs: 30_000,
  /** For checks, after the start of their agent: the start period. */
  startPeriodMs: 60_000,
  /** For the webhook, after a power cut of all hosts: the hosts that return are collected in one message. */
  afterPowerCutOfAllMs: 120_000,
  /**
   * For a host that is back already, after a power cut of all hosts: the election, and the time in which NTP
   * may still set the clocks.
   */
  unconfirmedClockMs: 15_000 + 120_000,
};

/**
 * A server sends `quorum_lost` after a minute without progress. Its last sign of progress can be 10 s older
 * than the fault.
 */
const quorumLostAfterMs = { earliest: 50_000, latest: 60_000 };

/** `node.*` and `check.*` events, `problem.*` events, or notifications. */
const channels = ['state events', 'problem events', 'webhook'] as const;
export type Channel = (typeof channels)[number];

/** The names of what can fail. The problem of a whole service has no node. */
export const subjects = {
  host: (host: string) => `host ${host}`,
  check: (node: string, check: string) => `check ${node}/${check}`,
  service: (service: string) => `service ${service}`,
  quorum: 'the quorum',
};

export interface Failure {
  readonly subject: string;
  /** The fault behind it, for people. */
  readonly cause: string;
  /** A report of this failure is true from this time on. */
  readonly fromMs: number;
  /** The subject was surely still failing at this time, so no report may end before. */
  readonly repairBeganMs: number;
  /** When the failure must have been told. Null if it may go unreported. */
  readonly dueMs: number | null;
  /** When its end must have been told. No report of it may begin later. */
  readonly overMs: number;
}

type Span = readonly [fromMs: number, untilMs: number];
type Times = Omit<Fault, 'kind' | 'names' | 'note'>;

/** Returns every real failure, with the deadlines of this channel, in the order of their beginnings. */
export function realFailures(run: SavedRun, channel: Channel): Failure[] {
  const { servers, clients, jobLateAfterMs } = run.setup;
  // An upgrade restarts an agent. That can delay reports, but it is no failure.
  const interruptions = run.faults.filter(({ kind }) =>
    ['kill', 'power cut', 'split', 'upgrade'].includes(kind),
  );
  const hostFaults = interruptions.filter(({ kind }) => kind !== 'upgrade');
  const serversOf = ({ names }: Fault) => names.filter((name) => servers.includes(name));
  const serverFaults = hostFaults.filter((fault) => serversOf(fault).length > 0);
  const isQuorumLost = (fault: Fault) => 2 * serversOf(fault).length > servers.length;
  const isOfAll = ({ names }: Fault) => names.length === servers.length + clients.length;
  const during = (faults: readonly Fault[], afterMs: number) =>
    faults.map(({ beganMs, repairedMs }): Span => [beganMs, repairedMs + afterMs]);
  const elections = (afterMs: number) =>
    interruptions
      .filter((fault) => serversOf(fault).length > 0)
      .map(({ beganMs, doneMs }): Span => [beganMs, doneMs + waits.electionMs + afterMs]);
  const noQuorum = during(hostFaults.filter(isQuorumLost), waits.afterNoQuorumMs);
  const delays = [
    ...elections(0),
    ...noQuorum,
    ...(channel === 'webhook' ? during(hostFaults.filter(isOfAll), waits.afterPowerCutOfAllMs) : []),
  ];
  const unconfirmedClock = during(hostFaults.filter(isOfAll), waits.unconfirmedClockMs);
  const failures: Failure[] = [];

  /**
   * In `unseen`, nobody observes the subject. In `delayed`, the subject is observed, but the result cannot be
   * told yet.
   */
  const add = (
    subject: string,
    cause: string,
    times: Times,
    unseen: Span[] | 'optional',
    delayed: Span[],
  ) => {
    const isLasting =
      unseen !== 'optional' && after(times.doneMs, toldWithinMs, unseen) <= times.repairBeganMs;
    const allWaits = [...(unseen === 'optional' ? [] : unseen), ...delayed];
    failures.push({
      subject,
      cause,
      fromMs: times.beganMs,
      repairBeganMs: times.repairBeganMs,
      dueMs: isLasting ? after(times.doneMs, toldWithinMs, allWaits) : null,
      overMs: after(times.repairedMs, toldWithinMs, delayed),
    });
  };
  /** The times in which the result of a check on this host does not exist, or does not reach the servers. */
  const waitsOfChecks = (host: string) => {
    const own = interruptions.filter(({ names }) => names.includes(host));
    const restarts = own.filter(({ kind }) => kind !== 'split');
    return { unseen: during(restarts, waits.startPeriodMs), delayed: [...delays, ...during(own, 0)] };
  };

  for (const fault of hostFaults) {
    for (const host of fault.names) {
      // An agent that was only cut off has run, and so reports no absence.
      const isSeen =
        fault.kind === 'split' || after(fault.doneMs, toldWithinMs, delays) <= fault.repairBeganMs;
      add(subjects.host(host), fault.kind, fault, [], isSeen ? delays : [...delays, ...unconfirmedClock]);
      if (clients.includes(host))
        add(subjects.service(`shop-${host}`), fault.kind, fault, 'optional', waitsOfChecks(host).delayed);
      else add(subjects.check(host, '_server_voter'), fault.kind, fault, 'optional', delays);
    }
    // A server that is cut off cannot tell that from a lost quorum. After a power cut, each server that waits
    // for the others may send it.
    const senders = isQuorumLost(fault) ? servers : fault.kind === 'split' ? serversOf(fault) : [];
    for (const [index] of senders.entries()) {
      const beganMs = fault.beganMs + quorumLostAfterMs.earliest;
      const doneMs = fault.doneMs + quorumLostAfterMs.latest;
      const mustBeTold = channel === 'webhook' && index === 0 && isQuorumLost(fault) && !isOfAll(fault);
      const dueMs = mustBeTold && doneMs + toldWithinMs <= fault.repairBeganMs ? doneMs + toldWithinMs : null;
      // Only the same server sends `quorum_back`, and the next fault may hit that server.
      const overMs = after(fault.repairedMs, toldWithinMs, [...delays, ...during(serverFaults, 0)]);
      failures.push({
        subject: subjects.quorum,
        cause: fault.kind,
        fromMs: beganMs,
        repairBeganMs: fault.repairBeganMs,
        dueMs,
        overMs,
      });
    }
  }

  for (const fault of run.faults.filter(({ kind }) => kind === 'service failure')) {
    const host = fault.names[0]!;
    const { unseen, delayed } = waitsOfChecks(host);
    add(subjects.check(host, `service:shop-${host}`), fault.kind, fault, unseen, delayed);
    // The service has only this instance. The webhook is told of the check instead.
    add(subjects.service(`shop-${host}`), fault.kind, fault, 'optional', delayed);
  }

  const jobsUnseen = [...noQuorum, ...elections(waits.storedReportsMs)];
  const jobsDelayed = [...during(hostFaults.filter(isQuorumLost), 0), ...elections(0)];
  // A report that an agent has only stored may stay there if that host fails before there is a leader again.
  const hasArrived = ({ status, host, sentMs }: JobReport) =>
    status === 200 ||
    (status === 202 &&
      !hostFaults.some(
        ({ names, beganMs, repairedMs }) =>
          names.includes(host) && repairedMs > sentMs && beganMs < after(sentMs, toldWithinMs, noQuorum),
      ));
  for (const job of new Set(run.jobReports.map((report) => report.job))) {
    // A pause that still lasts at the end of the run counts until that end.
    const end = { job, host: '', sentMs: run.endedMs, answeredMs: run.endedMs, status: 200 };
    const attempts = [...run.jobReports.filter((report) => report.job === job), end];
    const arrived = attempts.filter(hasArrived);
    for (const [index, next] of arrived.entries()) {
      const last = arrived[index - 1];
      if (last === undefined || next.answeredMs - last.sentMs < jobLateAfterMs) continue;
      // The other attempts may have arrived too. So the job was surely late only in the longest pause between
      // two attempts.
      const between = attempts.slice(attempts.indexOf(last), attempts.indexOf(next) + 1);
      const pauses = between.slice(1).map(({ sentMs }, at): Span => [between[at]!.answeredMs, sentMs]);
      const [pauseFromMs, repairBeganMs] = pauses.reduce((a, b) => (b[1] - b[0] > a[1] - a[0] ? b : a));
      // The time of the cluster stands still without a quorum.
      const doneMs = after(pauseFromMs, jobLateAfterMs, noQuorum);
      const times = {
        beganMs: last.sentMs + jobLateAfterMs,
        doneMs,
        repairBeganMs,
        repairedMs: next.answeredMs,
      };
      add(subjects.check(job, 'run'), 'no report', times, jobsUnseen, jobsDelayed);
    }
  }
  return failures.sort((a, b) => a.fromMs - b.fromMs);
}

/** Returns the time until which the driver must listen, so that every failure and every recovery is due. */
export function lastDeadlineMs(run: SavedRun): number {
  const failures = channels.flatMap((channel) => realFailures(run, channel));
  return Math.max(
    // A clock step or an upgrade is no failure, but could cause a false report.
    ...run.faults.map(({ repairedMs }) => repairedMs + toldWithinMs),
    ...failures.map(({ dueMs, overMs }) => Math.max(dueMs ?? 0, overMs)),
  );
}

/**
 * Returns the moment at which `durationMs` has passed since `fromMs`, if the time in `spans` does not count.
 */
function after(fromMs: number, durationMs: number, spans: readonly Span[]): number {
  let nowMs = fromMs;
  let leftMs = durationMs;
  for (const [spanFromMs, spanUntilMs] of spans.toSorted((a, b) => a[0] - b[0])) {
    if (spanFromMs >= nowMs + leftMs) break;
    leftMs -= Math.max(0, spanFromMs - nowMs);
    nowMs = Math.max(nowMs, spanUntilMs);
  }
  return nowMs + leftMs;
}
