/** Who was notified of problems, and the buttons that acknowledge and release them. */

import { useState } from 'preact/hooks';
import type { ApiProblemPage } from '../../../proto/schema/api/lists.ts';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import type { ProblemGroup } from '../../../proto/schema/lists.ts';
import { commentLengthMax } from '../../../proto/text/comment.ts';
import {
  acknowledgementText,
  endedText,
  personText,
  type ShownAcknowledgement,
} from '../../../proto/wording/acknowledgements.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { acknowledgementsIn, receiversText } from '../../../proto/wording/problem-summary.ts';
import type { Acknowledgement, Release } from '../../api/http/notify/acknowledge-schemas.ts';
import { ActionOutput, useAction } from '../action/action.tsx';
import { ignoreSecondClick } from '../action/double-click.ts';
import { useForm } from '../action/form.tsx';
import { refusal } from '../action/mistakes.ts';
import { ApiError, author, change, type Params, request } from '../data/api.ts';
import { problemsPath } from '../data/lists.ts';
import { isStale } from '../data/live.ts';
import { maySilence, userName } from '../data/rights.ts';
import { checkNameOf } from '../text/names.ts';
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
  const together = [problem, ...related.filter((each) => !hasOwnAcknowledgement(each, problem))];
  return (
    <Form
      texts={[...new Set(described.map(receiversText))]}
      entries={entriesOf(all, problem)}
      released={entriesOf(together, problem)}
      count={count}
      isExpected={problem.Expected}
      load={async () => together.filter((each) => each === problem || followsCard(each))}
    />
  );
}

/** An acknowledgement as a card shows it. */
interface Entry extends ShownAcknowledgement {
  /** The problems that it belongs to; '' if that is the card's own problem. */
  readonly of: string;
}

const textOf = (entry: Entry) => `Acknowledged by ${acknowledgementText(entry)}`;
const personOf = ({ By, Receiver }: Entry) => `Acknowledged by ${personText(By, Receiver)}`;

/** Lists an acknowledgement once, even if it belongs to several problems. */
function entriesOf(problems: readonly ApiProblem[], main?: ApiProblem): Entry[] {
  const all = problems.flatMap((problem) => acknowledgementsIn(problem).map((given) => ({ problem, given })));
  return [...Map.groupBy(all, ({ given }) => acknowledgementText(given)).values()].map((same) => ({
    ...same[0]!.given,
    of: same.some(({ problem }) => problem === main)
      ? ''
      : joinNames(
          same.map(({ problem }) => nameOf(problem)),
          3,
        ),
  }));
}

function nameOf(problem: ApiProblem): string {
  const { Kind, Node, NodeTitle = Node, ServiceName } = problem;
  if (Kind === 'service') return `Service ${ServiceName}`;
  return Kind === 'node' ? NodeTitle : `${checkNameOf(problem)} on ${NodeTitle}`;
}

/**
 * Whether a problem only shares the card, and was acknowledged by itself, like a backup that had failed before
 * its host died. The comments and the release of the card's problem then leave it alone.
 */
function hasOwnAcknowledgement(related: ApiProblem, main: ApiProblem): boolean {
  if (related.Kind === 'service' || main.Kind === 'service' || related.Causes.includes(main.ID)) return false;
  const [own, ofMain] = [related, main].map((each) => acknowledgementsIn(each).map(acknowledgementText));
  return !isUnacknowledged(related) && ofMain!.length > 0 && !own!.some((text) => ofMain!.includes(text));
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
  texts.push(...notified.map((service) => `Service ${service.ServiceName}: ${receiversText(service)}`));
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
  const ofGroup = (group.Acknowledgements ?? []).map(({ Count, ...given }) => ({
    ...given,
    of: Count === group.Count ? '' : `${Count} of ${group.Count}`,
  }));
  const ofServices = entriesOf(services).filter((each) => !ofGroup.map(textOf).includes(textOf(each)));
  const entries = [...ofGroup, ...ofServices];
  return (
    <Form
      texts={texts}
      entries={entries}
      released={entries}
      count={count}
      isExpected={newest.Expected}
      load={load}
    />
  );
}

interface FormProps {
  readonly texts: readonly string[];
  /** All acknowledgements on the card, and those that a release ends. */
  readonly entries: readonly Entry[];
  readonly released: readonly Entry[];
  /** Number of unacknowledged problems. */
  readonly count: number;
  /** Whether a silence or maintenance, for example, holds the notifications back anyway. */
  readonly isExpected: boolean;
  /** Fetches the problems that the buttons change. */
  load(): Promise<readonly ApiProblem[]>;
}

const commentField = {
  label: 'Comment',
  input: 'prose',
  lengthMax: commentLengthMax,
  hint: 'Optional. Your colleagues see it, but customers do not.',
} as const;

type Action = 'ack' | 'release';

