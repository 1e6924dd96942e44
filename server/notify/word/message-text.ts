/** Builds the phrases with which notifications describe their alerts: subject, state and duration. */

import { about } from '../../../proto/schema/event-time.ts';
import { beginningOf, endOf, withoutEnd } from '../../../proto/text/shorten.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { type Title, titleOf, titleText } from '../../../proto/wording/problem-title.ts';
import { uplinkRemark } from '../../../proto/wording/uplink-doubt.ts';
import { cronCheckId } from '../../state/fsm/applied/state.ts';
import { resultCauseOf } from '../../state/upgrade/result-causes.ts';
import { namedAlertsMax } from '../alert-list.ts';
import type { Alert, Notification, NotificationKind, ShownAlert } from '../notification.ts';
import { outputLines } from './alert-output.ts';
import { localTime, type ReaderClock } from './local-time.ts';

/** The fields of a notification from which its title and text are rendered. */
export type Content = Omit<Notification, 'key' | 'title' | 'text'>;

type Headline = Pick<Content, 'kind' | 'alerts' | 'total' | 'note'> & Partial<Pick<Content, 'severity'>>;

/** Maximum number of nodes or services that the title of a group names. */
const titleNamesMax = 3;
const listedOutputCharsMax = 100;

/** Returns the one-line headline, which begins with what has failed: `Disk on web-1 is critical: 96% used`. */
export function summaryOf(content: Headline): string {
  const { alerts, kind, note } = content;
  // The sending server may merely be cut off from a majority that still works, so these titles state only
  // what this server sees.
  const sender = note ? `Server ${note}` : 'A server';
  if (kind === 'quorum_lost') return `${sender} cannot reach a working quorum: failures may not be notified`;
  if (kind === 'quorum_back') return `${sender} reaches a working quorum again`;
  if (kind === 'restored') return 'rollcall was restored to an earlier state';
  if (kind === 'test') return `Test message from rollcall on ${alerts[0]?.node}`;
  const remark = [remarkOf(content), uplinkRemark(alerts, alerts.every(hasEnded))].filter(Boolean).join('; ');
  // A website with a warning was up, so "has recovered after 20 d" would tell of an outage that it never had.
  const wasUp = ({ nodeKind, status }: ShownAlert) =>
    content.severity === 'warning' && nodeKind === 'target' && status === 'passing';
  const shown = alerts.map((alert) => (wasUp(alert) ? { ...alert, status: 'cleared' } : alert));
  return `${sentenceOf({ ...content, alerts: shown })}${remark && ` (${remark})`}`;
}

/** Returns what a title adds in parentheses to tell the kind of the notification, or ''. */
function remarkOf({ kind, alerts, note = '' }: Headline): string {
  switch (kind) {
    case 'partly_resolved':
      return 'others are still failing';
    case 'summary':
      return alerts.every(hasEnded) ? 'summary, all ended' : 'summary, not all recovered';
    case 'outage':
      // Checks that fail on running hosts prove no outage, because one wrong definition has the same effect.
      if (!alerts.every(isAboutNode)) return '';
      return note === '' ? 'outage' : `outage of ${note}`;
    case 'flapping':
      return 'flapping';
    case 'acknowledged':
      return note === '' ? 'acknowledged' : `acknowledged by ${note}`;
    default:
      return '';
  }
}

/**
 * Describes one alert or a group in a sentence. Examples for groups:
 * `web-1, web-2, web-3 and 11 more: Disk is critical`, `web-1: 14 checks are failing`, and
 * `web-3 has failed, and there are 6 more problems`.
 */
