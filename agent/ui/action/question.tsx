/** The question before an action. It is modal, so that it stays about the same thing while the page changes. */
import { effect, signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { path } from '../route.ts';
import { ignoreSecondClick } from './double-click.ts';
import { invalid } from './mistakes.ts';

export interface Question {
  /** What follows from the action. */
  readonly text: ComponentChildren;
  /** The label of the button that confirms. */
  readonly yes: string;
}

const open = signal<(Question & { answer(isYes: boolean): void }) | null>(null);

// A question belongs to its page, which the user can leave with the browser's Back button.
effect(() => {
  if (!path.value) return;
  open.peek()?.answer(false);
  open.value = null;
});

/** Rejects, without a message, unless the user confirms on the page that has asked. */
export async function ask(loading: Question | Promise<Question>): Promise<void> {
  const askingPath = path.peek();
  const question = await loading;
  if (path.peek() !== askingPath) throw invalid([]);
  open.peek()?.answer(false);
  const isYes = await new Promise<boolean>((answer) => (open.value = { ...question, answer }));
  if (!isYes) throw invalid([]);
}

export function OpenQuestion() {
  const dialog = useRef<HTMLDialogElement>(null);
  const question = open.value;
  useLayoutEffect(() => dialog.current?.showModal(), [question]);
  if (question === null) return null;
  const close = (isYes: boolean) => {
    ignoreSecondClick();
    dialog.current?.close();
    open.value = null;
    question.answer(isYes);
  };
  return (
    <dialog ref={dialog} class="story" aria-labelledby="question" onCancel={() => close(false)}>
      <div id="question">{question.text}</div>
      <p class="actions">
        <button type="button" onClick={() => close(false)}>
          Go back
        </button>
        <button type="button" class="primary" onClick={() => close(true)}>
          {question.yes}
        </button>
      </p>
    </dialog>
  );
}
