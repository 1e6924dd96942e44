/** One box for each day, and the uptime in percent. */
import { durationText } from '../../../proto/time/duration.ts';
import { type Day, uptimeOf } from '../text/history.ts';
import { formatDate, formatShare } from '../text/time.ts';

export function DayBoxes({ days }: { days: readonly Day[] }) {
  return (
    <ol class={days.length > 31 ? 'days many' : 'days'}>
      {days.map((day) => (
        <li key={day.Date} class={toneOfDay(day)}>
          <span class="tip">{describeDay(day)}</span>
        </li>
      ))}
    </ol>
  );
}

/** Shows the uptime of `days`, which must be ordered oldest first and end with today. */
export function Uptime({ days }: { days: readonly Day[] }) {
  return (
    <>
      <DayBoxes days={days} />
      <p class="uptime">
        <span>
          {days.length} days: {shareText(days)}
        </span>{' '}
        <span>7 days: {shareText(days.slice(-7))}</span> <span>Today: {shareText(days.slice(-1))}</span>
      </p>
    </>
  );
}

function shareText(days: readonly Day[]): string {
  const uptime = uptimeOf(days);
  if (uptime === null) return 'unknown';
  return `${days.some(({ Estimated }) => Estimated) ? 'about ' : ''}${formatShare(uptime)}`;
}

function toneOfDay(day: Day): string {
  const uptime = uptimeOf([day]);
  if (uptime === null) return 'unknown';
  if (uptime === 1) return 'good';
  return day.DownSeconds < (day.UpSeconds + day.DownSeconds + (day.WarningSeconds ?? 0)) / 100
    ? 'warn'
    : 'bad';
}

function describeDay(day: Day): string {
  const lengths = {
    'down for': day.DownSeconds,
    maintenance: day.MaintenanceSeconds,
    unknown: day.UnknownSeconds,
  };
  const texts = Object.entries(lengths).flatMap(([text, seconds]) =>
    seconds === 0 ? [] : [`${text} ${durationText(seconds * 1_000)}`],
  );
  if (uptimeOf([day]) !== null) texts.unshift(shareText([day]));
  return `${formatDate(day.Date)}: ${texts.join(', ') || 'no data'}`;
}
