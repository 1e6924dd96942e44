/**
 * Runs the work of every button and form that changes something: one at a time, on the version that the user has
 * seen, and with a message that stays only until the next action, the next page, or another version.
 */
import { effect, signal, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { changesSent, isOutage, pause } from '../data/api.ts';
import { hasFailedReads, reload } from '../data/polled.ts';
import { path } from '../route.ts';
import { ignoreSecondClick } from './double-click.ts';
import { type Mistakes, mistakesOf, refusal } from './mistakes.ts';
import { ask, type Question } from './question.tsx';

/** Resolves to a message, or to what happens once the page shows the change, such as closing a form. */
export type Work = () => Promise<unknown>;

interface Outcome {
  /** Null if the button or form has left the page during its work. */
  readonly owner: object | null;
  readonly version: string | undefined;
  readonly view?: ComponentChildren;
  readonly mistakes: Mistakes;
  /** Whether the action has failed because the agent or the servers did not answer. */
  readonly isOfOutage: boolean;
}

const outcome = signal<Outcome | null>(null);
effect(() => {
  if (path.value) outcome.value = null;
});

const unreadable = refusal('Not done: the page cannot read the current state. Try again.');
const afterOutage: Mistakes = [
  { Path: [], Message: 'The last attempt failed while the connection was down. You can try again.' },
];

/** The cause of an outage is no longer true after its end, but the user must still learn of the failure. */
function currentMistakes(of: Outcome | null): Mistakes {
  return of?.isOfOutage && !hasFailedReads.value ? afterOutage : (of?.mistakes ?? []);
}

/** A read that hangs must not keep a button busy. */
const reloadMsMax = 8_000;

/** `version` is what the action is about, as the page shows it now. */
export function useAction(version?: unknown) {
  const busyText = useSignal('');
  const self = useRef({ version: '' as string | undefined, isGone: false, restoreFocus: () => {} }).current;
  self.version = JSON.stringify(version);
  const seen = self.version;
  useEffect(
    () => () => {
      self.isGone = true;
      // The button can also disappear a moment after its work, when the page next reads the time.
      void pause(0).then(self.restoreFocus);
    },
    [],
  );
  const own = outcome.value?.owner === self ? outcome.value : null;
  useEffect(() => {
    if (own !== null && own.version !== seen) outcome.value = null;
  });

  const run = async (work: Work, text = 'One moment …') => {
    if (busyText.peek() !== '') return;
    ignoreSecondClick();
    [busyText.value, outcome.value] = [text, null];
    const [sent, restoreFocus] = [changesSent(), rememberFocus()];
    const [result] = await Promise.allSettled([work()]);
    if (changesSent() !== sent) await Promise.race([reload(), pause(reloadMsMax)]);
    const value = result.status === 'fulfilled' ? result.value : undefined;
    const mistakes = result.status === 'fulfilled' ? [] : mistakesOf(result.reason);
    const view = typeof value === 'function' ? undefined : (value as ComponentChildren);
    const isOfOutage =
      result.status === 'rejected' && (result.reason === unreadable || isOutage(result.reason));
    busyText.value = '';
    if (mistakes.length > 0 || view)
      outcome.value = { owner: self.isGone ? null : self, version: self.version, view, mistakes, isOfOutage };
    if (typeof value === 'function' && !self.isGone) value();
    self.restoreFocus = restoreFocus;
    await pause(0);
    restoreFocus();
  };
  /** Rejects if the servers have another version than the page showed when the action began. */
  const requireSeen = async () => {
    const shownPath = path.peek();
    if (!(await reload())) throw unreadable;
    if (self.version !== seen || (self.isGone && path.peek() === shownPath))
      throw refusal('Not done: this has changed in the meantime. The page now shows the current state.');
  };
  const mistakes = currentMistakes(own);
  return { run, requireSeen, busyText: busyText.value, view: own?.view, mistakes, outcome: own };
}

/** Returns a function that keeps the focus near its place if the focused element has been removed. */
function rememberFocus(): () => void {
  const around: HTMLElement[] = [];
  for (let at = document.activeElement; at instanceof HTMLElement; at = at.parentElement) around.push(at);
  return () => {
    const kept = around.find(({ isConnected }) => isConnected);
    if (document.activeElement !== document.body || kept === undefined) return;
    if (kept.tabIndex < 0) kept.tabIndex = -1;
    kept.focus({ preventScroll: true });
  };
}

export const textOfMistakes = (mistakes: Mistakes) => mistakes.map(({ Message }) => Message).join(' ');

export function ActionOutput({
  action: { busyText, view, mistakes },
}: {
  action: ReturnType<typeof useAction>;
}) {
  return (
    <output class="outcome">
      {busyText || view || (mistakes.length > 0 && <strong class="bad">{textOfMistakes(mistakes)}</strong>)}
    </output>
  );
}

interface ButtonProps {
  readonly work: Work;
  /** What the action is about. If the servers have another version, the button says so and does nothing. */
  readonly seen?: unknown;
  /** For an action that is right for any version: its message disappears when this changes. */
  readonly version?: unknown;
  /** Set if the action cannot be undone, or reaches further than the page shows. */
  readonly question?: (() => Question | Promise<Question>) | undefined;
  /** What the action is about, for screen readers. */
  readonly of?: string;
  readonly children: ComponentChildren;
}

export function ActionButton({ work, seen, version, question, of, children }: ButtonProps) {
  const action = useAction(seen ?? version);
  const press = async () => {
    if (question) await ask(question());
    if (seen !== undefined) await action.requireSeen();
    return work();
  };
  return (
    <>
      <button type="button" aria-disabled={action.busyText !== ''} onClick={() => action.run(press)}>
        {children}
        {of && <span class="hidden-text"> {of}</span>}
        {question && ' …'}
      </button>
      <ActionOutput action={action} />
    </>
  );
}

/** Shows why an action has failed if its button has left the page. */
export function OrphanedOutcome() {
  const element = useRef<HTMLParagraphElement>(null);
  const orphan = outcome.value?.owner === null ? outcome.value : null;
  const text = textOfMistakes(currentMistakes(orphan));
  useLayoutEffect(() => element.current?.focus(), [orphan]);
  return text === '' ? null : (
    <p class="banner warn" role="alert" tabIndex={-1} ref={element}>
      {text}
    </p>
  );
}
