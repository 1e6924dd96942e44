/**
 * Creates the follow-up notifications for problems that a receiver already knows: recoveries,
 * acknowledgements and reminders. Times are cluster time.
 */

import { isRemoteHost } from '../../../../proto/schema/catalog.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { rowsOf } from '../../../state/fsm/problems/state.ts';
import { endedChecksText } from '../../../state/fsm/sites/texts.ts';
import type { Incident, Member } from '../../../state/fsm/tables/notify.ts';
import { memberBytes, shortOutput } from '../../alert-list.ts';
import { never } from '../../now.ts';
import { stillFailingText } from '../../word/context-text.ts';
import { downMsOf } from '../../word/message-text.ts';
import { activeRecipients } from '../routing/routing.ts';
import { lastingMs } from '../suppression/flapping.ts';
import { confirmedMembers } from '../suppression/lost-history.ts';
import {
  alertOf,
  asListed,
  changedWallMsOf,
  contentOf,
  contentWithCauses,
  endKindOf,
  failingContent,
  hasImproved,
  newNotificationOf,
  notify,
} from './content.ts';
import { continuesWithNextProblem } from './due.ts';
import type { IndexedIncident } from './incident-index.ts';
import { inputOf } from './inputs.ts';
import type { MemberSummary } from './member-summary.ts';
import type { Pass } from './pass.ts';
import type { ReceiverInput } from './types.ts';
import { endWaitMs, toldWarning } from './warnings.ts';

/** Time without a status change after which a check or node stops counting as flapping. */
const steadyMs = 300_000;
/**
 * The least time between a correction and the notification before it. Outages that share an incident and
 * improve to warnings also wait this long for each other.
 */
const correctionMs = 30_000;
/**
 * How long to collect recoveries before sending `partly_resolved` for an incident that combines problems from
 * several routes. Other incidents use the `group_interval` of their route.
 */
const combinedIntervalMs = 60_000;
/**
 * Limits how long the `partly_resolved` notification is postponed while more nodes or checks of an incident
 * keep recovering. The limit is a multiple of `group_interval`: with an interval of one minute, the
 * notification is sent at most 5 minutes after the first recovery.
 */
const recoveryIntervalsMax = 5;
/** The recovery of a remote host waits this long for the host's journal, so that it can list ended failures. */
const journalMs = 5_000;

type Head = Omit<Incident, 'members'>;

/**
 * Brings the stored state of a node, check or service in an open incident (its `current` and `alert` fields)
 * up to date with the current problems. Returns the same object if nothing has changed.
 */
export function currentMember(pass: Pass, receiver: ReceiverInput, incident: Head, member: Member): Member {
  const current = withWarning(pass, receiver, withCurrentProblem(pass, receiver, incident, member));
  return receiver.staysAcknowledged ? withoutEndedAcknowledgement(pass, current) : current;
}

/** Completes a warning that was told before the upgrade to 1.4. A backup of 1.4 can still hold one. */
function withWarning(pass: Pass, { name }: ReceiverInput, member: Member): Member {
  if (member.severity !== 'warning' || member.current !== 'warning' || member.warning) return member;
  return { ...member, warning: toldWarning(pass, problemOf(pass, member), name) };
}

/**
 * Makes PagerDuty page again after an acknowledgement has expired. PagerDuty never pages again for an
 * incident that was acknowledged, so this function marks the failure as ended in the old incident and removes
 * its link to the problem. The problem then opens a new incident.
 */
function withoutEndedAcknowledgement(pass: Pass, member: Member): Member {
  if (!member.isAcknowledged || member.current === null) return member;
  const problem = problemOf(pass, member);
  if (pass.acknowledgedBy(problem) !== null || pass.suppression(problem) !== null) return member;
  const alert = { ...member.alert, resolvedWallMs: pass.now.wallMs };
  return { ...member, key: '', problem: '', current: null, flapping: 'no', alert };
}

/** Whether a warning has left its incident, because the receiver got it as critical in another incident. */
function hasMoved(pass: Pass, incident: Head, member: Member, problem: Problem): boolean {
  if (member.severity !== 'warning') return false;
  return pass
    .memberships(problem)
    .some(
      (other) =>
        other.incident.receiver === incident.receiver &&
        other.member.severity === 'critical' &&
        other.member.current !== null,
    );
}

/** Whether the failure that the receiver was told of has ended. An outage also ends with a warning. */
function isOver(member: Pick<Member, 'severity' | 'current'>): boolean {
  return member.current === null || hasImproved(member);
}

