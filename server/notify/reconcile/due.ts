/** Which problems a receiver should know and does not. */
import type { Severity } from '../../../proto/schema/notify/settings.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { earliest, never } from '../now.ts';
import { activeRecipients, defaultDelayMs, type Recipient, waitMsOf } from '../routing.ts';
import { hasParent } from '../suppression/dependencies.ts';
import type { Membership, Pass } from './pass.ts';
import type { Due, Progress } from './types.ts';

/** A problem with `depends_on` waits at least this long, because the failure of its parent may be detected later. */
export const beforeParentMs = 10_000;
/** After its parent has recovered, a problem has this time to recover too. */
const afterParentMs = 30_000;

/** A failure that the receiver has to be told. */
export interface News {
  readonly problem: Problem;
  /** Worse than that of the problem if it has improved before it could be notified. */
  readonly severity: Severity;
  readonly recipient: Recipient;
  /** Cluster time since which it is due. */
  readonly atClusterMs: number;
  /** Set if the receiver knows it as a warning, or as acknowledged. */
  readonly known?: Membership | undefined;
}

export interface FoundNews {
  readonly news: readonly News[];
  /** When problems became due or will, whether notified or not. It shows how fast nodes are failing. */
  readonly times: ReadonlyArray<Pick<News, 'problem' | 'severity' | 'atClusterMs'>>;
}

/** Null for a problem whose end an earlier call has dealt with. */
export function progressOf(pass: Pass, problem: Problem): Progress | null {
  const before = pass.before.progress.get(problem.id);
  const isOpen = problem.ended === null;
  if (!isOpen && before === undefined && !isUnseen(pass, problem)) return null;
  const suppression = pass.suppression(problem);
  const earlier = before?.suppressedBy ?? (problem.isMarked && isUnseen(pass, problem) ? 'silence' : null);
  const isGone =
    !isOpen || problem.paused === 'deregistered' || (problem.kind === 'service' && problem.paused !== '');
  // What was suppressed until its end or deregistration stays so. The problem itself says whether it outlasted its start period.
  const suppressedBy = suppression?.kind ?? (isGone && earlier !== 'start_period' ? earlier : null);
  const isAcknowledged = pass.acknowledgedBy(problem) !== null;
  const isReleased =
    suppressedBy === null && (earlier !== null || (before?.isAcknowledged && !isAcknowledged));
  const graceMs = earlier === 'parent' ? afterParentMs : 0;
  return {
    severity: isOpen ? problem.severity : null,
    suppressedBy,
    isAcknowledged,
    releasedClusterMs: isReleased ? pass.now.clusterMs + graceMs : (before?.releasedClusterMs ?? null),
    parent: suppression?.parent?.name ?? before?.parent ?? '',
    due: [],
    ended: isOpen ? null : problem,
  };
}

/** It began to fail, or became critical, after the previous call. */
function isUnseen({ input }: Pass, { severityOffset }: Problem): boolean {
  return severityOffset > input.previous.offset;
}

/** At most one for each node, check and service. `memberships` are those of this receiver. */
export function findNews(
  pass: Pass,
  receiver: string,
  memberships: ReadonlyMap<string, readonly Membership[]>,
): FoundNews {
  const news = new Map<string, News>();
  const times: Array<FoundNews['times'][number]> = [];
  for (const [id, progress] of pass.progress) {
    const problem = pass.problems.get(id)!;
    const all = memberships.get(problem.key) ?? [];
    const known = all.find(({ member }) => member.severity === 'critical') ?? all[0];
    const due = dueOf(pass, problem, receiver, known);
    if (due === null) continue;
    const { severity, atClusterMs } = due;
    times.push({ problem, severity, atClusterMs });
    if (!pass.hasReached(atClusterMs)) continue;
    const earlier = news.get(problem.key);
    // While a notification waits, one past failure stands for the later ones. Otherwise they would have no limit.
    if (earlier?.severity === severity && problem.ended !== null && earlier.atClusterMs < atClusterMs)
      continue;
    pass.progress.set(id, { ...progress, due: [...progress.due, due] });
    if (due.isNotified || earlier !== undefined || isEnding(problem, known)) continue;
    news.set(problem.key, {
      problem,
      severity,
      atClusterMs,
      known,
      recipient: pass.recipient(problem, receiver, severity)!,
    });
  }
  return { news: [...news.values()], times };
}

