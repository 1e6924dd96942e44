/** Adds new problems to a new or existing incident, and creates the notification about them. */

import { hash } from 'node:crypto';
import { groupBy } from '../../../../proto/runtime/group-by.ts';
import type { Incident, Member } from '../../../state/fsm/tables/notify.ts';
import { alertBytesMax, memberBytes } from '../../alert-list.ts';
import { eventLogReceiver } from '../subscribers/alert-events.ts';
import { lastingMs } from '../suppression/flapping.ts';
import { outageOf } from '../suppression/outage-guard.ts';
import { alertStart } from './alert-start.ts';
import { membersMax } from './batches.ts';
import { alertOf, asListed, contentOf, failingContent, notify } from './content.ts';
import { isNew, type News } from './due.ts';
import { currentMember } from './follow-up.ts';
import type { Batch } from './news-queue.ts';
import type { Pass } from './pass.ts';
import { returnedLane } from './returned-nodes.ts';
import type { ReceiverInput } from './types.ts';
import { toldWarning } from './warnings.ts';

/**
 * Creates the notification about a batch of new problems, and returns a list that holds the updated incident.
 * A batch without new problems only announces an outage. If fewer than `outage.min` of the outage's problems
 * are routed to this receiver, that message is skipped and the list is empty.
 */
export function fire(pass: Pass, receiver: ReceiverInput, batch: Batch): Incident[] {
  const before = batch.incident?.members ?? [];
  const knownCount = batch.news.filter(
    ({ known }) => known && known.incident.id === batch.incident?.id,
  ).length;
  const news = rareFirst(batch.news).slice(0, membersMax - before.length + knownCount);
  const added = fittingMembers(pass, receiver, batch, news, before);
  const keys = new Set(added.map(({ key }) => key));
  const kept = before.filter(({ key }) => !keys.has(key)).map((each) => asListed(pass, receiver.name, each));
  for (const { key } of kept) keys.add(key);
  const rest = restOfOutage(pass, receiver.name, batch, keys).slice(0, Math.max(0, membersMax - keys.size));
  const others = fittingMembers(pass, receiver, batch, rest, [...added, ...kept]);
  const members = [...added, ...kept, ...others];
  const failing = members.filter(({ current }) => current !== null);
  if (news.length === 0 && failing.length < pass.input.config.outage.min) return [];
  const incident = {
    ...(batch.incident ?? newIncident(pass, receiver.name, batch, members[0]!)),
    scope: batch.scope,
    members,
  };
  // Nodes that are back already need no notification that they are down. The one about their recovery says it
  // all.
  if (
    batch.lane === returnedLane &&
    !receiver.needsStart &&
    members.every(({ notifiesEnd }) => notifiesEnd)
  ) {
    const ended = {
      ...incident,
      members: members.map((each) => currentMember(pass, receiver, incident, each)),
    };
    const context =
      members.length === 1
        ? 'This node was down, and was back before that could be notified'
        : 'These nodes were down, and were back before that could be notified';
    notify(pass, ended, { ...contentOf('resolved', ended.members), context });
    return [];
  }
  // An event has no text about the causes, which takes time to build.
  const content =
    receiver.name === eventLogReceiver
      ? contentOf('firing', failing)
      : failingContent(pass, incident, failing);
  const isFlapping = content.kind === 'firing' && failing.every(({ flapping }) => flapping === 'yes');
  const kind = isFlapping && news.every(isNew) ? 'flapping' : content.kind;
  return [notify(pass, incident, { ...content, kind })];
}

/**
 * Returns the members for as much of `news` as fits into an incident that has the members `present`. The
 * other failures stay in the receiver's queue, and open another incident in the next pass.
 */
function fittingMembers(
  pass: Pass,
  receiver: ReceiverInput,
  batch: Batch,
  news: readonly News[],
  present: readonly Member[],
): Member[] {
  if (batch.kind === 'single' || news.length === 0)
    return news.map((each) => memberOf(pass, receiver, batch, each));
  const alerts = new Map(present.map(({ key, alert }) => [key, alert]));
  let bytes = present.reduce((sum, member) => sum + memberBytes(member), 0);
  return news.flatMap((each) => {
    const isFull = bytes >= alertBytesMax;
    const earlier = alerts.get(each.problem.key);
    if (isFull && earlier === undefined) return [];
    const member = memberOf(pass, receiver, batch, each);
    if (!isFull) {
      bytes += memberBytes(member);
      return member;
    }
    // A member that is notified again stays in its incident, but must not grow by new names or labels.
    const { service, serviceName = '', check, name, labels } = earlier!;
    return { ...member, alert: { ...member.alert, service, serviceName, check, name, labels } };
  });
}

