import type { RecentHistory } from '../../../proto/schema/lists.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { toneOf } from '../parts/status.tsx';
import { formatClock } from '../text/time.ts';

/** Returns the period that a bar covers, such as `Last 24 h`. */
export function periodTitle(history: RecentHistory | null | undefined): string {
  return history ? `Last ${durationText(history.PartSeconds * history.Parts.length * 1_000)}` : 'History';
}

/** Draws the recent history of a row as a bar of small boxes, with the newest on the right. */
export function RecentBar({ history }: { history: RecentHistory | null | undefined }) {
  if (!history) return <div class="boxes" />;
  const { From, PartSeconds, Parts } = history;
  const timeOf = (at: number) => formatClock(Date.parse(From) + at * PartSeconds * 1_000);
  const last = Parts.findLastIndex((status) => toneOf(status) === 'bad');
  const summary = last === -1 ? 'no failure' : `last failure at about ${timeOf(last)}`;
  return (
    <div class="boxes" role="img" aria-label={`${periodTitle(history)}: ${summary}`}>
      {Parts.map((status, at) => (
        <span
          key={at}
          class={status === 'maintenance' ? status : toneOf(status)}
          title={`Worst status from ${timeOf(at)} to ${timeOf(at + 1)}: ${status || 'unknown'}`}
        />
      ))}
    </div>
  );
}