/** The incident is about an earlier problem, and this call resolves it. */
function isEnding(problem: Problem, known: Membership | undefined): boolean {
  if (known === undefined || known.member.current !== null) return false;
  return (
    known.incident.kind === 'single' && known.member.flapping === 'no' && known.member.problem !== problem.id
  );
}

/** The worst severity that is due or notified; otherwise when the current one will be due. */
function dueOf(pass: Pass, problem: Problem, receiver: string, known: Membership | undefined): Due | null {
  const { clusterMs } = pass.now;
  const { severityOffset } = problem;
  const progress = pass.before.progress.get(problem.id);
  const before = progress?.due.find((due) => due.receiver === receiver);
  const wasCritical = problem.severity === 'warning' && problem.criticalSinceWallMs !== null;
  for (const severity of wasCritical ? (['critical', 'warning'] as const) : [problem.severity]) {
    const isCurrent = problem.ended === null && severity === problem.severity;
    const same = before?.severity === severity ? before : undefined;
    const isWaiting = same?.isNotified === false;
    const wasNotified = same?.isNotified === true && same.severityOffset === severityOffset;
    // It was over before this call could see it last, for example while there was no leader.
    const isMissed = !wasNotified && (progress?.severity === severity || isUnseenAs(pass, problem, severity));
    if (!isCurrent && !isWaiting && !isMissed) continue;
    if (knows(pass, problem, severity, known))
      return { receiver, severity, severityOffset, atClusterMs: same?.atClusterMs ?? -1, isNotified: true };
    const readyClusterMs = readyClusterMsOf(pass, problem, receiver, severity);
    if (readyClusterMs === never || (!isCurrent && readyClusterMs > clusterMs)) continue;
    const atClusterMs =
      isWaiting && readyClusterMs <= clusterMs ? same.atClusterMs : Math.max(readyClusterMs, clusterMs);
    return { receiver, severity, severityOffset, atClusterMs, isNotified: false };
  }
  return null;
}

function isUnseenAs(pass: Pass, problem: Problem, severity: Severity): boolean {
  if (!isUnseen(pass, problem)) return false;
  if (severity === problem.severity) return true;
  // A problem that returns as a warning still has the critical time of its earlier failures.
  return (
    problem.offset > pass.input.previous.offset ||
    pass.before.progress.get(problem.id)?.severity === 'warning'
  );
}

function knows(pass: Pass, problem: Problem, severity: Severity, known: Membership | undefined): boolean {
  if (known === undefined || isEnding(problem, known)) return false;
  const { member } = known;
  if (member.isAcknowledged && problem.ended === null && pass.acknowledgedBy(problem) === null) return false;
  return member.severity === 'critical' || severity === 'warning';
}

/** Cluster time from which the receiver should know the problem with this severity; `never` if waiting is not enough. */
export function readyClusterMsOf(pass: Pass, problem: Problem, receiver: string, severity: Severity): number {
  const recipient = pass.recipient(problem, receiver, severity);
  const progress = pass.progress.get(problem.id);
  if (recipient === undefined || progress?.suppressedBy !== null) return never;
  if (pass.acknowledgedBy(problem) !== null || notifiedCause(pass, problem, recipient) !== undefined)
    return never;
  // Its instances are gone or in maintenance. What is still wrong with them is a problem of its own.
  if (problem.kind === 'service' && problem.paused !== '') return never;
  const { route, escalatesAfterMs } = recipient;
  const isCurrent = problem.ended === null && severity === problem.severity;
  // Nobody could have acknowledged a failure that was over before it was notified.
  if (escalatesAfterMs > 0 && !isCurrent && !wasDue(pass, problem, receiver)) return never;
  const leftMs = Math.max(
    delayLeftMs(pass, problem, recipient, severity) + (isCurrent ? 0 : route.groupWaitMs),
    stoppingLeftMs(pass, problem, recipient),
  );
  const lastedClusterMs = leftMs > 0 && problem.paused !== '' ? never : pass.now.clusterMs + leftMs;
  // An incident that stays open escalates, however short each of its failures is.
  const openedClusterMs = earliest(
    escalatesAfterMs > 0 ? pass.memberships(problem) : [],
    ({ incident, member }) =>
      member.severity === severity && route.receivers.includes(incident.receiver)
        ? member.notifiedClusterMs
        : never,
  );
  const releasedClusterMs = progress.releasedClusterMs ?? -never;
  return Math.max(
    Math.min(lastedClusterMs, openedClusterMs + escalatesAfterMs),
    releasedClusterMs + escalatesAfterMs,
  );
}

