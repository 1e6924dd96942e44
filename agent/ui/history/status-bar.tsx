import { durationText } from '../../../proto/time/duration.ts';
import { toneOf } from '../parts/status.tsx';
import { countOutages, type Period, periodOf, type Timeline } from '../text/history.ts';
import { formatFull, formatTime } from '../text/time.ts';

/**
 * Draws a history as one colored bar, from the oldest status on the left to the current status on the right.
 */
export function StatusBar({ history, period }: { history: Timeline; period: Period }) {
  const lengthMs = period.toWallMs - period.fromWallMs;
  const spans = history.Spans.map((span) => ({ span, ...periodOf(span, history) })).filter(
    ({ toWallMs }) => toWallMs > period.fromWallMs,
  );
  const bad =
    countOutages(spans.map(({ span }) => span)) +
    spans.filter(({ span }) => span.Status === 'flapping').length;
  // Draw failures last, so that the rectangle of the following status cannot cover a short failure. The same
  // holds for maintenance.
  const rank = (status: string) => (toneOf(status) === 'bad' ? 2 : Number(status === 'maintenance'));
  spans.sort((a, b) => rank(a.span.Status) - rank(b.span.Status));
  const label = bad === 0 ? 'no failure' : `${bad} ${bad === 1 ? 'failure' : 'failures'}`;
  return (
    <div class="bar">
      <svg
        viewBox="0 0 1000 10"
        preserveAspectRatio="none"
        role="img"
        aria-label={`Last ${durationText(lengthMs)}: ${label}`}
      >
        {spans.map(({ span, fromWallMs, toWallMs }) => {
          const x = (Math.max(0, fromWallMs - period.fromWallMs) / lengthMs) * 1000;
          const end = ((toWallMs - period.fromWallMs) / lengthMs) * 1000;
          // Use a minimum width, so that even a very short failure is visible.
          const width = Math.max(3, end - x);
          return (
            <rect
              key={`${fromWallMs} ${span.Status}`}
              class={span.Status === 'maintenance' ? span.Status : toneOf(span.Status)}
              x={Math.min(x, 1000 - width)}
              width={width}
              height="10"
            >
              <title>{`${span.Status || 'no data'} from ${formatFull(fromWallMs)}, ${durationText(toWallMs - fromWallMs)}`}</title>
            </rect>
          );
        })}
      </svg>
      <div class="ends">
        <span>{formatTime(period.fromWallMs, period.toWallMs)}</span>
        <span>now</span>
      </div>
    </div>
  );
}
