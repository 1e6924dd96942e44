/** Prints the history of a node, service or check: a summary, a timeline and a table of status changes. */

import { about } from '../../../proto/schema/event-time.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { causeOf } from '../../../proto/wording/check-output.ts';
import type { ApiHistory } from '../../api/http/events/history-schemas.ts';
import { formatUptime } from '../../api/text/report.ts';
import { type Display, isTerminal, plainDisplay, stripControlChars } from '../terminal.ts';
import { timeOrAge } from './age.ts';
import { formatTable } from './table.ts';
import { wrap } from './width.ts';

const lineWidth = 60;
/**
 * The timeline's characters and the statuses that they stand for, from best to worst. Each cell shows the
 * worst status in its time span.
 */
const cells: ReadonlyArray<readonly [cell: string, statuses: readonly string[]]> = [
  ['·', ['', 'pending', 'unknown']],
  ['─', ['passing', 'alive']],
  ['░', ['left', 'maintenance']],
  ['▒', ['warning', 'degraded']],
  ['▓', ['stale', 'flapping']],
  ['█', ['critical', 'failed']],
];

/** A history to print. A service's history has `Service` set, and an empty `Node` and `Check`. */
export type ShownHistory = ApiHistory & { readonly Service?: string; readonly Estimated?: boolean };

/**
 * Formats a history as a summary, a timeline and a table of the last `spansShown` statuses. The text ends
 * with a newline.
 */
export function formatHistory(history: ShownHistory, spansShown: number, display = plainDisplay): string {
  const { Node, Check, Since, Until, Changes, Uptime, Truncated, Spans } = history;
  const name = stripControlChars(history.Service ?? (Check === '' ? Node : `${Node}/${Check}`));
  const changes = Changes === 1 ? '1 change' : `${Changes} changes`;
  const lines = [
    `${name}: ${stripControlChars(statusText(history.Status))}${history.StatusSince === '' ? '' : ` since ${sinceText(history, display)}`}`,
    `${timeOrAge(Since, display)}  ${changes}, up ${history.Estimated ? 'about ' : ''}${formatUptime(Uptime)}${Truncated ? ', the event log does not reach back to the start' : ''}`,
    `[${timeline(history)}] ${isTerminal(display) ? 'now' : Until}`,
    ...leaderlessLines(history).flatMap((line) => wrap(line, display.columns)),
    '',
  ];
  const newest = spansShown === 0 ? [] : Spans.slice(-spansShown);
  const rows = newest.map((span, at) => [
    about(span.FromEstimated) + timeOrAge(span.From, display),
    statusText(span.Status),
    about(span.FromEstimated || newest[at + 1]?.FromEstimated) + durationText(span.Seconds * 1_000, 'exact'),
    span.Offset === 0 ? '' : String(span.Offset),
    causeOf(span.Output),
  ]);
  return `${lines.join('\n')}${formatTable(['From', 'Status', 'For', 'Event', 'Output'], rows, { display, optional: ['Event'] })}`;
}

function sinceText({ StatusSince, Spans }: ApiHistory, display: Display): string {
  return about(Spans.at(-1)?.FromEstimated) + timeOrAge(StatusSince, display);
}

function leaderlessLines({ Leaderless }: ApiHistory): string[] {
  const newest = Leaderless.at(-1);
  if (newest === undefined) return [];
  const times = Leaderless.length === 1 ? '' : ` (and ${Leaderless.length - 1} times before)`;
  return [
    `The servers had no leader from ${newest.From} to ${newest.To}${times}: failures in that time may be missing.`,
  ];
}

/** Returns the table cells that summarize one history. */
export function summaryRow(history: ApiHistory, display: Display): string[] {
  const { Node, Check, Status, Changes, Uptime } = history;
  return [
    Node,
    Check,
    statusText(Status),
    sinceText(history, display),
    String(Changes),
    formatUptime(Uptime),
  ];
}

/** Draws a timeline such as `···──────█──`, in which each character covers an equal part of the period. */
function timeline({ Since, Until, Spans }: ApiHistory): string {
  const sinceWallMs = Date.parse(Since);
  const cellMs = Math.max(1, Date.parse(Until) - sinceWallMs) / lineWidth;
  const badness = new Array<number>(lineWidth).fill(0);
  for (const { Status, From, To } of Spans) {
    const bad = cells.findIndex(([, statuses]) => statuses.includes(Status));
    const first = Math.floor((Date.parse(From) - sinceWallMs) / cellMs);
    const last = Math.ceil((Date.parse(To === '' ? Until : To) - sinceWallMs) / cellMs) - 1;
    for (let at = Math.max(0, first); at <= Math.min(lineWidth - 1, Math.max(first, last)); at++) {
      badness[at] = Math.max(badness[at]!, bad);
    }
  }
  return badness.map((bad) => cells[bad]![0]).join('');
}

function statusText(status: string): string {
  return status === '' ? '(gone)' : status;
}