function withCurrentProblem(
  pass: Pass,
  { isForPeople }: ReceiverInput,
  incident: Head,
  member: Member,
): Member {
  const { receiver, kind } = incident;
  const { clusterMs, wallMs } = pass.now;
  const own = pass.problem(member.problem);
  const newest = pass.newest(member.key);
  const continues = own === undefined || continuesWithNextProblem(incident, member);
  const problem = continues && newest?.ended === null && !newest.isStarting ? newest : own;
  // An open problem counts as ended for this receiver if no route selects its new severity. For example, the
  // problem is now a warning and the receiver gets only critical problems. A mass failure must end for all
  // its members together, so a warning that remains of it is told by itself.
  const isSelected = (open: Problem) =>
    open.severity === member.severity ||
    ((kind !== 'combined' || open.severity === 'critical') &&
      pass.recipients(open).some((recipient) => recipient.receiver === receiver));
  // While an outage is flapping, the warnings in between are recoveries that are not told yet.
  const isBetweenOutages = (open: Problem) =>
    member.flapping !== 'no' &&
    hasImproved({ severity: member.severity, current: open.severity }) &&
    (member.current === 'critical' || !pass.hasReached(member.changedClusterMs + steadyMs));
  const isMoved = problem !== undefined && hasMoved(pass, incident, member, problem);
  const isOpen = problem?.ended === null && !isMoved && isSelected(problem) && !isBetweenOutages(problem);
  const current = isOpen ? problem.severity : null;
  if (current === member.current && problem === undefined) return member;
  const isNowOver = isOver({ severity: member.severity, current });
  const isHidden = problem === undefined || (!isNowOver && pass.suppression(problem) !== null);
  // A message about other warnings of the group must not tell of an outage that is suppressed.
  const staysWarning = isHidden && member.severity === 'warning' && current === 'critical';
  const status = staysWarning ? 'warning' : (problem?.ended?.status ?? problem?.status ?? '');
  const isSame =
    current === member.current &&
    status === member.alert.status &&
    problem?.id === member.problem &&
    !isMoved;
  const hasTurned = isNowOver !== isOver(member);
  // The times of the problem include its warnings, which must not lengthen an outage that is over.
  const hadWarning = problem?.severity === 'warning' || (problem && problem.failingMs > problem.criticalMs);
  const keepsTimes = hadWarning && member.severity === 'critical' && isOver(member);
  const goodMs = (member.alert.healthyMs ?? 0) + (hasTurned ? clusterMs - member.changedClusterMs : 0);
  const earlierHealthyMs = keepsTimes
    ? goodMs - (problem.healthyMs ?? 0)
    : healthyMsBefore(problem, member, own);
  const healthyMs = problem ? earlierHealthyMs + (problem.healthyMs ?? 0) : (member.alert.healthyMs ?? 0);
  if (isSame && healthyMs === (member.alert.healthyMs ?? 0)) return member;
  if (hasTurned) pass.countChange(receiver, member.key, member.severity);
  const output = isHidden ? member.alert.output : shortOutput(currentOutput(problem), kind);
  const endWallMs = keepsTimes ? changedWallMsOf(pass, member) : (problem?.ended?.atWallMs ?? wallMs);
  const resolvedWallMs = current === null ? Math.max(endWallMs, member.alert.sinceWallMs) : null;
  // Correct the start time in the alert when a host returns, because its agent may report that the host went
  // away earlier than the servers had noticed. For a reopened problem, that correction has reduced its
  // healthy time.
  const unnoticedMs = Math.max(0, -healthyMs);
  const realStartWallMs =
    status === 'alive' && earlierHealthyMs >= 0 ? problem!.sinceWallMs : Number.POSITIVE_INFINITY;
  const sinceWallMs = Math.min(member.alert.sinceWallMs - unnoticedMs, realStartWallMs);
  const isSteady =
    clusterMs - member.changedClusterMs >= steadyMs ||
    status === '' ||
    status === 'left' ||
    member.alert.status === 'missing';
  return {
    ...member,
    problem: problem?.id ?? member.problem,
    alert: {
      ...member.alert,
      status,
      output,
      sinceWallMs,
      resolvedWallMs,
      healthyMs: healthyMs + unnoticedMs,
    },
    earlierHealthyMs: earlierHealthyMs + unnoticedMs,
    current,
    changedClusterMs: hasTurned ? clusterMs : member.changedClusterMs,
    flapping: isSteady ? 'no' : member.flapping,
    // A program must close the warning that has moved. A person would take that message, which a chat shows
    // in green right after the critical one, for a recovery. The critical incident reports the real end. The
    // member loses its link to the check, so that the next warning of that check is notified as a new one.
    ...(isMoved && { notifiesEnd: member.notifiesEnd && !isForPeople, key: '', problem: '' }),
  };
}

