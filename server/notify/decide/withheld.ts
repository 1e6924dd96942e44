/**
 * Says for the lists of problems, as on the web page, who was told of a problem and why the others were not.
 */

import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import type { Problem, ProblemNotifications } from '../../../proto/schema/rpc/problems.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { isCausedBy } from '../../state/fsm/causes/held-back.ts';
import { ruleOf } from '../../state/fsm/former-rules.ts';
import { deliveryOf, reachesAny } from '../../state/fsm/notify/receipts.ts';
import { withReceipts } from '../../state/fsm/notify/table.ts';
import { delayLeftMs } from '../../state/fsm/problems/servers.ts';
import { rowWithKey } from '../../state/fsm/problems/state.ts';
import type { State } from '../../state/fsm/state.ts';
import { eventLogReceiver } from '../notification.ts';
import type { Now } from '../now.ts';
import { never } from '../now.ts';
import { listedTitle } from '../word/node-facts.ts';
import { leadingOf } from './alerts/acknowledgement.ts';
import { hasFurtherFinding } from './alerts/warnings.ts';
import { forecastOf, previewInput } from './preview.ts';
import { suppressionOf } from './reasons/list.ts';
import { groupingFactsOf, noAlerts } from './reconcile/alert-summary.ts';
import { IncidentIndex } from './reconcile/incident-index.ts';
import { KnownProblems } from './reconcile/known-problems.ts';
import { Pass } from './reconcile/pass.ts';
import { recordOf } from './reconcile/problem-record.ts';
import { notifiedOf } from './reconcile/types.ts';
import type { Recipient } from './routing/routing.ts';
import { activeRecipient } from './routing/routing.ts';
import { counts } from './subscribers/problem-events.ts';

/**
 * Returns a function that tells, for any of the open `problems`, which receivers were notified, or why the
 * notification was held back. A receiver counts as notified once it has accepted the notification. With
 * `isBrief`, it only tells whether the problem is expected or acknowledged.
 */
export function* notificationsOf(
  state: Readonly<State>,
  problems: readonly Problem[],
  config: NotifyConfig | null,
  now: Now,
  namesParents = false,
  isBrief = false,
): Work<(problem: Problem) => ProblemNotifications> {
  const tables = ruleOf(state, withReceipts)(state.notify);
  const { incident, records, flap } = notifiedOf(tables);
  const copies = [...records.values()].flatMap(({ ended }) => ended ?? []);
  const receivers = new Map(tables.receivers);
  // The first pause comes after all rows were read, so that they belong together.
  yield;
  const known = new KnownProblems();
  yield* forEachSliced([...copies, ...problems], (each) => each.kind === 'server' || known.set(each));
  const incidents = new IncidentIndex();
  for (const each of incident.values()) {
    const { entries, summaries } = incidents.put(each, true, () => {});
    for (const { position, told } of entries)
      summaries.set(position, { ...noAlerts, ...groupingFactsOf(told) });
    yield;
  }
  const before = { problems: known, incidents, records, flap };
  const pass = new Pass(previewInput(state, config, now), before, suppressionOf);
  const configured = new Set(config?.receivers.map(({ name }) => name));
  return (problem) => {
    const acknowledged = acknowledgedOf(pass, problem);
    if (isBrief)
      return { notified: [], withheld: null, ...acknowledged, isExpected: isExpected(pass, problem) };
    const notified = new Set<string>();
    const waiting = new Set<string>();
    const rejecting = new Set<string>();
    for (const { incident, told } of pass.alertsOf(problem)) {
      const { receiver } = incident;
      // A receiver that knows of a warning has not been told of an outage, or of a further finding.
      const isUntold =
        (told.severity === 'warning' && problem.severity === 'critical') ||
        hasFurtherFinding(records.get(problem.id)?.warning, told);
      if (receiver === eventLogReceiver || isUntold) continue;
      const delivery = deliveryOf(incident, told, receivers.get(receiver));
      if (delivery !== 'elsewhere') (delivery === 'accepted' ? notified : waiting).add(receiver);
      else if (reachesAny(incident.receipt!.places, receivers.get(receiver))) notified.add(receiver);
      if (delivery === 'rejected') rejecting.add(receiver);
    }
    const warning = problem.kind === 'server' ? state.serverWarnings.get(problem.offset) : undefined;
    // While a warning is open, only a removed receiver is marked as finished.
    for (const { name, sent } of warning?.receivers ?? [])
      if (sent < 2) (sent > 0 ? notified : waiting).add(name);
    // The leader may not have cleared the rows of a removed receiver yet.
    for (const name of [...notified, ...waiting]) {
      if (!configured.has(name)) notified.delete(name);
      if (!configured.has(name) || notified.has(name)) waiting.delete(name);
    }
    const unsent = unsentOf([...waiting], rejecting, warning ? delayLeftMs(warning, now.wallMs) : 0);
    const withheld = withheldOf(pass, problem, notified, unsent, namesParents);
    return {
      ...listedTitle(state.catalog, problem),
      notified: [...notified].sort(),
      withheld,
      ...acknowledged,
      isExpected: isExpected(pass, problem),
    };
  };
}

/** A problem counts as acknowledged only if no receiver is left that is reminded of it or escalated to. */
function acknowledgedOf(pass: Pass, problem: Problem) {
  const acknowledgements = pass.acknowledgements(problem);
  if (acknowledgements.length === 0) return { acknowledgedBy: '' };
  const general = acknowledgements.filter(({ receiver }) => receiver === undefined);
  const isStopped = ({ receiver }: Recipient) => pass.isAcknowledged(problem, receiver);
  const counted =
    general.length === 0 && pass.recipients(problem).every(isStopped) ? acknowledgements : general;
  const { by = '', comment } = leadingOf(counted) ?? {};
  return { acknowledgedBy: by, ...(comment !== undefined && { comment }), acknowledgements };
}