/**
 * Sorts critical problems first, and then the rarest check names first. A notification lists only its first
 * alerts, and one full disk must not be hidden among 200 failed nodes.
 */
function rareFirst(news: readonly News[]): News[] {
  if (news.length === 1) return [...news];
  const byName = groupBy(news, ({ problem }) => problem.checkName);
  const sorted = [...byName.values()].sort((a, b) => a.length - b.length).flat();
  return sorted.sort((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'));
}

function memberOf(pass: Pass, receiver: ReceiverInput, { kind }: Batch, news: News): Member {
  const { problem, severity, recipient } = news;
  const known = isNew(news) ? undefined : news.known!.member;
  const progress = pass.progress(problem.id)!;
  const due = progress.due.map((each) =>
    each.receiver === receiver.name ? { ...each, isNotified: true } : each,
  );
  pass.changedProgress.set(problem.id, { ...progress, due });
  const isFlapping =
    known === undefined ? pass.countChange(receiver.name, problem.key, severity) : known.flapping !== 'no';
  const warning = severity === 'warning' ? toldWarning(pass, problem, receiver.name, known) : undefined;
  // A missing host has been off for `missing_after`, although its problem is new.
  const mayFlap =
    recipient.route.flapping &&
    !warning?.endsAfterMs &&
    receiver.refreshMs === null &&
    kind !== 'combined' &&
    problem.status !== 'missing';
  // After a long `delay` or a silence, the failure has already lasted too long to be told as flapping.
  const lastedMs = pass.unchangedMs(problem.id);
  const phase = lastedMs >= lastingMs ? 'lasting' : 'yes';
  const flapping = isFlapping && mayFlap ? phase : 'no';
  const { earlierHealthyMs, ...start } = alertStart(pass, receiver.name, problem, severity, known);
  const alert = {
    ...alertOf(recipient.instance ? { ...problem, ...recipient.instance } : problem, kind),
    ...start,
  };
  return {
    key: problem.key,
    problem: problem.id,
    alert: severity === problem.severity ? alert : { ...alert, status: severity },
    ...(earlierHealthyMs !== 0 && { earlierHealthyMs }),
    severity,
    current: severity,
    changedClusterMs: pass.now.clusterMs - (flapping === 'lasting' ? lastedMs : 0),
    notifiedClusterMs: pass.now.clusterMs,
    notifiedOffset: pass.offset,
    isAcknowledged: false,
    flapping,
    notifiesEnd: recipient.route.resolved,
    ...(warning && { warning }),
  };
}

/**
 * Returns the older problems that a notification about an outage lists besides the new problems:
 * - problems that were notified separately before the outage was detected;
 * - problems that are suppressed because a node that they depend on has failed, unless that node is silenced
 *   or in maintenance.
 */
function restOfOutage(
  pass: Pass,
  receiver: string,
  { scope, incident, lane }: Batch,
  keys: ReadonlySet<string>,
): News[] {
  if (scope === '' || keys.size >= membersMax) return [];
  const candidates = pass.openProblems(({ key, status }) => status !== 'warning' && !keys.has(key));
  return candidates.flatMap((problem) => {
    const { severity } = problem;
    const recipient = pass.recipient(problem, receiver);
    if (recipient === undefined) return [];
    const all = pass.memberships(problem).filter((each) => each.incident.receiver === receiver);
    if (all.some((each) => each.incident.scope !== '')) return [];
    if (outageOf(pass.input.state, problem)?.scope !== scope) return [];
    const known = all.find(({ member }) => member.severity === 'critical');
    const suppression = pass.suppression(problem);
    const isConsequence =
      suppression?.parent?.isSilenced === false && suppression.parent.node !== problem.node;
    const isListed =
      known === undefined
        ? isConsequence && problem.criticalMs >= recipient.delayMs + recipient.escalatesAfterMs
        : incident?.scope !== scope && (suppression === null || isConsequence);
    return isListed ? [{ problem, severity, recipient, known, lane, atClusterMs: pass.now.clusterMs }] : [];
  });
}

function newIncident(
  { input }: Pass,
  receiver: string,
  { kind, lane, scope }: Batch,
  first: Member,
): Incident {
  // Use a hash instead of the names of the group (`lane`) and the outage (`scope`), because the incident id
  // is sent in HTTP and mail headers, which do not allow all characters.
  const digest = hash('sha256', `${lane} ${scope} ${input.previous.sequence}`);
  const id = `${input.logId.slice(0, 8)}-${first.alert.offset}-${digest.slice(0, 8)}`;
  return { id, receiver, kind, lane, scope, hasEnded: false, number: 0, notifiedClusterMs: 0, members: [] };
}
