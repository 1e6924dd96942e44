/** One box for each day, and the uptime in percent. */
import { type Day, daysShown, type Timeline, uptimeByDay, uptimeOf } from '../text/history.ts';
import { formatAge, formatDay, formatShare } from '../text/time.ts';

export function Uptime({ history }: { history: Timeline }) {
  const days = uptimeByDay(history, daysShown);
  const share = (some: readonly Day[]) => {
    const uptime = uptimeOf(some);
    return uptime === null ? 'unknown' : formatShare(uptime);
  };
  return (
    <>
      <ol class="days">
        {days.map((day) => (
          <li key={day.fromMs} class={toneOfDay(day)}>
            <span class="tip">{describeDay(day)}</span>
          </li>
        ))}
      </ol>
      <p class="uptime">
        <span>
          {days.length} days: {share(days)}
        </span>{' '}
        <span>7 days: {share(days.slice(-7))}</span> <span>Today: {share(days.slice(-1))}</span>
      </p>
    </>
  );
}

function toneOfDay({ knownMs, upMs, downMs }: Day): string {
  if (knownMs === 0) return 'unknown';
  if (upMs === knownMs) return 'good';
  return downMs < knownMs / 100 ? 'warn' : 'bad';
}

function describeDay(day: Day): string {
  const uptime = uptimeOf([day]);
  if (uptime === null) return `${formatDay(day.fromMs)}: no data`;
  const down = day.downMs === 0 ? '' : `, failed for ${formatAge(day.downMs)}`;
  return `${formatDay(day.fromMs)}: ${formatShare(uptime)}${down}`;
}
