/** Why the node was declared failed the last time (`rollcall why`). */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { evidenceReason } from '../../../proto/text/evidence-reason.ts';
import { At } from '../parts/since.tsx';
import { tellFailure } from '../text/failure-story.ts';
import { formatClock } from '../text/time.ts';
import { useEvents } from './recorded-events.tsx';

const kinds = new Set(['node.failed', 'node.evidence']);

export function FailureStorySection({ node, isFailed }: { node: string; isFailed: boolean }) {
  const events = useEvents({
    query: { node, filter: 'Kind == "node.failed" or Kind == "node.evidence"' },
    matches: (event) => event.Node === node && kinds.has(event.Kind),
  });
  const failure = typeof events === 'string' ? undefined : events.find(({ Kind }) => Kind === 'node.failed');
  if (failure === undefined || typeof events === 'string') return null;
  return (
    <section class={isFailed ? 'story bad' : 'story'}>
      <h2>
        {isFailed ? 'Why it was declared failed' : 'Its last failure'},{' '}
        <At ms={Date.parse(failure.ObservedAt || failure.Time)} />
      </h2>
      <Story failure={failure} events={events} />
    </section>
  );
}

function Story({ failure, events }: { failure: HealthEvent; events: readonly HealthEvent[] }) {
  const evidence = events.find(
    ({ Kind, Ref }) => Kind === 'node.evidence' && Ref === failure.Offset,
  )?.Evidence;
  const story = tellFailure(failure.Evidence) ?? tellFailure(evidence);
  if (story === null)
    return <p>{evidenceReason(failure.Evidence) ?? 'The event log has no evidence for it.'}</p>;
  return (
    <>
      <p>
        <strong>{story.summary}</strong>
      </p>
      <ol class="steps">
        {story.steps.map(({ atMs, text }) => (
          <li key={`${atMs} ${text}`}>
            <time dateTime={new Date(atMs).toISOString()}>{formatClock(atMs)}</time> {text}
          </li>
        ))}
      </ol>
      {story.doubt !== '' && <p>{story.doubt}</p>}
    </>
  );
}
