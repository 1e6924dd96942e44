/** Who was notified of problems, and the button that acknowledges them. */
import { useState } from 'preact/hooks';
import type { ApiProblemPage } from '../../../proto/schema/api/lists.ts';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import type { ProblemGroup } from '../../../proto/schema/lists.ts';
import { notifiedText } from '../../../proto/text/problem-summary.ts';
import { type Params, request } from '../data/api.ts';
import { problemsPath } from '../data/lists.ts';
import { reload } from '../data/live.ts';
import { maySilence } from '../data/rights.ts';
import { NameField, rememberName } from './actions.tsx';

/**
 * Shows who was notified of a problem and of the `related` problems on the same card, with a button that
 * acknowledges them all. Usually either a service or its cause is notified, and the card then does not say
 * why the other one was not.
 */
export function Acknowledge({
  problem,
  related = [],
}: {
  problem: ApiProblem;
  related?: readonly ApiProblem[];
}) {
  const all = [problem, ...related];
  const notified = all.filter(wasNotified);
  const causes = problem.Kind === 'service' && related.length > 0 ? related : [problem];
  const described = notified.length > 0 ? notified : causes;
  // Warnings about the servers need no acknowledgement, because they are neither repeated nor escalated.
  const count = problem.Kind !== 'server' && described.some(isUnacknowledged) ? 1 : 0;
  const texts = [...new Set(described.map(notifiedText))];
  return <Form texts={texts} count={count} waiting={async () => all.filter(isUnacknowledged)} />;
}

const wasNotified = ({ Notified }: ApiProblem) => Notified.length > 0;
const isUnacknowledged = ({ AcknowledgedBy }: ApiProblem) => AcknowledgedBy === '';

/**
 * Shows who was notified of a group of problems (the same failure on many nodes), with a button that
 * acknowledges them all. `members` holds the query parameters that list the problems in the group. `services`
 * are the problems of the services on the same card, which the button also acknowledges.
 */
export function AcknowledgeGroup({
  newest,
  group,
  members,
  services,
}: {
  newest: ApiProblem;
  group: ProblemGroup;
  members: Params;
  services: readonly ApiProblem[];
}) {
  const texts = group.Notifications.map(({ Text, Count }) =>
    Count === group.Count ? Text : `${Text} (${Count} of ${group.Count})`,
  );
  const notified = services.filter(wasNotified);
  texts.push(...notified.map((service) => `Service ${service.ServiceName}: ${notifiedText(service)}`));
  const waiting = async () => {
    const problems: ApiProblem[] = [];
    for (let count = 1; problems.length < count; ) {
      const page = await request<ApiProblemPage>(
        problemsPath({ ...members, offset: problems.length, limit: 1_000 }),
      );
      problems.push(...page.Rows.map(({ Problem }) => Problem));
      count = page.Matching;
    }
    // Acknowledge only the problems that the page has shown. Newer failures must still be notified.
    const shown = problems.filter(({ Since }) => Since >= group.Since && Since <= newest.Since);
    return [...shown, ...services].filter(isUnacknowledged);
  };
  return (
    <Form
      texts={texts}
      count={group.Unacknowledged || notified.filter(isUnacknowledged).length}
      waiting={waiting}
    />
  );
}

interface FormProps {
  readonly texts: readonly string[];
  /** Number of unacknowledged problems. The function `waiting` fetches those problems. */
  readonly count: number;
  waiting(): Promise<readonly ApiProblem[]>;
}

function Form({ texts, count, waiting }: FormProps) {
  const [isOpen, setOpen] = useState(false);
  const [outcome, setOutcome] = useState('');
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const by = rememberName(new FormData(event.currentTarget as HTMLFormElement));
    setOpen(false);
    setOutcome('One moment …');
    setOutcome(await waiting().then((problems) => acknowledgeAll(problems, by), failureText));
    reload();
  };
  return (
    <div class="actions notified">
      <div class="where">
        {texts.map((text) => (
          <div key={text}>{text}</div>
        ))}
      </div>
      {count > 0 && maySilence.value && (
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          Acknowledge …
        </button>
      )}
      {isOpen && (
        <form onSubmit={submit}>
          <NameField />
          <button type="submit">{count > 1 ? `Acknowledge all ${count}` : 'Acknowledge'}</button>
        </form>
      )}
      <output class="outcome">{outcome}</output>
    </div>
  );
}

/**
 * Acknowledges each problem, and returns the last error message or ''. A request fails if its problem has
 * just ended. The loop continues after such an error, because the remaining problems would otherwise keep
 * escalating.
 */
async function acknowledgeAll(problems: readonly ApiProblem[], By: string): Promise<string> {
  let outcome = '';
  for (const { ID, Kind, Node, CheckID } of problems) {
    const body = Kind === 'service' ? { Incident: ID, By } : { Node, Check: CheckID, By };
    await request('/v1/notify/ack', { method: 'PUT', body }).catch((error: Error) => {
      outcome = failureText(error);
    });
  }
  return outcome;
}

function failureText({ message }: Error): string {
  return `That failed: ${message}`;
}
