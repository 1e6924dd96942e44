/** Why the node was declared failed the last time (`rollcall why`). */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { evidenceReason } from '../../../proto/text/evidence-reason.ts';
import { At } from '../parts/since.tsx';
import { tellFailure } from '../text/failure-story.ts';
import { formatClock } from '../text/time.ts';
import { useEvents } from './recorded-events.tsx';

/** Evidence can arrive late, also for an earlier failure. */
const evidenceMax = 10;

export function FailureStorySection({ node, isFailed }: { node: string; isFailed: boolean }) {
  const failure = useEvents({ node, kind: 'node.failed' }, 1)?.Events[0]?.Event;
  if (failure === undefined) return null;
  return (
    <section class={isFailed ? 'story bad' : 'story'}>
      <h2>
        {isFailed ? 'Why it was declared failed' : 'Its last failure'},{' '}
        <At ms={Date.parse(failure.ObservedAt || failure.Time)} />
      </h2>
      <Story failure={failure} />
    </section>
  );
}

function Story({ failure }: { failure: HealthEvent }) {
  const added = useEvents({ node: failure.Node, kind: 'node.evidence' }, evidenceMax)?.Events;
  const evidence = added?.find(({ Event }) => Event.Ref === failure.Offset)?.Event.Evidence;
  if (added === undefined && failure.Evidence === null) return null;
  const story = tellFailure(failure.Evidence) ?? tellFailure(evidence);
  if (story === null)
    return <p>{evidenceReason(failure.Evidence) ?? 'The event log has no evidence for it.'}</p>;
  return (
    <>
      <p>
        <strong>{story.summary}</strong>
      </p>
      <ol class="steps">
        {story.steps.map(({ atWallMs, text }) => (
          <li key={`${atWallMs} ${text}`}>
            <time dateTime={new Date(atWallMs).toISOString()}>{formatClock(atWallMs)}</time> {text}
          </li>
        ))}
      </ol>
      {story.doubt !== '' && <p>{story.doubt}</p>}
    </>
  );
}
