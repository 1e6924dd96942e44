/** What a receiver is told about problems that it knows: recoveries, acknowledgements, reminders. Times are cluster time. */
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { Incident, Member } from '../../fsm/tables/notify.ts';
import { earliest, never } from '../now.ts';
import { activeRecipients } from '../routing.ts';
import { lastingMs } from '../suppression/flapping.ts';
import { stillFailingText } from '../text/context-text.ts';
import { alertOf, asListed, contentOf, failingContent, noticeOf, notify, shortOutput } from './content.ts';
import type { Pass } from './pass.ts';
import type { ReceiverInput } from './types.ts';

/** Flapping ends after this time without a change. */
const steadyMs = 300_000;
/** A critical problem is notified as a warning after this time, so that a value near its limit does not send every change. */
const improvedMs = 30_000;
/** In place of `group_interval`, for problems of several routes. */
const combinedIntervalMs = 60_000;
/** While members keep recovering, `partly_resolved` waits for at most this number of intervals. */
const recoveryIntervalsMax = 5;

/** Sets `current` and `alert` of the members from the problems. Returns the same object if nothing has changed. */
export function withCurrentState(pass: Pass, receiver: ReceiverInput, incident: Incident): Incident {
  if (incident.hasEnded) return incident;
  const members = incident.members
    .map((member) => currentMember(pass, incident, member))
    .map((member) => (receiver.staysAcknowledged ? withoutEndedAcknowledgement(pass, member) : member));
  return members.every((member, n) => member === incident.members[n]) ? incident : { ...incident, members };
}

/** Ends the member and detaches it from its problem, which then opens a new incident. */
function withoutEndedAcknowledgement(pass: Pass, member: Member): Member {
  if (!member.isAcknowledged || member.current === null) return member;
  const problem = problemOf(pass, member);
  if (pass.acknowledgedBy(problem) !== null || pass.suppression(problem) !== null) return member;
  const alert = { ...member.alert, resolvedWallMs: pass.now.wallMs };
  return { ...member, key: '', problem: '', current: null, flapping: 'no', alert };
}

function currentMember(pass: Pass, { receiver, kind }: Incident, member: Member): Member {
  const { clusterMs, wallMs } = pass.now;
  const own = pass.problems.get(member.problem);
  const newest = pass.newest.get(member.key);
  // While its recovery is not notified, the next failure continues it.
  const continues = own === undefined || kind !== 'single' || member.flapping !== 'no';
  const problem = continues && newest?.ended === null && !newest.isStarting ? newest : own;
  // For example, it is a warning now, and the receiver gets only critical problems.
  const isSelected = (open: Problem) =>
    open.severity === member.severity ||
    pass.recipients(open).some((recipient) => recipient.receiver === receiver);
  const current = problem?.ended === null && isSelected(problem) ? problem.severity : null;
  if (current === member.current && problem === undefined) return member;
  const status = problem?.ended?.status ?? problem?.status ?? '';
  const isSame =
    current === member.current && status === member.alert.status && problem?.id === member.problem;
  if (isSame) return member;
  if ((current === null) !== (member.current === null)) pass.countChange(receiver, member.key);
  const isHidden = problem === undefined || (current !== null && pass.suppression(problem) !== null);
  const output = isHidden ? member.alert.output : shortOutput(currentOutput(problem), kind);
  const resolvedWallMs =
    current === null ? Math.max(problem?.ended?.atWallMs ?? wallMs, member.alert.sinceWallMs) : null;
  // A host that returns may say that it went away earlier than the servers knew.
  const realStartWallMs = status === 'alive' ? problem!.sinceWallMs : Number.POSITIVE_INFINITY;
  const sinceWallMs = Math.min(member.alert.sinceWallMs, realStartWallMs);
  const isSteady = clusterMs - member.changedClusterMs >= steadyMs || status === '' || status === 'left';
  return {
    ...member,
    problem: problem?.id ?? member.problem,
    alert: { ...member.alert, status, output, sinceWallMs, resolvedWallMs },
    current,
    changedClusterMs: current === member.current ? member.changedClusterMs : clusterMs,
    flapping: isSteady ? 'no' : member.flapping,
  };
}

