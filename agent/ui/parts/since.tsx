/** Times that stay correct while the page is open. */
import { about } from '../../../proto/schema/event-time.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { agentNowWallMs } from '../data/status.ts';
import { formatFull, formatTime } from '../text/time.ts';

/**
 * Shows the time since `ms`, such as `for 12 min`, with the exact time as a tooltip. `exceptSeconds` are left
 * out, such as the time in which a check was healthy between two failures.
 */
export function Since({
  ms,
  word = 'for',
  exceptSeconds = 0,
  isEstimated,
}: {
  ms: number;
  word?: string;
  exceptSeconds?: number | undefined;
  isEstimated?: boolean | undefined;
}) {
  if (!(ms > 0)) return null;
  return (
    <time
      class="since"
      dateTime={new Date(ms).toISOString()}
      title={`since ${about(isEstimated)}${formatFull(ms)}`}
    >
      {word} {about(isEstimated) + durationText(agentNowWallMs.value - ms - exceptSeconds * 1_000)}
    </time>
  );
}

/** Shows a time such as `20:41:07`, with the date if it is not today. */
export function At({ ms }: { ms: number }) {
  return (
    <time dateTime={new Date(ms).toISOString()} title={formatFull(ms)}>
      {formatTime(ms, agentNowWallMs.value)}
    </time>
  );
}

/**
 * Shows a local time with its distance from now, such as `20:41:07, 3 min ago`. Only with `isAhead` can it
 * say `in 3 min`, so that a small difference between clocks does not put an event into the future.
 */
export function When({
  ms,
  isAhead = false,
  isEstimated = false,
}: {
  ms: number;
  isAhead?: boolean;
  isEstimated?: boolean;
}) {
  return (
    <span class="when">
      {about(isEstimated)}
      <At ms={ms} />, <Relative ms={ms} isAhead={isAhead} />
    </span>
  );
}

/** Like `When`, but shows only the distance from now, with the exact time as a tooltip. */
export function Relative({ ms, isAhead = false }: { ms: number; isAhead?: boolean }) {
  const ageMs = agentNowWallMs.value - ms;
  return (
    <span title={formatFull(ms)}>
      {isAhead && ageMs < 0 ? `in ${durationText(-ageMs)}` : `${durationText(ageMs)} ago`}
    </span>
  );
}
