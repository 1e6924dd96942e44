/**
 * Shows why a node was declared failed the last time and, after its return, why it was gone. `rollcall why`
 * prints the same.
 */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { observedAt } from '../../../proto/schema/event-time.ts';
import { At, When } from '../parts/since.tsx';
import { tellFailure } from '../text/failure-story.ts';
import { formatClock } from '../text/time.ts';
import { useEvents } from './recorded-events.tsx';

/**
 * How many `node.evidence` events are searched. The newest may belong to an earlier failure, because evidence
 * can arrive late.
 */
const evidenceMax = 10;

export function FailureStorySection({ node, isFailed }: { node: string; isFailed: boolean }) {
  const failure = useEvents({ node, kind: 'node.failed' }, 1)?.Events[0]?.Event;
  if (failure === undefined) return null;
  const ms = Date.parse(observedAt(failure));
  if (isFailed) {
    return (
      <section class="story bad">
        <h2>
          Why it was declared failed at <When ms={ms} />
        </h2>
        <Limits failure={failure} />
        <Story failure={failure} />
      </section>
    );
  }
  return (
    <details class="story">
      <summary>
        Its last failure was at <When ms={ms} isEstimated={failure.Estimate !== undefined} />.{' '}
        <Return failure={failure} />
      </summary>
      <Limits failure={failure} />
      <Story failure={failure} />
    </details>
  );
}

/** Shows between which moments a host has failed whose time of failure is an estimate. */
function Limits({ failure: { Estimate } }: { failure: HealthEvent }) {
  if (Estimate === undefined) return null;
  return (
    <p>
      The exact time is not known. It went down between <At ms={Date.parse(Estimate.Earliest)} /> and{' '}
      <At ms={Date.parse(Estimate.Latest)} />.
    </p>
  );
}

/** Shows why the host was gone, if its agent could say so when it recovered from this failure. */
function Return({ failure }: { failure: HealthEvent }) {
  const recovery = useEvents({ node: failure.Node, kind: 'node.recovered' }, 1)?.Events[0]?.Event;
  if (recovery === undefined || recovery.Offset < failure.Offset || recovery.Output === '') return null;
  return <span>{recovery.Output}</span>;
}

function Story({ failure }: { failure: HealthEvent }) {
  const added = useEvents({ node: failure.Node, kind: 'node.evidence' }, evidenceMax)?.Events;
  const evidence = added?.find(({ Event }) => Event.Ref === failure.Offset)?.Event.Evidence;
  const story = tellFailure(failure.Node, failure.Evidence) ?? tellFailure(failure.Node, evidence);
  if (story === null) return added === undefined ? null : <p>{failure.Output}</p>;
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