/** The text of a failure must not read as the state after its end. That of a missing node is only advice. */
function currentOutput({ ended, output, status }: Problem): string {
  if (ended === null) return output;
  if (ended.output !== '' || ended.status === 'passing') return ended.output;
  return output === '' || status === 'missing' ? '' : `Before: ${output}`;
}

/** Of a member that is failing. */
function problemOf(pass: Pass, member: Member): Problem {
  return pass.problems.get(member.problem)!;
}

/** Makes at most one notification. Returns the incident after it; null if it can be deleted. */
export function followUp(pass: Pass, receiver: ReceiverInput, incident: Incident): Incident | null {
  const isWaiting = receiver.outbox.isWaiting(incident.lane);
  if (incident.hasEnded) {
    if (!isWaiting) refresh(pass, receiver, incident);
    return pass.hasReached(incident.notifiedClusterMs + receiver.refreshResolvedMs) ? null : incident;
  }
  // This limits the queue of a receiver that is down.
  if (isWaiting && incident.kind === 'combined') return incident;
  const recovered = incident.members.filter(
    ({ current, flapping, changedClusterMs, alert }) =>
      current === null &&
      (flapping === 'no' || isDeregistered(pass, alert) || pass.hasReached(changedClusterMs + steadyMs)),
  );
  if (recovered.length === incident.members.length) return resolve(pass, receiver, incident);
  const failing = incident.members.filter(({ current }) => current !== null);
  const next = acknowledge(pass, incident, failing);
  if (next !== null || isWaiting) return next ?? incident;
  const changed =
    resolvePartly(pass, incident, recovered, failing) ??
    correct(pass, incident, failing) ??
    repeat(pass, incident, failing);
  if (changed === null) refresh(pass, receiver, incident);
  return changed ?? incident;
}

/** Such a check cannot flap any more. A later `steady` would be taken for news about the instance that has replaced it. */
function isDeregistered({ input }: Pass, { node, service }: Member['alert']): boolean {
  const { catalog } = input.state;
  return (
    service !== '' && catalog.node(node)?.state === 'alive' && catalog.service(node, service) === undefined
  );
}

function resolve(pass: Pass, receiver: ReceiverInput, incident: Incident): Incident | null {
  const members = incident.members.filter(({ notifiesEnd }) => notifiesEnd);
  if (members.length === 0) return null;
  const isSteady = members.every(
    ({ flapping, alert }) => flapping === 'yes' && ['passing', 'alive'].includes(alert.status),
  );
  const content = contentOf(isSteady ? 'steady' : 'resolved', members);
  const ended = notify(pass, { ...incident, members, hasEnded: true }, content);
  return receiver.refreshResolvedMs > 0 ? ended : null;
}

/** Without this, one host that stays down would hide the recovery of all others. */
function resolvePartly(
  pass: Pass,
  incident: Incident,
  recovered: readonly Member[],
  failing: readonly Member[],
): Incident | null {
  if (recovered.length === 0 || failing.length === 0) return null;
  const route = pass.recipient(problemOf(pass, failing[0]!), incident.receiver)?.route;
  const intervalMs = (incident.kind === 'group' && route?.groupIntervalMs) || combinedIntervalMs;
  const times = recovered.map(({ changedClusterMs }) => changedClusterMs);
  const dueClusterMs = Math.min(
    Math.max(...times) + intervalMs,
    Math.min(...times) + recoveryIntervalsMax * intervalMs,
  );
  if (!pass.hasReached(dueClusterMs)) return null;
  const gone = new Set(recovered);
  const next = { ...incident, members: incident.members.filter((member) => !gone.has(member)) };
  const listed = recovered.filter(({ notifiesEnd }) => notifiesEnd);
  if (listed.length === 0) return next;
  const { severity, alerts, total } = contentOf('firing', failing);
  return notify(pass, next, {
    ...contentOf('partly_resolved', listed),
    severity: 'info',
    context: stillFailingText(failing.map(({ alert }) => alert)),
    open: { severity, alerts, total },
  });
}