/**
 * Returns for how many milliseconds a member of an incident was healthy before `problem` began. That is more
 * than zero only if the member had other problems before. `previous` is the problem that the member has
 * referred to until now.
 */
function healthyMsBefore(
  problem: Problem | undefined,
  member: Member,
  previous: Problem | undefined,
): number {
  if (problem === undefined || problem.id === member.problem) return member.earlierHealthyMs ?? 0;
  const endWallMs = member.alert.resolvedWallMs ?? previous?.ended?.atWallMs ?? problem.sinceWallMs;
  return (member.alert.healthyMs ?? 0) + Math.max(0, problem.sinceWallMs - endWallMs);
}

/**
 * Returns the check output to show in a notification about a problem. If the problem has ended without a new
 * output, returns the last failure text with the prefix "Before:", so that nobody mistakes that text for the
 * current state. For a node that was missing, the old text is left out, because its advice on retiring the
 * node no longer applies.
 */
function currentOutput({ ended, output, status }: Problem): string {
  if (ended === null) return output;
  if (ended.output !== '' || ended.status === 'passing') return ended.output;
  return output === '' || status === 'missing' ? '' : `Before: ${output}`;
}

/**
 * Returns the problem that an entry of an incident refers to. Call it only for an entry that is still
 * failing, because only then does the problem always exist.
 */
function problemOf(pass: Pass, member: Member): Problem {
  return pass.problem(member.problem)!;
}

/** Returns what one member, in its current state, means for the follow-up notifications of its incident. */
export function summaryOf(pass: Pass, incident: Head, member: Member): MemberSummary {
  const { severity, current, flapping, changedClusterMs, alert, isAcknowledged } = member;
  const isFailing = current !== null;
  const endClusterMs = changedClusterMs + endWaitMs(member);
  const isRecovered =
    !isFailing &&
    (endClusterMs === changedClusterMs || pass.hasReached(endClusterMs)) &&
    (!isRemoteReturn(pass, alert) || pass.hasReached(changedClusterMs + journalMs)) &&
    (flapping === 'no' || isDeregistered(pass, alert) || pass.hasReached(changedClusterMs + steadyMs));
  return {
    recovered: isRecovered ? 1 : 0,
    firstRecoveryClusterMs: isRecovered ? endClusterMs : never,
    lastRecoveryClusterMs: isRecovered ? endClusterMs : -never,
    recoveryIntervalMs: isFailing ? recoveryIntervalMsOf(pass, incident, member) : null,
    needsAttention: isFailing && needsAttention(pass, member),
    hasAcknowledged: isAcknowledged,
    hasNewAcknowledgement:
      severity === current && !isAcknowledged && pass.acknowledgedBy(problemOf(pass, member)) !== null,
    hasCritical: severity === 'critical' && current !== 'warning',
    outdatedClusterMs: isFailing ? outdatedClusterMsOf(pass, incident, member) : never,
    repeatMs: isFailing ? repeatMsOf(pass, incident, member) : never,
    addedClusterMs: member.notifiedClusterMs,
    bytes: incident.kind === 'single' ? 0 : memberBytes(member),
  };
}

function recoveryIntervalMsOf(pass: Pass, { kind, receiver }: Head, member: Member): number {
  const route = kind === 'group' ? pass.recipient(problemOf(pass, member), receiver)?.route : undefined;
  return route?.groupIntervalMs || combinedIntervalMs;
}

/** Returns the members for whose summary `fits` is true. Call it only when a notification is due. */
function membersWith(
  { incident, summaries }: IndexedIncident,
  fits: (summary: MemberSummary) => boolean,
): Member[] {
  return incident.members.filter((_, position) => fits(summaries.get(position)));
}

function failingOf({ members }: Incident): Member[] {
  return members.filter(({ current }) => current !== null);
}

/**
 * Creates at most one follow-up notification for the incident. Returns the updated incident, or null if the
 * incident can be deleted.
 */
