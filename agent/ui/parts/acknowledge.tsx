/** Who was notified of problems, and the buttons that acknowledge and release them. */
import { useState } from 'preact/hooks';
import type { ApiProblemPage } from '../../../proto/schema/api/lists.ts';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import type { ProblemGroup } from '../../../proto/schema/lists.ts';
import { notifiedText } from '../../../proto/wording/problem-summary.ts';
import { type Params, request } from '../data/api.ts';
import { problemsPath } from '../data/lists.ts';
import { reload } from '../data/live.ts';
import { maySilence, userName } from '../data/rights.ts';
import { FormButtons } from '../edit/buttons.tsx';
import { NameField, rememberName } from './actions.tsx';
import { LoginToAcknowledge } from './token-form.tsx';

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
  const names = [...new Set(all.map(({ AcknowledgedBy }) => AcknowledgedBy).filter(Boolean))];
  const badge = count === 0 && names.length > 0 ? `Acknowledged by ${names.join(', ')}` : '';
  const texts = described.map((each) => notifiedText(badge === '' ? each : { ...each, AcknowledgedBy: '' }));
  const canRelease = problem.Kind !== 'server' && names.length > 0;
  return (
    <Form
      texts={[...new Set(texts)]}
      badge={badge}
      count={count}
      canRelease={canRelease}
      load={async () => [problem, ...related.filter(followsCard)]}
    />
  );
}

const wasNotified = ({ Notified }: ApiProblem) => Notified.length > 0;
const isHeldBack = ({ Withheld, Causes }: ApiProblem) =>
  Withheld?.Reason === 'parent' || (Withheld?.Reason === 'maintenance' && Causes.length > 0);
/** What a root holds back is not acknowledged with it, so that it is notified if it outlasts the root. */
const followsCard = (related: ApiProblem) =>
  !isHeldBack(related) || wasNotified(related) || !isUnacknowledged(related);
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
  const load = async () => {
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
    return [...shown, ...services.filter(followsCard)];
  };
  const count = group.Unacknowledged || notified.filter(isUnacknowledged).length;
  const badge = count === 0 ? 'Acknowledged' : '';
  return (
    <Form
      texts={texts}
      badge={badge}
      count={count}
      canRelease={group.Unacknowledged < group.Count}
      load={load}
    />
  );
}

interface FormProps {
  readonly texts: readonly string[];
  /** The text that marks the card as acknowledged, or ''. */
  readonly badge: string;
  /** Number of unacknowledged problems. */
  readonly count: number;
  readonly canRelease: boolean;
  /** Fetches all problems of the card. */
  load(): Promise<readonly ApiProblem[]>;
}

type Action = 'ack' | 'release';

function Form({ texts, badge, count, canRelease, load }: FormProps) {
  const [asking, setAsking] = useState<Action | null>(null);
  const [outcome, setOutcome] = useState('');
  const labels = { ack: count > 1 ? `Acknowledge all ${count}` : 'Acknowledge', release: 'Release' };
  const run = async (action: Action, by: string) => {
    setAsking(null);
    setOutcome('One moment …');
    setOutcome(await load().then((problems) => changeAll(action, problems, by), failureText));
    reload();
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void run(asking!, rememberName(new FormData(event.currentTarget as HTMLFormElement)));
  };
  // A release always asks first, because it pages the others again.
  const opener = (action: Action, label: string) => (
    <button
      type="button"
      aria-expanded={asking === action}
      onClick={() => setAsking(asking === action ? null : action)}
    >
      {label} …
    </button>
  );
  return (
    <div class="actions notified">
      {badge !== '' && (
        <div class="outcome">
          <strong class="acknowledged">{badge}</strong>
        </div>
      )}
      <div class="where">
        {texts.map((text) => (
          <div key={text}>{text}</div>
        ))}
      </div>
      {count > 0 && <LoginToAcknowledge />}
      {count > 0 &&
        maySilence.value &&
        (userName.value === '' ? (
          opener('ack', 'Acknowledge')
        ) : (
          <button type="button" onClick={() => run('ack', userName.value)}>
            {labels.ack}
          </button>
        ))}
      {canRelease && maySilence.value && opener('release', 'Release')}
      {asking !== null && (
        <form class="definition" onSubmit={submit}>
          {asking === 'release' && (
            <span>The problem is notified again, and reminders and escalation resume.</span>
          )}
          <NameField />
          <FormButtons label={labels[asking]} />
        </form>
      )}
      <output class="outcome">{outcome}</output>
    </div>
  );
}

/**
 * Acknowledges or releases each problem, and returns the last error message or ''. A request fails if its
 * problem has just ended. The loop continues after such an error, because the remaining problems would
 * otherwise stay as they are.
 */
async function changeAll(action: Action, problems: readonly ApiProblem[], By: string): Promise<string> {
  // Services come last, because the release of a service can also release causes that are on other cards.
  const changing = problems
    .filter((each) => isUnacknowledged(each) === (action === 'ack'))
    .sort((a, b) => Number(a.Kind === 'service') - Number(b.Kind === 'service'));
  let outcome = '';
  for (const { ID, Kind, Node, CheckID } of changing) {
    const body = Kind === 'service' ? { Incident: ID, By } : { Node, Check: CheckID, By };
    await request(`/v1/notify/${action}`, { method: 'PUT', body }).catch((error: Error) => {
      outcome = failureText(error);
    });
  }
  return outcome;
}

function failureText({ message }: Error): string {
  return `That failed: ${message}`;
}