/** Notifies an acknowledgement, unless another member still needs attention. */
function acknowledge(pass: Pass, incident: Incident, failing: readonly Member[]): Incident | null {
  const by = (member: Member) => pass.acknowledgedBy(problemOf(pass, member));
  const added = new Set(failing.filter((member) => !member.isAcknowledged && by(member) !== null));
  const [first] = added;
  if (first === undefined || failing.some((member) => needsAttention(pass, member))) return null;
  const members = incident.members.map((member) =>
    added.has(member) ? { ...member, severity: member.current!, isAcknowledged: true } : member,
  );
  const listed = members.filter(({ current }) => current !== null);
  return notify(pass, { ...incident, members }, { ...contentOf('acknowledged', listed), note: by(first)! });
}

function needsAttention(pass: Pass, member: Member): boolean {
  const problem = problemOf(pass, member);
  return pass.suppression(problem) === null && pass.acknowledgedBy(problem) === null;
}

/** The last notification is no longer true: a critical problem is a warning now, or a flapping check keeps failing. */
function correct(pass: Pass, incident: Incident, failing: readonly Member[]): Incident | null {
  const isOutdated = (member: Member) => {
    const { severity, current, flapping, changedClusterMs } = member;
    const hasImproved = severity === 'critical' && current === 'warning';
    if (!hasImproved && !(flapping === 'yes' && severity === current)) return false;
    const problem = problemOf(pass, member);
    const hasRoute = pass.recipients(problem).some(({ receiver }) => receiver === incident.receiver);
    const isOutsideHours = hasRoute && pass.recipient(problem, incident.receiver) === undefined;
    if (!needsAttention(pass, member) || isOutsideHours) return false;
    return pass.hasReached(
      Math.max(
        changedClusterMs + (hasImproved ? improvedMs : lastingMs),
        incident.notifiedClusterMs + improvedMs,
      ),
    );
  };
  const outdated = new Set(failing.filter(isOutdated));
  if (outdated.size === 0) return null;
  const members = incident.members.map((member): Member => {
    if (!outdated.has(member)) return asListed(member);
    return { ...member, severity: member.current!, flapping: member.flapping === 'no' ? 'no' : 'lasting' };
  });
  const listed = members.filter(({ current }) => current !== null);
  return notify(pass, { ...incident, members }, failingContent(pass, incident, listed));
}

function repeat(pass: Pass, incident: Incident, failing: readonly Member[]): Incident | null {
  const intervalMs = earliest(failing, (member) => {
    if (!needsAttention(pass, member)) return never;
    const recipients = activeRecipients(
      pass.recipients(problemOf(pass, member)),
      incident.receiver,
      pass.now.wallMs,
    );
    const direct = recipients.find(({ escalatesAfterMs }) => escalatesAfterMs === 0);
    const first = pass.recipient(problemOf(pass, member), incident.receiver);
    return Math.min(direct?.route.repeatMs ?? never, first?.route.repeatMs ?? never);
  });
  if (!pass.hasReached(incident.notifiedClusterMs + intervalMs)) return null;
  const listed = failing.map(asListed).map((member) =>
    needsAttention(pass, member)
      ? {
          ...member,
          alert: { ...member.alert, output: alertOf(problemOf(pass, member), incident.kind).output },
        }
      : member,
  );
  const members = incident.members.map(asListed);
  return notify(
    pass,
    { ...incident, members },
    { ...failingContent(pass, incident, listed), kind: 'repeat' },
  );
}

/** At each multiple of `refreshMs` after the newest notification, and in the first call of a leader. */
function refresh(pass: Pass, { refreshMs }: ReceiverInput, incident: Incident): void {
  if (refreshMs === null) return;
  const { notifiedClusterMs, hasEnded, members } = incident;
  const count = Math.floor((pass.input.previous.atClusterMs - notifiedClusterMs) / refreshMs);
  if (!pass.hasReached(notifiedClusterMs + (count + 1) * refreshMs)) return;
  const content = hasEnded ? contentOf('resolved', members) : failingContent(pass, incident, members);
  pass.refreshes.push(noticeOf(pass, incident, content));
}