export function followUp(pass: Pass, receiver: ReceiverInput, holder: IndexedIncident): Incident | null {
  const { incident, summary } = holder;
  const isWaiting = receiver.outbox.isWaiting(incident.lane);
  if (incident.hasEnded) {
    if (!isWaiting) refresh(pass, receiver, incident);
    return pass.hasReached(incident.notifiedClusterMs + receiver.refreshResolvedMs) ? null : incident;
  }
  // Create no further notification for an incident that combines many problems while its previous
  // notification is still queued. This keeps the queue short when the receiver is down.
  if (isWaiting && incident.kind === 'combined') return incident;
  if (summary.recovered === incident.members.length) return resolve(pass, receiver, incident);
  // The end of an outage is told at once, whether the check is passing or a warning afterwards.
  if (incident.kind === 'single' && hasImproved(incident.members[0]!)) return correct(pass, holder);
  const next = acknowledge(pass, holder);
  if (next !== null || isWaiting) return next ?? incident;
  const correctsClusterMs = Math.max(summary.outdatedClusterMs, incident.notifiedClusterMs + correctionMs);
  const changed =
    resolvePartly(pass, holder) ??
    (pass.hasReached(correctsClusterMs) ? correct(pass, holder) : repeat(pass, holder));
  if (changed === null) refresh(pass, receiver, incident);
  return changed ?? incident;
}

/**
 * Whether the service instance of this alert was deregistered. The incident of a flapping check then ends at
 * once, without the usual 5 minutes of waiting for the flapping to stop. A later message that the check is
 * steady again would seem to be about the instance that replaced the deregistered instance.
 */
function isDeregistered({ input, inputs }: Pass, { node, service }: Member['alert']): boolean {
  if (node !== '') inputs.add(inputOf('nodeSettings', node));
  const { catalog } = input.state;
  return (
    service !== '' && catalog.node(node)?.state === 'alive' && catalog.service(node, service) === undefined
  );
}

function isRemoteReturn({ input }: Pass, { node, status }: Member['alert']): boolean {
  return status === 'alive' && isRemoteHost(input.state.catalog.node(node));
}

/** Adds the checks that failed and recovered while a remote host was unreachable to the text of its recovery. */
function withEndedChecks(pass: Pass, { kind }: Head, member: Member): Member {
  const { alert } = member;
  if (!isRemoteReturn(pass, alert)) return member;
  const offset = pass.problem(member.problem)?.severityOffset ?? alert.offset;
  const output = `${alert.output}\n${endedChecksText(rowsOf(pass.input.state, alert.node), offset)}`;
  return { ...member, alert: { ...alert, output: shortOutput(output.trim(), kind) } };
}

function resolve(pass: Pass, receiver: ReceiverInput, incident: Incident): Incident | null {
  const members = incident.members
    .filter(({ notifiesEnd }) => notifiesEnd)
    .map((member) => withEndedChecks(pass, incident, member));
  if (members.length === 0) return null;
  const content = contentOf(endKindOf(members), members);
  const ended = notify(pass, { ...incident, members, hasEnded: true }, content);
  return receiver.refreshResolvedMs > 0 ? ended : null;
}

/**
 * Sends `partly_resolved` when some nodes or checks of an incident have recovered while others still fail.
 * Without this notification, one host that stays down would hide the recovery of all other hosts.
 */
function resolvePartly(pass: Pass, holder: IndexedIncident): Incident | null {
  const { incident, summary } = holder;
  const intervalMs = summary.recoveryIntervalMs;
  if (intervalMs === null || summary.recovered === 0) return null;
  const dueClusterMs = Math.min(
    summary.lastRecoveryClusterMs + intervalMs,
    summary.firstRecoveryClusterMs + recoveryIntervalsMax * intervalMs,
  );
  if (!pass.hasReached(dueClusterMs)) return null;
  const recovered = membersWith(holder, (each) => each.recovered > 0);
  const failing = confirmedMembers(pass.input.state, failingOf(incident));
  const gone = new Set(recovered);
  const next = { ...incident, members: incident.members.filter((member) => !gone.has(member)) };
  const listed = recovered.filter(({ notifiesEnd }) => notifiesEnd);
  if (listed.length === 0) return next;
  const { severity, alerts, total } = contentOf('firing', failing);
  return notify(pass, next, {
    ...contentOf('partly_resolved', listed),
    severity: 'info',
    context: stillFailingText(
      pass.input.state.catalog,
      failing.map(({ alert }) => alert),
    ),
    open: { severity, alerts, total },
  });
}

/**
 * Tells the receiver that someone has acknowledged the incident. Sends nothing while any failure in the
 * incident is neither acknowledged nor suppressed.
 */
function acknowledge(pass: Pass, holder: IndexedIncident): Incident | null {
  const { incident, summary } = holder;
  if (!summary.hasNewAcknowledgement || summary.needsAttention) return null;
  const added = new Set(membersWith(holder, (each) => each.hasNewAcknowledgement));
  const [first] = added;
  const note = pass.acknowledgedBy(problemOf(pass, first!));
  // The state machine can forget an acknowledgement between two steps of a pass. The next pass then updates
  // the summary.
  if (note === null) return null;
  const members = incident.members.map((member) =>
    added.has(member) ? { ...member, isAcknowledged: true } : member,
  );
  const listed = members.filter(({ current }) => current !== null);
  return notify(
    pass,
    { ...incident, members },
    { ...contentOf('acknowledged', confirmedMembers(pass.input.state, listed)), note },
  );
}

