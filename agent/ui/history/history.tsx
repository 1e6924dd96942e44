/**
 * The last hours, days and weeks of a check, node or service: a bar of its statuses, uptime by day, and its
 * changes.
 */
import { useState } from 'preact/hooks';
import type { Availability } from '../../../proto/schema/status-page.ts';
import { outputText } from '../../../proto/text/check-output.ts';
import { Calendar, localTimezone } from '../../../proto/text/period.ts';
import type { ApiHistory, ApiSpan } from '../../api/http/events/history-schemas.ts';
import { withParams } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { useMore } from '../parts/more.tsx';
import { Output } from '../parts/output.tsx';
import { Status, toneOf } from '../parts/status.tsx';
import { daysOfCheck, daysShown, periodOf } from '../text/history.ts';
import { formatAge, formatTime } from '../text/time.ts';
import { StatusBar } from './status-bar.tsx';
import { Uptime } from './uptime.tsx';

const hourMs = 3_600_000;
const ranges = {
  '3 hours': 3 * hourMs,
  '24 hours': 24 * hourMs,
  '7 days': 168 * hourMs,
  '30 days': 720 * hourMs,
};
type Range = keyof typeof ranges;
const allDays = `${daysShown * 24}h`;
const everyMs = 60_000;

/** Polls the history of a check, and loads it again when `version` changes. */
function useHistory(node: string, check: string, version: unknown) {
  return usePolled<ApiHistory>(
    `/v1/events/history?${new URLSearchParams({ node, check, since: allDays })}`,
    everyMs,
    version,
  )[0];
}

export function CheckHistory({ node, check, version }: { node: string; check: string; version: unknown }) {
  const own = useHistory(node, check, version);
  return (
    <>
      <History history={own} good="Passing" />
      {typeof own === 'object' && <Changes history={own} />}
    </>
  );
}

/** Shows the history of a service or node, based on the same uptime data as the uptime report. */
export function AvailabilityHistory({
  kind,
  name,
  version,
  isSite = false,
}: {
  kind: 'service' | 'node';
  name: string;
  version: unknown;
  isSite?: boolean;
}) {
  const timezone = localTimezone();
  const calendar = new Calendar(timezone);
  // Load one extra day, so that the bar covers 30 whole days.
  const since = calendar.date(calendar.dayStart(Date.now(), -daysShown));
  const path = withParams(`/v1/events/history/${kind}/${encodeURIComponent(name)}`, { since, timezone });
  return (
    <History
      history={usePolled<Availability>(path, everyMs, version)[0]}
      good={isSite ? 'Reachable' : 'Available'}
    />
  );
}

function History({
  history,
  good,
}: {
  history: Availability | ApiHistory | string | undefined;
  good: string;
}) {
  const [chosen, setRange] = useState<Range>();
  if (history === undefined) return <p class="quiet">Loading the history …</p>;
  if (typeof history === 'string') return <p class="quiet">The history cannot be loaded: {history}</p>;
  const untilWallMs = Date.parse(history.Until);
  // Default to the shortest period for a new check, which would fill little of a 24-hour bar.
  const isNew = untilWallMs - Date.parse(history.Spans[0]?.From ?? history.Until) < ranges['3 hours'];
  const range = chosen ?? (isNew ? '3 hours' : '24 hours');
  const period = { fromWallMs: untilWallMs - ranges[range], toWallMs: untilWallMs };
  return (
    <section class="panel">
      <div class="title">
        <h2>History</h2>
        <fieldset class="choice">
          <legend class="hidden-text">Period</legend>
          {(Object.keys(ranges) as Range[]).map((name) => (
            <button type="button" key={name} aria-pressed={name === range} onClick={() => setRange(name)}>
              {name}
            </button>
          ))}
        </fieldset>
      </div>
      <StatusBar history={history} period={period} />
      <h3>{good} by day</h3>
      <Uptime days={'Days' in history ? history.Days.slice(-daysShown) : daysOfCheck(history, daysShown)} />
    </section>
  );
}

function Changes({ history }: { history: ApiHistory }) {
  const { shown, more } = useMore<ApiSpan>(history.Spans.toReversed());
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
                {span.Offset === 0 ? 'before ' : ''}
                {formatTime(fromWallMs, untilWallMs)}
                <span class="quiet">
                  {' '}
                  {span.To === '' ? 'until now' : `for ${formatAge(toWallMs - fromWallMs)}`}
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