/**
 * Applies the rules of the `problem.*` events anew, so that lists are right even if the task that writes
 * these events is stuck.
 */
function isExpected(pass: Pass, problem: Problem): boolean {
  const suppressedBy = recordOf(pass, problem)?.suppressedBy;
  if (isPlanned(suppressedBy) || isCausedBySilencedRoot(pass, problem)) return true;
  if (problem.isFlapping) return false;
  return !pass.input.state.announced.has(`problem ${problem.id}`) && !counts(pass, problem);
}

function isPlanned(suppressedBy: string | null | undefined): boolean {
  return suppressedBy === 'silence' || suppressedBy === 'maintenance';
}

/** Lists show such a problem as a part of its root. A root in maintenance need not have a problem itself. */
function isCausedBySilencedRoot(pass: Pass, problem: Problem): boolean {
  if (problem.kind !== 'service') {
    const root = pass.suppression(problem)?.parent;
    if (root?.isInMaintenance) return true;
    return root?.isSilenced === true && isCausedBy(pass.input.state, problem, root);
  }
  // A service can also have failed instances elsewhere, which nobody has planned.
  if (pass.suppression(problem) === null) return false;
  const unplanned = pass.causes(problem).filter((cause) => !isPlanned(pass.suppression(cause)?.kind));
  return unplanned.length > 0 && unplanned.every((cause) => isCausedBySilencedRoot(pass, cause));
}

/** Words the receivers that wait for a notification. `leftMs` is the time until a warning about the servers is due. */
function unsentOf(
  waiting: readonly string[],
  rejecting: ReadonlySet<string>,
  leftMs: number,
): ProblemNotifications['withheld'] {
  if (waiting.length === 0) return null;
  if (leftMs > 0)
    return { reason: 'delay', text: `${waiting.join(', ')} will be notified in ${durationText(leftMs)}` };
  const byPhrase = Map.groupBy(waiting, (name) =>
    rejecting.has(name) ? 'rejected by' : 'not yet delivered to',
  );
  const texts = [...byPhrase].map(([phrase, names]) => `${phrase} ${names.join(', ')}`);
  return { reason: 'delivery', text: texts.join('; ') };
}

function withheldOf(
  pass: Pass,
  problem: Problem,
  notified: ReadonlySet<string>,
  unsent: ProblemNotifications['withheld'],
  namesParents: boolean,
): ProblemNotifications['withheld'] {
  const suppression = pass.suppression(problem);
  if (suppression?.returnedParent !== undefined) {
    const name = (namesParents && suppression.returnedParent.replace(/^node /, '')) || 'what it depends on';
    return { reason: 'parent', text: `waiting for it to recover, because ${name} is back` };
  }
  if (suppression?.kind === 'parent') {
    // The notification is held back because a parent (the node, or something that the check depends on) is
    // down. Name the parent only if `namesParents` is set, because the API client's ACL token may not permit
    // reading the parent.
    return {
      reason: suppression.parent?.isInMaintenance ? 'maintenance' : 'parent',
      text:
        namesParents || suppression.isRechecking
          ? `held back while ${suppression.reason}`
          : 'its node or something that it depends on is down or in maintenance',
    };
  }
  if (suppression !== null)
    return { reason: suppression.kind, text: `${suppression.kind.replace('_', ' ')}: ${suppression.reason}` };
  if (unsent !== null) return unsent;
  if (pass.input.config.routes.length === 0)
    return { reason: 'no_route', text: 'no receivers are configured' };
  if (problem.kind === 'server') return null;
  const recipients = pass.recipients(problem);
  const untold = recipients.filter(
    (each) =>
      !notified.has(each.receiver) && activeRecipient(recipients, each.receiver, pass.now.wallMs) === each,
  );
  if (untold.length === 0 && notified.size > 0) return null;
  const all = (untold.length > 0 ? untold : [undefined]).map((each) => waitOfReceiver(pass, problem, each));
  // Leave out a receiver that hears of the cause instead, while other receivers wait for this problem.
  const shown = all.some(({ reason }) => reason === 'delay')
    ? all.filter(({ reason }) => reason === 'delay')
    : all;
  const names = (waits: typeof all) => waits.map(({ receiver }) => receiver).join(', ');
  const texts = [...Map.groupBy(shown, ({ why }) => why('', '')).values()].map((same) => {
    const who = [...Map.groupBy(same, ({ when }) => when)].map(
      ([when, waits], at) => `${names(waits)}${at === 0 ? ' will be notified' : ''} ${when}`,
    );
    return same[0]!.why(who.join(', '), names(same));
  });
  return { reason: shown[0]!.reason, text: texts.join('; ') };
}

/** The reasons that the API names in `Withheld.Reason`. It calls the other waits `delay`. */
const namedWaits: ReadonlySet<string> = new Set(['no_route', 'acknowledged', 'cause']);

function waitOfReceiver(pass: Pass, problem: Problem, recipient: Recipient | undefined) {
  const { name, why, untilClusterMs, leftMs } = forecastOf(pass, problem, recipient);
  const reason = namedWaits.has(name) ? name : 'delay';
  const receiver = recipient?.receiver ?? '';
  if (untilClusterMs === never) return { reason, why, receiver, when: 'if it fails again' };
  if (untilClusterMs > pass.now.clusterMs)
    return { reason, why, receiver, when: `in ${durationText(leftMs)}` };
  // The alert is due, unless a flapping check passes now. Only the leader knows for which other alerts it waits.
  const isPassing = problem.isFlapping && rowWithKey(pass.input.state, problem.key)?.ended;
  return { reason, why: (who: string) => who, receiver, when: isPassing ? 'if it fails again' : 'shortly' };
}