function sentenceOf({ kind, alerts, total, note }: Headline): string {
  const titles = alerts.map(alertTitle);
  // Two nodes may have the same title.
  const owners = [...new Map(titles.map(({ owner }, at) => [alerts[at]!.node || owner, owner])).values()];
  // The alerts that a large group leaves out have the same status, but may have another cause.
  const isVague = ({ status }: ShownAlert, at: number) =>
    alerts.length < total && status === 'critical' && titles[at]!.phrase !== 'is critical';
  const [phrase = '', ...otherPhrases] = new Set(
    alerts.map((alert, at) => (isVague(alert, at) ? 'is failing' : phraseOf(alert, kind))),
  );
  // A group names the service, whichever of its instances fails on each host.
  const [part = '', ...otherParts] = new Set(
    alerts.map(({ instance: _, ...alert }) => alertTitle(alert).part),
  );
  const after = kind === 'steady' ? '' : afterText(alerts, total);
  if (titles[0] === undefined) return `${total} problems`;
  const { around } = titles[0];
  if (around && titles.every((title) => `${title.around}` === `${around}`))
    return around.join(listOf(owners, total));
  if (total === 1) return titleText({ ...titles[0], phrase: `${phrase}${after}` });
  if (otherPhrases.length === 0 && otherParts.length === 0 && owners.length === alerts.length) {
    // Only these alerts are known to be one for each host, unlike those of targets, cron jobs or service
    // instances.
    const isOnHosts =
      kind === 'outage' &&
      note?.startsWith('datacenter ') &&
      alerts.every(({ service, nodeKind }) => service === '' && nodeKind === undefined);
    if (isOnHosts && part !== '') return `${part} ${phrase} on ${total} hosts`;
    const list = `${alerts.every(({ nodeKind }) => nodeKind === 'site') ? 'Sites ' : ''}${listOf(owners, total)}`;
    return part === '' ? `${list} ${plural(phrase)}${after}` : `${list}: ${part} ${phrase}${after}`;
  }
  // Name failed hosts first, so that a host which has lost power is not overlooked among many failing checks.
  const down = alerts.filter((alert) => isAboutNode(alert) && !hasEnded(alert));
  const hosts = down.filter((alert) => phraseOf(alert, kind) === phraseOf(down[0]!, kind));
  if (hosts.length > 0 && new Set(hosts.map(({ node }) => node)).size === hosts.length) {
    // A large notification includes only some of its alerts, so more hosts may have failed than `hosts`
    // shows. The title then names only the first hosts, because a count such as "and 7 more hosts" could be
    // too low.
    if (alerts.length < total && hosts.length > titleNamesMax) {
      const named = hosts.slice(0, titleNamesMax).map(({ node }) => node);
      return `${named.join(', ')} and other hosts ${plural(phraseOf(hosts[0]!, kind))}, ${total} problems in all`;
    }
    const rest = total - hosts.length;
    const more = rest === 1 ? 'there is 1 more problem' : `there are ${rest} more problems`;
    return `${sentenceOf({ kind, alerts: hosts, total: hosts.length })}, and ${more}`;
  }
  const list =
    alerts.length < total && owners.length > 1
      ? `${owners.slice(0, titleNamesMax).join(', ')}, …`
      : listOf(owners, owners.length);
  const nouns = [...new Set(alerts.map(nounOf))].sort().join(' and ');
  if (otherPhrases.length === 0) return `${list}: ${total} ${nouns} ${plural(phrase)}${after}`;
  if (alerts.every(hasEnded)) return `${list}: ${total} problems have ended${after}`;
  if (alerts.some(hasEnded)) return `${list}: ${total} problems`;
  return `${list}: ${total} ${nouns} are ${kind === 'repeat' ? 'still ' : ''}failing`;
}

/** Lists the first of `total` names and counts the rest: `a and b`, or `a, b, c and 11 more`. */
function listOf(names: readonly string[], total: number): string {
  const shown = names.slice(0, titleNamesMax);
  const last = total > shown.length ? `${total - shown.length} more` : shown.pop();
  return shown.length === 0 ? `${last}` : `${shown.join(', ')} and ${last}`;
}

function alertTitle(alert: ShownAlert): Title {
  const { service, serviceName, check, name, status, output } = alert;
  return titleOf(
    {
      ...alert,
      serviceName: serviceName || service,
      checkName: name || check,
      resultCause: resultCauseOf(alert, alert),
    },
    status,
    output,
  );
}

/** Whether the alert is about a node itself, and not about a check or a service. */
export function isAboutNode({ node, check }: Alert): boolean {
  return node !== '' && check === '';
}

