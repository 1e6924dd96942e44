/** Builds the phrases with which notifications describe their alerts: subject, state and duration. */

import { durationText } from '../../../proto/text/duration.ts';
import { cronCheckId } from '../../fsm/fleet/state.ts';
import type { Alert, Notification } from '../notification.ts';

/** The fields of a notification from which its title and text are rendered. */
export type Content = Omit<Notification, 'key' | 'title' | 'text'>;

type Headline = Pick<Content, 'kind' | 'alerts' | 'total' | 'note'>;

/**
 * Maximum number of nodes named in the title of a group. `membersMax` is the maximum number of alerts listed in its
 * text.
 */
const titleNodesMax = 3;
const membersMax = 10;
const memberOutputCharsMax = 100;

/**
 * Returns the one-line headline, such as `[Critical] Disk on web-1`. The state is in brackets because Gmail ignores
 * bracketed text when it compares subjects. The mails about a problem and about its end therefore stay in one thread.
 */
export function summaryOf(content: Headline): string {
  const { alerts, total, kind, note } = content;
  // The sending server may merely be cut off from a majority that still works, so these titles state only what this
  // server sees.
  const sender = note ? `Server ${note}` : 'A server';
  if (kind === 'quorum_lost') return `${sender} cannot reach a working quorum: failures may not be notified`;
  if (kind === 'quorum_back') return `${sender} reaches a working quorum again`;
  const [first] = alerts;
  const subject = first === undefined ? '' : total === 1 ? subjectOf(first) : groupOf(alerts, total);
  return `[${stateOf(content)}] ${subject}`;
}

/** Names what an alert is about: `node web-1`, `service shop` or `Disk on web-1`. */
export function subjectOf({ node, service: id, serviceName, check, name }: Alert): string {
  const service = serviceName || id;
  if (node === '' && service !== '') return `service ${service}`;
  if (check === '') return `node ${node}`;
  const title = name || check;
  return service === '' || title.includes(service)
    ? `${title} on ${node}`
    : `${title} (${service}) on ${node}`;
}

/** Names a group of alerts: `14 nodes (web-1, web-2, web-3, …)`, `Disk on 14 nodes (…)` or `14 checks on web-1`. */
function groupOf(alerts: readonly Alert[], total: number): string {
  const nodes = [...new Set(alerts.map((alert) => alert.node || subjectOf(alert)))];
  const [name, ...otherNames] = new Set(
    alerts.map((alert) => (alert.check === '' ? '' : alert.name || alert.check)),
  );
  const more = nodes.length > titleNodesMax || alerts.length < total ? ', …' : '';
  const list = `${nodes.slice(0, titleNodesMax).join(', ')}${more}`;
  const isOnePerNode =
    otherNames.length === 0 && nodes.length === alerts.length && alerts.every(({ node }) => node !== '');
  const hasNodes = alerts.some(({ check }) => check === '');
  if (!isOnePerNode) return `${total} ${hasNodes ? 'failures' : 'checks'} on ${list}`;
  return name === '' ? `${total} nodes (${list})` : `${name} on ${total} nodes (${list})`;
}

const stateWords: Readonly<Record<string, string>> = { stale: 'no new results' };

/**
 * Maps the last status of a problem to the word with which a title reports its end. `warning` and `critical`
 * are included, because a problem also ends for a receiver when its severity changes and the receiver's route
 * does not match the new severity.
 */
const endWords: Readonly<Record<string, string>> = {
  '': 'Removed',
  left: 'Retired',
  warning: 'Now warning',
  critical: 'Now critical',
  stale: 'No new results',
  passing: 'Recovered',
  alive: 'Recovered',
};

function stateOf({ kind, alerts, note = '' }: Headline): string {
  const statuses = [...new Set(alerts.map(({ status }) => status))];
  const [status = ''] = statuses;
  const word = statuses.length > 1 ? 'failing' : (stateWords[status] ?? status);
  switch (kind) {
    case 'partly_resolved':
      return `Partly ${endWordOf(alerts) === 'Recovered' ? 'recovered' : 'ended'}`;
    case 'resolved':
      return isLengthUnknown(alerts)
        ? endWordOf(alerts)
        : `${endWordOf(alerts)} after ${durationOf(alerts, 0)}`;
    case 'summary':
      return alerts.some(({ resolvedWallMs }) => resolvedWallMs === null)
        ? 'Summary, not all recovered'
        : 'Summary, all ended';
    case 'outage':
      return note === '' ? 'Outage' : `Outage of ${note}`;
    case 'flapping':
      return `Flapping, now ${word}`;
    case 'steady':
      return 'Steady again';
    case 'acknowledged':
      return note === '' ? 'Acknowledged' : `Acknowledged by ${note}`;
    case 'test':
      return 'Test';
  }
  return capitalized(kind === 'repeat' ? `still ${word}` : word);
}

