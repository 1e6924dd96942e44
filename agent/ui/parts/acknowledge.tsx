/** Who was notified of problems, and the buttons that acknowledge and release them. */

import { useState } from 'preact/hooks';
import type { ApiProblemPage } from '../../../proto/schema/api/lists.ts';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import type { ProblemGroup } from '../../../proto/schema/lists.ts';
import { commentLengthMax } from '../../../proto/text/comment.ts';
import { notifiedText } from '../../../proto/wording/problem-summary.ts';
import type { Acknowledgement } from '../../api/http/notify/acknowledge-schemas.ts';
import { ActionOutput, useAction } from '../action/action.tsx';
import { ignoreSecondClick } from '../action/double-click.ts';
import { useForm } from '../action/form.tsx';
import { refusal } from '../action/mistakes.ts';
import { ApiError, author, change, type Params, request } from '../data/api.ts';
import { problemsPath } from '../data/lists.ts';
import { isStale } from '../data/live.ts';
import { maySilence, userName } from '../data/rights.ts';
import { LoginToAcknowledge } from './token-form.tsx';

/**
 * Shows who was notified of a problem and of the `related` problems on the same card, with a button that
 * acknowledges them all. Usually either a service or its cause is notified, and the card then does not say
 * why the other one was not.
 */
export function Acknowledge(props: { problem: ApiProblem; related?: readonly ApiProblem[] }) {
  const { problem, related = [] } = props;
  const all = [problem, ...related];
  const notified = all.filter(wasNotified);
  const causes = problem.Kind === 'service' && related.length > 0 ? related : [problem];
  const described = notified.length > 0 ? notified : causes;
  // An acknowledged check says nothing about a later failure of its host.
  const host = problem.Kind === 'node' ? [problem] : [];
  // Warnings about the servers need no acknowledgement, because they are neither repeated nor escalated.
  const count = problem.Kind !== 'server' && [...described, ...host].some(isUnacknowledged) ? 1 : 0;
  const names = [...new Set(all.map(({ AcknowledgedBy }) => AcknowledgedBy).filter(Boolean))];
  const comment = all.find(({ Comment }) => Comment)?.Comment;
  const badge =
    count === 0 && names.length > 0
      ? `Acknowledged by ${names.join(', ')}${comment ? `: ${comment}` : ''}`
      : '';
  const texts = described.map((each) => notifiedText(badge === '' ? each : { ...each, AcknowledgedBy: '' }));
  const canRelease = problem.Kind !== 'server' && names.length > 0;
  return (
    <Form
      texts={[...new Set(texts)]}
      badge={badge}
      count={count}
      canRelease={canRelease}
      isOwn={canRelease && names.includes(author())}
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

interface GroupProps {
  readonly newest: ApiProblem;
  readonly group: ProblemGroup;
  readonly members: Params;
  readonly services: readonly ApiProblem[];
}

/**
 * Shows who was notified of a group of problems (the same failure on many nodes), with a button that
 * acknowledges them all. `members` holds the query parameters that list the problems in the group. `services`
 * are the problems of the services on the same card, which the button also acknowledges.
 */
export function AcknowledgeGroup({ newest, group, members, services }: GroupProps) {
  const texts = group.Notifications.map(({ Text, Count }) =>
    Count === group.Count ? Text : `${Text} (${Count} of ${group.Count})`,
  );
  const notified = services.filter(wasNotified);
  texts.push(...notified.map((service) => `Service ${service.ServiceName}: ${notifiedText(service)}`));
  const load = async () => {
    const problems: ApiProblem[] = [];
    for (let count = 1; problems.length < count;) {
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
  /** Whether the user has acknowledged, and so can add a comment. */
  readonly isOwn?: boolean;
  /** Fetches all problems of the card. */
  load(): Promise<readonly ApiProblem[]>;
}

const commentField = {
  label: 'Comment',
  input: 'prose',
  lengthMax: commentLengthMax,
  hint: 'Optional. Colleagues see it, but no customer.',
} as const;

type Action = 'ack' | 'release';

function Form({ texts, badge, count, canRelease, isOwn, load }: FormProps) {
  const [asking, setAsking] = useState<Action | null>(null);
  const action = useAction([badge, count]);
  const form = useForm();
  const labels = {
    ack: ['Save the comment', 'Acknowledge'][count] ?? `Acknowledge all ${count}`,
    release: 'Release',
  };
  const run = (kind: Action, Comment = '') => {
    if (action.busyText !== '') throw refusal('Not saved yet: try again in a moment.');
    setAsking(null);
    return action.run(async () => {
      // The servers say who was first to acknowledge, so a tap waits for a read only if the page may be old.
      if (kind === 'release' || isStale.peek()) await action.requireSeen();
      await changeAll(kind, await load(), Comment);
      return Comment && form.reset;
    });
  };
  // A release always asks first, because it pages the others again.
  const opener = (kind: Action, label: string) => (
    <button
      type="button"
      aria-expanded={asking === kind}
      onClick={() => {
        if (asking !== kind) ignoreSecondClick();
        setAsking(asking === kind ? null : kind);
      }}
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
      {count > 0 && maySilence.value && userName.value !== '' && (
        <button
          type="button"
          aria-disabled={action.busyText !== ''}
          onClick={() => action.busyText || run('ack')}
        >
          {labels.ack}
        </button>
      )}
      {(count > 0 || isOwn) &&
        maySilence.value &&
        opener('ack', count > 0 && userName.value === '' ? 'Acknowledge' : 'Comment')}
      {canRelease && maySilence.value && opener('release', 'Release')}
      {asking !== null &&
        form.view(
          <>
            {asking === 'release' && (
              <span>The problem is notified again, and reminders and escalation resume.</span>
            )}
            {form.nameInput()}
            {asking === 'ack' && form.input(commentField)}
          </>,
          labels[asking],
          async () => void run(asking, asking === 'ack' ? form.text(commentField.label) : ''),
        )}
      <ActionOutput action={action} />
    </div>
  );
}

/**
 * Acknowledges or releases each problem, and rejects with the last error. A request fails if its problem has
 * just ended, which must not keep the remaining problems as they are.
 */
async function changeAll(action: Action, problems: readonly ApiProblem[], Comment: string): Promise<void> {
  // Services come last, because the release of a service can also release causes that are on other cards.
  const changing = problems
    .filter(
      (each) =>
        isUnacknowledged(each) === (action === 'ack') || (Comment && each.AcknowledgedBy === author()),
    )
    .sort((a, b) => Number(a.Kind === 'service') - Number(b.Kind === 'service'));
  let failure: unknown;
  for (const { ID, Kind, Node, CheckID } of changing) {
    const target = Kind === 'service' ? { Incident: ID } : { Node, Check: CheckID };
    const body = { ...target, By: author(), ...(Comment && { Comment }) };
    await change<Acknowledgement>(`/v1/notify/${action}${action === 'ack' ? '?first' : ''}`, { body }).then(
      ({ By }) => {
        if (By !== body.By) failure = refusal(`${By} has acknowledged it before you.`);
      },
      (error: unknown) => {
        // Without an answer, each further problem would wait as long.
        if (!(error instanceof ApiError)) throw error;
        failure = error;
      },
    );
  }
  if (failure) throw failure;
}