function nounOf(alert: Alert): string {
  if (alert.check !== '') return 'checks';
  return isAboutNode(alert) ? 'nodes' : 'services';
}

export function hasEnded({ resolvedWallMs }: Alert): boolean {
  return resolvedWallMs !== null;
}

/** Names what an alert is about, for use in a list: `web-1` or `web-1 (Disk)`. */
export function alertNameOf(alert: ShownAlert): string {
  const { owner, part } = alertTitle(alert);
  return `${owner}${part && ` (${part})`}`;
}

/** Returns the state of an alert as the end of a sentence, such as `is still critical` in a reminder. */
function phraseOf(alert: ShownAlert, kind: NotificationKind): string {
  const { status } = alert;
  if (kind === 'steady') return 'is steady again';
  const { phrase } = alertTitle(alert);
  if (kind === 'repeat' && phrase === 'has failed')
    return isAboutNode(alert) ? 'is still down' : 'is still failing';
  if (kind === 'repeat') return withAdverb(phrase, 'still');
  if (isUpAgain(alert)) return 'is up again with a warning';
  // A problem also ends for a receiver when its severity changes and the receiver's route does not match the
  // new severity.
  const isStillBad = hasEnded(alert) && ['warning', 'critical', 'stale'].includes(status);
  return isStillBad ? withAdverb(phrase, 'now') : phrase;
}

/** Whether the outage of a website or device has ended in a warning, with which the target counts as up. */
function isUpAgain(alert: ShownAlert): boolean {
  if (alert.nodeKind !== 'target' || alert.isMainCheck === undefined) return false;
  return alert.status === 'warning' && (alert.criticalMs !== undefined || hasEnded(alert));
}

function withAdverb(phrase: string, adverb: string): string {
  return phrase.startsWith('is ') ? phrase.replace('is', `is ${adverb}`) : `${adverb} ${phrase}`;
}

function plural(phrase: string): string {
  return phrase
    .replace(/\bis\b/, 'are')
    .replace(/\bhas\b/, 'have')
    .replace(/\bwas\b/, 'were');
}

/**
 * Says for how long ended alerts were failing: ` after 8 s`, or ` after up to 8 s` if the alerts of a group
 * may differ. Returns '' if an alert is still open or the time is not known.
 */
function afterText(shown: readonly ShownAlert[], total: number): string {
  // An outage that has ended in a warning has a length, although the problem is still open.
  const alerts = shown.map((alert) =>
    isUpAgain(alert) && alert.criticalMs !== undefined
      ? { ...alert, sinceWallMs: 0, resolvedWallMs: alert.criticalMs, healthyMs: 0 }
      : alert,
  );
  if (!alerts.every(hasEnded) || isLengthUnknown(alerts) || isDurationUncertain(alerts)) return '';
  const isSame = alerts.length === total && new Set(alerts.map((alert) => durationOf([alert], 0))).size === 1;
  return ` after ${isSame ? '' : 'up to '}${about(isStartEstimated(alerts))}${durationOf(alerts, 0)}`;
}

/**
 * Formats the time span of the alerts: `Since 03:12 UTC (12 min)` or `From 03:12 to 03:24 UTC (12 min)`. If
 * the alerts were healthy for a part of that span, the text says so. Returns '' if there are no alerts, or if
 * the clock may be wrong. A duration that `title` states is left out.
 */
export function timeOf({ alerts, kind, timezone }: Content, atWallMs: number, title = ''): string {
  if (alerts.length === 0 || kind === 'quorum_back' || kind === 'test' || isDurationUncertain(alerts))
    return '';
  const { startWallMs, endWallMs } = spanOf(alerts);
  const startTime = localTime(startWallMs, { atWallMs, timezone });
  const start = about(isStartEstimated(alerts)) + startTime;
  const spanMs = Math.max(0, (endWallMs ?? atWallMs) - startWallMs);
  const span = durationText(spanMs);
  const down = durationOf(alerts, atWallMs);
  const duration =
    down === span
      ? span
      : `${alerts.length > 1 ? 'each failing for up to' : 'failing for'} ${down} of ${span}`;
  const isShort = spanMs < 60_000 && down === span;
  if (endWallMs === null) return isShort ? `Since ${start}` : `Since ${start} (${duration})`;
  if (isLengthUnknown(alerts)) return `Until ${startTime}; the start is not known`;
  const end = localTime(endWallMs, { atWallMs, timezone });
  const lasted = about(isStartEstimated(alerts)) + duration;
  const stated = isShort ? ` and lasted ${lasted}` : ` (${duration})`;
  const length = title.includes(` after ${lasted}`) ? '' : stated;
  if (isShort || end === startTime) return `Began at ${start}${length}`;
  // The start needs its own zone only if the clocks were changed in between.
  const zone = end.slice(end.lastIndexOf(' '));
  return `From ${start.endsWith(zone) ? start.slice(0, -zone.length) : start} to ${end}${length}`;
}