function Form({ texts, entries, released, count, isExpected, load }: FormProps) {
  const [asking, setAsking] = useState<Action | null>(null);
  const action = useAction([entries, count]);
  const form = useForm();
  const comment = asking === 'ack' ? form.text(commentField.label) : '';
  const isOwn = released.some(({ By, Receiver }) => By === author() && Receiver === undefined);
  const labels = {
    ack:
      [isOwn || comment !== '' ? 'Save the comment' : 'Acknowledge too', 'Acknowledge'][count] ??
      `Acknowledge all ${count}`,
    release: 'Release',
  };
  const acknowledge = async () => {
    // The servers say who was first to acknowledge, so a tap waits for a read only if the page may be old.
    if (isStale.peek()) await action.requireSeen();
    await acknowledgeAll(await load(), count > 0, comment);
    // After a failure, the form stays open with its text for a second try.
    return () => {
      setAsking(null);
      form.reset();
    };
  };
  const release = async () => {
    await action.requireSeen();
    return releaseAll(await load());
  };
  const save = async () => {
    if (action.busyText !== '') throw refusal('Not saved yet: try again in a moment.');
    if (asking === 'ack') return acknowledge();
    setAsking(null);
    void action.run(release);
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
      {entries.map((entry) => (
        <div class="outcome" key={`${entry.of} ${textOf(entry)}`}>
          {entry.of !== '' && <span class="where">{entry.of}: </span>}
          {/* The badge also takes the color from the card, so it is only for a card that needs nobody else. */}
          {count === 0 ? <strong class="acknowledged">{personOf(entry)}</strong> : personOf(entry)}
          {entry.Comment && (
            <p class="comment">
              <span class="hidden-text">: </span>
              {entry.Comment}
            </p>
          )}
        </div>
      ))}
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
          onClick={() => (asking === 'ack' ? form.submit(save) : action.run(acknowledge))}
        >
          {labels.ack}
        </button>
      )}
      {(count > 0 || released.length > 0) &&
        maySilence.value &&
        opener('ack', count > 0 && userName.value === '' ? 'Acknowledge' : 'Comment')}
      {released.length > 0 && maySilence.value && opener('release', 'Release')}
      {asking !== null &&
        form.view(
          <>
            {asking === 'release' && (
              <span>
                This ends {endedText(released)}.{' '}
                {isExpected
                  ? 'The problem is notified again once no silence or maintenance holds it back.'
                  : 'The problem is notified again, and reminders and escalation resume.'}
              </span>
            )}
            {form.nameInput()}
            {asking === 'ack' && form.input(commentField)}
          </>,
          labels[asking],
          save,
        )}
      <ActionOutput action={action} />
    </div>
  );
}

/**
 * `isFirst` is true if the card was shown as unacknowledged. The problems that already have an acknowledgement
 * then keep it as it is, unless none is left.
 */
async function acknowledgeAll(
  problems: readonly ApiProblem[],
  isFirst: boolean,
  Comment: string,
): Promise<void> {
  const open = problems.filter(isUnacknowledged);
  const body = { By: author(), ...(Comment && { Comment }) };
  // A comment is stored even if somebody else was faster.
  const path = `/v1/notify/ack${isFirst && Comment === '' ? '?first' : ''}`;
  await changeEach(isFirst && open.length > 0 ? open : problems, async (target) => {
    const { By } = await change<Acknowledgement>(path, { body: { ...target, ...body } });
    if (By !== body.By) throw refusal(`${By} has acknowledged it before you.`);
  });
}

/** Resolves to a sentence that says what has ended. */
async function releaseAll(problems: readonly ApiProblem[]): Promise<string> {
  const ended: ShownAcknowledgement[] = [];
  const acknowledged = problems.filter((each) => acknowledgementsIn(each).length > 0);
  await changeEach(acknowledged, async (target) => {
    const { Ended } = await change<Release>('/v1/notify/release', { body: { ...target, By: author() } });
    ended.push(...Ended);
  });
  return ended.length === 0 ? '' : `Released. That has ended ${endedText(ended)}.`;
}

/**
 * Changes each problem, and rejects with the last error. A request fails if its problem has just ended, which
 * must not keep the remaining problems as they are.
 */
async function changeEach(
  problems: readonly ApiProblem[],
  send: (target: object) => Promise<void>,
): Promise<void> {
  // Services come last, because the release of a service can also release causes that are on other cards.
  const sorted = problems.toSorted((a, b) => Number(a.Kind === 'service') - Number(b.Kind === 'service'));
  let failure: unknown;
  for (const { ID, Kind, Node, CheckID } of sorted) {
    await send(Kind === 'service' ? { Incident: ID } : { Node, Check: CheckID }).catch((error: unknown) => {
      // Without an answer, each further problem would wait as long.
      if (!(error instanceof ApiError)) throw error;
      failure = error;
    });
  }
  if (failure) throw failure;
}