/** Earlier failures have used up the delay, but the newest one may be a part of stopping the instance. */
function stoppingLeftMs(pass: Pass, problem: Problem, { receiver, delayMs }: Recipient): number {
  const { failingMs, earlierMs } = problem;
  if (earlierMs === 0 || wasDue(pass, problem, receiver)) return -never;
  return Math.min(delayMs, defaultDelayMs) - (failingMs - earlierMs);
}

function wasDue({ before }: Pass, { id }: Problem, receiver: string): boolean {
  return before.progress.get(id)?.due.some((due) => due.receiver === receiver && !due.isNotified) === true;
}

/** How much longer the problem has to last. Its time as a warning counts only for a route that also selects warnings. */
function delayLeftMs(pass: Pass, problem: Problem, recipient: Recipient, severity: Severity): number {
  const { route, delayMs, escalatesAfterMs } = recipient;
  const { failingMs, criticalMs } = problem;
  const waitsForParent =
    problem.ended === null && problem.paused === '' && hasParent(pass.input.state.catalog, problem);
  const failingLeftMs = Math.max(delayMs + escalatesAfterMs, waitsForParent ? beforeParentMs : 0) - failingMs;
  if (severity === 'warning') return failingLeftMs;
  const selectsWarnings = route.match.severity?.includes('warning') ?? true;
  const criticalMinMs = selectsWarnings ? Math.min(delayMs, defaultDelayMs) : delayMs + escalatesAfterMs;
  return Math.max(failingLeftMs, criticalMinMs - criticalMs);
}

/** A cause of a service's problem that the receiver gets no later. A route that asks for services gets both. */
export function notifiedCause(pass: Pass, problem: Problem, recipient: Recipient): Problem | undefined {
  if (problem.causes.length === 0) return undefined;
  const recipients = activeRecipients(pass.recipients(problem), recipient.receiver, pass.now.wallMs);
  if (recipients.some(({ route }) => route.match.kind !== undefined)) return undefined;
  return decisiveCauses(pass, problem).find((cause) => {
    const isOver = problem.ended !== null;
    const other = pass.recipient(cause, recipient.receiver, isOver ? 'critical' : cause.severity);
    if (other === undefined || waitMsOf(other) > waitMsOf(recipient)) return false;
    if (isOver || pass.memberships(cause).some(({ incident }) => incident.receiver === recipient.receiver))
      return true;
    if (cause.ended !== null || cause.paused !== '' || pass.suppression(cause) !== null) return false;
    // It may be a part of stopping the instance.
    if (!pass.hasReached(pass.now.clusterMs + defaultDelayMs - cause.failingMs)) return true;
    // Causes can follow each other so that none of them outlasts its delay.
    const ownLeftMs = Math.max(0, delayLeftMs(pass, problem, recipient, 'critical'));
    return delayLeftMs(pass, cause, other, cause.severity) <= ownLeftMs + beforeParentMs;
  });
}

/** The cause with which the service went down, and later ones. A message about an earlier one did not tell of that. */
function decisiveCauses(pass: Pass, problem: Problem): Problem[] {
  const causes = pass.causes(problem);
  const sinceWallMs = (cause: Problem) => cause.criticalSinceWallMs ?? cause.sinceWallMs;
  const earlier = causes.filter(
    (cause) => cause.severityOffset <= problem.severityOffset && pass.suppression(cause) === null,
  );
  const fromWallMs = Math.max(...earlier.map(sinceWallMs)) - defaultDelayMs;
  return causes.filter((cause) => sinceWallMs(cause) >= fromWallMs);
}
