import type { SampleResult } from '../../../proto/schema/api/notify.ts';
import { Status } from '../parts/status.tsx';

/** Shows what a receiver has answered to a test message. */
export function SampleAnswer({ results, isSaved }: { results: readonly SampleResult[]; isSaved: boolean }) {
  const { Delivered, Answer } = results.at(-1)!;
  return (
    <span>
      <Status
        status={Delivered ? 'passing' : 'failed'}
        label={`The test message was ${Delivered ? 'accepted' : 'not accepted'}:`}
      />{' '}
      {Answer}
      {!isSaved && <span class="quiet"> · Nothing is saved yet.</span>}
    </span>
  );
}