function needsAttention(pass: Pass, member: Member): boolean {
  const problem = problemOf(pass, member);
  return pass.suppression(problem) === null && pass.acknowledgedBy(problem) === null;
}

/**
 * Returns from when on the last notification counts as untrue for a failing member; `never` if it is still
 * true.
 */
function outdatedClusterMsOf(pass: Pass, incident: Head, member: Member): number {
  const { severity, current, flapping, changedClusterMs } = member;
  if (hasImproved(member)) return changedClusterMs + correctionMs;
  if (flapping !== 'yes' || severity !== current) return never;
  const problem = problemOf(pass, member);
  const hasRoute = pass.recipients(problem).some(({ receiver }) => receiver === incident.receiver);
  const isOutsideHours = hasRoute && pass.recipient(problem, incident.receiver) === undefined;
  if (isOutsideHours || !needsAttention(pass, member)) return never;
  return changedClusterMs + lastingMs;
}

/**
 * Sends a correction when the last notification has become untrue: a critical problem is now only a warning,
 * or a flapping check now fails continuously.
 */
function correct(pass: Pass, holder: IndexedIncident): Incident {
  const { incident } = holder;
  const outdated = new Set(membersWith(holder, (each) => each.outdatedClusterMs <= pass.now.clusterMs));
  const members = incident.members.map((member): Member => {
    if (hasImproved(member)) return asListed(pass, incident.receiver, member);
    return outdated.has(member) ? { ...member, flapping: 'lasting' } : member;
  });
  const statesLength = (at: number) => hasImproved(incident.members[at]!);
  const listed = members
    .map((member, at) => {
      const criticalMs = downMsOf(member.alert, changedWallMsOf(pass, member));
      return statesLength(at) ? { ...member, alert: { ...member.alert, criticalMs } } : member;
    })
    .filter(({ current }) => current !== null);
  return notify(pass, { ...incident, members }, failingContent(pass, incident, listed));
}

/** Returns the interval of reminders for a failing member; `never` if it gets none. */
function repeatMsOf(pass: Pass, { receiver }: Head, member: Member): number {
  if (!needsAttention(pass, member)) return never;
  const recipients = activeRecipients(pass.recipients(problemOf(pass, member)), receiver, pass.now.wallMs);
  const direct = recipients.find(({ escalatesAfterMs }) => escalatesAfterMs === 0);
  const first = pass.recipient(problemOf(pass, member), receiver);
  return Math.min(direct?.route.repeatMs ?? never, first?.route.repeatMs ?? never);
}

function repeat(pass: Pass, { incident, summary }: IndexedIncident): Incident | null {
  if (!pass.hasReached(incident.notifiedClusterMs + summary.repeatMs)) return null;
  const members = incident.members.map((member) => asListed(pass, incident.receiver, member));
  const listed = failingOf({ ...incident, members }).map((member) =>
    needsAttention(pass, member)
      ? {
          ...member,
          alert: { ...member.alert, output: alertOf(problemOf(pass, member), incident.kind).output },
        }
      : member,
  );
  return notify(
    pass,
    { ...incident, members },
    { ...failingContent(pass, incident, listed), kind: 'repeat' },
  );
}

/**
 * Repeats the incident's current notification for a receiver that needs periodic repeats (Alertmanager). The
 * repeat is created every `refreshMs` after the newest notification, and also in a new leader's first pass.
 */
function refresh(pass: Pass, { refreshMs }: ReceiverInput, incident: Incident): void {
  if (refreshMs === null) return;
  const { notifiedClusterMs, hasEnded, members } = incident;
  const count = Math.floor((pass.input.previous.atClusterMs - notifiedClusterMs) / refreshMs);
  if (!pass.hasReached(notifiedClusterMs + (count + 1) * refreshMs)) return;
  // Alertmanager resolves every alert that the repeats leave out or show as ended.
  const stillWarns = { status: 'warning', resolvedWallMs: null };
  const open = members.map((each) =>
    endWaitMs(each) > 0 ? { ...each, alert: { ...each.alert, ...stillWarns } } : each,
  );
  const content = hasEnded ? contentOf('resolved', members) : contentWithCauses(pass, incident, open);
  pass.refreshes.push(newNotificationOf(pass, incident, content));
}
