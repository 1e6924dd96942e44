/**
 * The last hours, days and weeks of a check, node or service: a bar of its statuses, uptime by day, and its
 * changes.
 */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { about } from '../../../proto/schema/event-time.ts';
import type { Availability } from '../../../proto/schema/status-page.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { Calendar } from '../../../proto/time/period.ts';
import { outputText } from '../../../proto/wording/check-output.ts';
import type { ApiHistory, ApiSpan } from '../../api/http/events/history-schemas.ts';
import { withParams } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { Output } from '../parts/output.tsx';
import { usePaged } from '../parts/pager.tsx';
import { Status, toneOf } from '../parts/status.tsx';
import {
  checkRanges,
  daysOfCheck,
  daysShown,
  periodOf,
  type Range,
  ranges,
  type Timeline,
} from '../text/history.ts';
import { browserZone } from '../text/plans.ts';
import { formatShare, formatTime } from '../text/time.ts';
import { StatusBar } from './status-bar.tsx';
import { DayBoxes } from './uptime.tsx';

const hourMs = 3_600_000;
const everyMs = 60_000;

export function checkHistoryPath(node: string, check: string): string {
  return `/v1/events/history?${new URLSearchParams({ node, check })}`;
}

/** Polls the history of the last `hours`, and loads it again when `version` changes. */
export function useHistory<T extends Availability | ApiHistory>(
  path: string,
  hours: number,
  version: unknown,
) {
  const since = `${path.includes('?') ? '&' : '?'}since=${hours}h`;
  // A chart ends where this history ends, so it is polled as often as the values.
  return usePolled<T>(path + since, everyMs / 2, version)[0];
}

export function CheckHistory({ node, check, version }: { node: string; check: string; version: unknown }) {
  const path = checkHistoryPath(node, check);
  const own = usePolled<ApiHistory>(`${path}&since=${daysShown * 24}h`, everyMs, version)[0];
  return (
    <>
      <History path={path} version={version} month={own} offered={checkRanges} good="Passing" />
      {typeof own === 'object' && <Changes history={own} />}
    </>
  );
}

/** Draws charts for the period that was chosen for the history. */
type Charts = (range: Range, history: Timeline | undefined) => ComponentChildren;

/** Shows the history of a service or node, based on the same uptime data as the uptime report. */
export function AvailabilityHistory({
  kind,
  name,
  version,
  isSite = false,
  charts,
}: {
  kind: 'service' | 'node';
  name: string;
  version: unknown;
  isSite?: boolean;
  charts?: Charts;
}) {
  const timezone = browserZone;
  const calendar = new Calendar(timezone);
  // Load one extra day, so that the bar covers 30 whole days.
  const since = calendar.date(calendar.dayStart(Date.now(), -daysShown));
  const path = `/v1/events/history/${kind}/${encodeURIComponent(name)}`;
  const [month] = usePolled<Availability>(withParams(path, { since, timezone }), everyMs, version);
  const good = isSite ? 'Reachable' : 'Available';
  return <History path={path} version={version} month={month} offered={ranges} good={good} charts={charts} />;
}

function History({
  path,
  version,
  month,
  offered,
  good,
  charts,
}: {
  path: string;
  version: unknown;
  month: Availability | ApiHistory | string | undefined;
  offered: readonly Range[];
  good: string;
  charts?: Charts | undefined;
}) {
  const [chosen, setRange] = useState<Range>();
  const lengthMs = (from: string, until: string) => Date.parse(until) - Date.parse(from);
  // Default to the shortest period for a new check, which would fill little of a 24-hour bar.
  const isNew =
    typeof month === 'object' && lengthMs(month.Spans[0]?.From ?? month.Until, month.Until) < 2 * hourMs;
  const range = chosen ?? ranges[isNew ? 0 : 1];
  // Only the servers can compute the uptime of a period, because old days may have only their totals.
  const found = useHistory(path, range.hours, version);
  if (month === undefined) return <p class="quiet">Loading the history …</p>;
  if (typeof month === 'string') {
    return (
      <section>
        <p class="quiet">The history cannot be loaded: {month}</p>
        {charts?.(range, undefined)}
      </section>
    );
  }
  // After a choice, `found` is that of the previous period until the answer arrives.
  const isLoaded =
    typeof found === 'object' && Math.round(lengthMs(found.Since, found.Until) / hourMs) === range.hours;
  const history = isLoaded ? found : month;
  const toWallMs = Date.parse(history.Until);
  const uptime = isLoaded && found.Uptime !== null ? formatShare(found.Uptime) : '–';
  return (
    <section class={charts ? 'panel charted' : 'panel'}>
      <div class="title">
        <h2>History</h2>
        <RangeChoice label="Period" offered={offered} range={range} onChoice={setRange} />
      </div>
      <p class="measures">
        <b>
          {good === 'Passing' ? good : 'Uptime'}, {range.name}
        </b>
        {isLoaded && 'Estimated' in found && found.Estimated && 'about '}
        {uptime}
      </p>
      <StatusBar history={history} period={{ fromWallMs: toWallMs - range.hours * hourMs, toWallMs }} />
      {charts?.(range, history)}
      <h3>
        {good} by day, last {daysShown} days
      </h3>
      <DayBoxes days={'Days' in month ? month.Days.slice(-daysShown) : daysOfCheck(month, daysShown)} />
    </section>
  );
}

export function RangeChoice({
  label,
  offered,
  range,
  onChoice,
}: {
  label: string;
  offered: readonly Range[];
  range: Range;
  onChoice: (range: Range) => void;
}) {
  return (
    <fieldset class="choice">
      <legend class="hidden-text">{label}</legend>
      {offered.map((each) => (
        <button type="button" key={each.name} aria-pressed={each === range} onClick={() => onChoice(each)}>
          {each.name}
        </button>
      ))}
    </fieldset>
  );
}

function Changes({ history }: { history: ApiHistory }) {
  const { shown, more } = usePaged<ApiSpan>(history.Spans.toReversed());
  const untilWallMs = Date.parse(history.Until);
  return (
    <>
      <h3>Changes</h3>
      <ol class="changes">
        {shown.map((span) => {
          const { fromWallMs, toWallMs } = periodOf(span, history);
          return (
            <li key={`${span.Offset} ${span.From}`}>
              <Status status={span.Status} />
              <span>
                {about(span.FromEstimated) || (span.Offset === 0 ? 'before ' : '')}
                {formatTime(fromWallMs, untilWallMs)}
                <span class="quiet">
                  {' '}
                  {span.To === '' ? 'until now' : `for ${durationText(toWallMs - fromWallMs)}`}
                </span>
              </span>
              {toneOf(span.Status) !== 'good' && <Output text={outputText(span.Output)} lines={3} />}
            </li>
          );
        })}
      </ol>
      {more}
      {history.Truncated && <p class="quiet">Older changes are no longer in the event log.</p>}
    </>
  );
}