/**
 * Returns the word for how the alerts ended, or `Ended` if they ended in different ways. It is `Recovered` only if all
 * alerts are healthy.
 */
function endWordOf(alerts: readonly Alert[]): string {
  const [word = 'Ended', ...others] = new Set(alerts.map(({ status }) => endWords[status]));
  return others.length === 0 ? word : 'Ended';
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/**
 * Formats the time span of the alerts: `Since 03:12 UTC (12 min)` or `From 03:12 to 03:24 UTC (12 min)`. Returns '' if
 * there are no alerts.
 */
export function timeOf({ alerts, kind }: Content, atWallMs: number): string {
  if (alerts.length === 0 || kind === 'quorum_back') return '';
  const { startWallMs, endWallMs } = spanOf(alerts);
  const start = clockTime(startWallMs, atWallMs);
  const duration = durationOf(alerts, atWallMs);
  const isShort = (endWallMs ?? atWallMs) - startWallMs < 60_000;
  if (endWallMs === null) return isShort ? `Since ${start} UTC` : `Since ${start} UTC (${duration})`;
  if (isLengthUnknown(alerts)) return `Until ${start} UTC; the start is not known`;
  if (isShort) return `At ${start} UTC for ${duration}`;
  return `From ${start} to ${clockTime(endWallMs, atWallMs)} UTC (${duration})`;
}

/**
 * Formats the time from the first alert's start to the last alert's end, or to `atWallMs` while an alert is still open.
 * Returns '' if there are no alerts.
 */
export function durationOf(alerts: readonly Alert[], atWallMs: number): string {
  if (alerts.length === 0) return '';
  const { startWallMs, endWallMs } = spanOf(alerts);
  return durationText(Math.max(0, (endWallMs ?? atWallMs) - startWallMs));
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

function spanOf(alerts: readonly Alert[]): { startWallMs: number; endWallMs: number | null } {
  const ends = alerts.flatMap(({ resolvedWallMs }) => resolvedWallMs ?? []);
  return {
    startWallMs: Math.min(...alerts.map(({ sinceWallMs }) => sinceWallMs)),
    endWallMs: ends.length < alerts.length ? null : Math.max(...ends),
  };
}

/** Formats a time as `03:12` in UTC, preceded by the date if that differs from the date of `atWallMs`. */
function clockTime(ms: number, atWallMs: number): string {
  const [date, time = ''] = new Date(ms).toISOString().split('T');
  const isToday = new Date(atWallMs).toISOString().startsWith(`${date}`);
  return `${isToday ? '' : `${date} `}${time.slice(0, 5)}`;
}

/**
 * Returns the first line of the output. For a cron job, that line only says that the job has failed, so the last line of
 * the job's log is added.
 */
function outputLine({ check, output }: Content['alerts'][number]): string {
  const [first = '', ...others] = output.trim().split('\n');
  const last = check === cronCheckId ? others.at(-1)?.trim() : undefined;
  const start = first.slice(0, memberOutputCharsMax);
  return last === undefined ? start : `${start} … ${last.slice(-memberOutputCharsMax)}`;
}

/** Lists the first alerts of a group, one per line, followed by the number of alerts that were left out. */
export function memberLines({ alerts, total, kind }: Content): string {
  const showsState =
    kind === 'summary' ||
    (alerts.some(({ resolvedWallMs }) => resolvedWallMs !== null) && endWordOf(alerts) !== 'Recovered');
  const lines = alerts.slice(0, membersMax).map((alert) => {
    const output = outputLine(alert);
    const state = stateOf({
      kind: alert.resolvedWallMs === null ? 'firing' : 'resolved',
      alerts: [alert],
      total: 1,
    });
    return `- ${showsState ? `[${state}] ` : ''}${subjectOf(alert)}${output === '' ? '' : `: ${output}`}`;
  });
  if (total > lines.length) lines.push(`… and ${total - lines.length} more`);
  return lines.join('\n');
}
