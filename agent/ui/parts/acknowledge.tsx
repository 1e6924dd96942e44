/** Who was notified of problems, and the button that acknowledges them. */
import { useState } from 'preact/hooks';
import type { ApiProblem } from '../../http/notify/problems-schemas.ts';
import { isReadOnly, request } from '../data/api.ts';
import { groupBy } from '../data/group-by.ts';
import { reloadProblems } from '../data/problems.ts';
import { notifiedText } from '../text/problems.ts';
import { NameField, rememberName } from './actions.tsx';

const textsMax = 3;

export function Acknowledge({ problems }: { problems: readonly ApiProblem[] }) {
  const [isOpen, setOpen] = useState(false);
  const [outcome, setOutcome] = useState('');
  // Warnings about the servers are neither repeated nor escalated.
  const waiting = problems.filter(({ Kind, AcknowledgedBy }) => Kind !== 'server' && AcknowledgedBy === '');
  const texts = [...groupBy(problems, notifiedText)];
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const by = rememberName(new FormData(event.currentTarget as HTMLFormElement));
    setOpen(false);
    setOutcome('One moment …');
    setOutcome(await acknowledgeAll(waiting, by));
    reloadProblems();
  };
  return (
    <div class="actions notified">
      <div class="where">
        {texts.slice(0, textsMax).map(([text, { length }]) => (
          <div key={text}>{texts.length === 1 ? text : `${text} (${length} of ${problems.length})`}</div>
        ))}
      </div>
      {waiting.length > 0 && !isReadOnly.value && (
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          Acknowledge …
        </button>
      )}
      {isOpen && (
        <form onSubmit={submit}>
          <NameField />
          <button type="submit">
            {waiting.length > 1 ? `Acknowledge all ${waiting.length}` : 'Acknowledge'}
          </button>
        </form>
      )}
      <output class="outcome">{outcome}</output>
    </div>
  );
}

/** Returns the last error, or ''. One problem that has just ended must not leave the others to escalate. */
async function acknowledgeAll(problems: readonly ApiProblem[], By: string): Promise<string> {
  let outcome = '';
  for (const { ID, Kind, Node, CheckID } of problems) {
    const body = Kind === 'service' ? { Incident: ID, By } : { Node, Check: CheckID, By };
    await request('/v1/notify/ack', { method: 'PUT', body }).catch((error: Error) => {
      outcome = `That failed: ${error.message}`;
    });
  }
  return outcome;
}