/**
 * Returns for how many milliseconds an alert was failing until its end, or until `atWallMs` while it is open.
 * Recoveries in between do not count: failures of 1 s and 7 s that are 48 s apart give 8 s.
 */
export function downMsOf({ sinceWallMs, resolvedWallMs, healthyMs = 0 }: Alert, atWallMs: number): number {
  return Math.max(0, (resolvedWallMs ?? atWallMs) - sinceWallMs - healthyMs);
}

/**
 * Formats the longest time for which one of the alerts was failing. Returns '' if there are no alerts, or if
 * the clock may be wrong.
 */
export function durationOf(alerts: readonly Alert[], atWallMs: number): string {
  if (alerts.length === 0 || isDurationUncertain(alerts)) return '';
  return durationText(Math.max(...alerts.map((alert) => downMsOf(alert, atWallMs))));
}

/**
 * Whether these alerts are about nodes that were away for an unknown length of time. That happens when an
 * agent could not save the time at which it stopped. Its absence is then logged as beginning and ending at
 * the moment of its return.
 */
function isLengthUnknown(alerts: readonly Alert[]): boolean {
  return alerts.every(
    ({ status, sinceWallMs, resolvedWallMs }) => status === 'alive' && sinceWallMs === resolvedWallMs,
  );
}

/** Whether the earliest start of the alerts is an estimate. */
function isStartEstimated(alerts: readonly ShownAlert[]): boolean {
  const { startWallMs } = spanOf(alerts);
  return alerts.some(({ isSinceEstimated, sinceWallMs }) => isSinceEstimated && sinceWallMs === startWallMs);
}

function isDurationUncertain(alerts: readonly Alert[]): boolean {
  return alerts.some((alert) => alert.isDurationUncertain);
}

function spanOf(alerts: readonly Alert[]): { startWallMs: number; endWallMs: number | null } {
  const ends = alerts.flatMap(({ resolvedWallMs }) => resolvedWallMs ?? []);
  return {
    startWallMs: Math.min(...alerts.map(({ sinceWallMs }) => sinceWallMs)),
    endWallMs: ends.length < alerts.length ? null : Math.max(...ends),
  };
}

/**
 * Returns the cause. For a cron job, the cause only says that the job has failed, so the last line of the
 * job's log is added.
 */
function outputLine(alert: Alert, clock: ReaderClock): string {
  const [first = '', ...others] = outputLines(alert, clock);
  const last = alert.check === cronCheckId ? others.at(-1)?.trim() : undefined;
  if (last === undefined) return withoutEnd(first, listedOutputCharsMax);
  return `${beginningOf(first, listedOutputCharsMax)} … ${endOf(last, listedOutputCharsMax)}`;
}

/** Lists the first alerts of a group, one per line, followed by the number of alerts that were left out. */
export function alertLines({ alerts, total, timezone }: Content, atWallMs: number): string {
  const lines = alerts.slice(0, namedAlertsMax).map((alert) => {
    const isInTitle = alert.nodeKind !== 'job' && alertTitle(alert).cause !== '';
    const output = isInTitle ? '' : outputLine(alert, { atWallMs, timezone });
    return `- ${sentenceOf({ kind: 'firing', alerts: [alert], total: 1 })}${output && `. ${output}`}`;
  });
  if (total > lines.length) lines.push(`… and ${total - lines.length} more`);
  return lines.join('\n');
}
