/** What all forms share. Adding and changing check the same: each field that the form shows. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { fitsCharacters } from '../../../proto/text/characters.ts';
import { ApiError, randomId, userKey } from '../data/api.ts';
import { userName } from '../data/rights.ts';
import { type Edits, fieldAt } from '../edit/draft.ts';
import { FieldInput, type FieldProps } from '../edit/field.tsx';
import type { Definition, Field } from '../edit/forms.ts';
import { useAction, type Work } from './action.tsx';
import { invalid, type Mistakes, refusal } from './mistakes.ts';

interface Options<Stored> {
  /** What the form changes. The form keeps the version in which the user has begun to type. */
  readonly stored?: Stored | undefined;
  /** Returns the text of each field by its label, before any typing. */
  textsOf?(stored: Stored | undefined): Edits;
  /** Reads the current version. For a new thing, that is what an attempt without an answer has added. */
  readNewest?(stored: Stored | undefined): Promise<Stored | undefined>;
  /** Whether such a new thing was added or changed by somebody else. */
  isOfOthers?(newest: Stored): boolean;
  /** Names the last author and the thing, such as `Ben has changed this website`. */
  changeText?(newest: Stored): string;
  /** As for `useAction`. */
  readonly version?: unknown;
}

/** Gets the version to replace, and resolves like a `Work`. */
type Save<Stored> = (stored: Stored | undefined) => Promise<unknown>;

const nameField: Field = { label: 'Your name', isRequired: true, lengthMax: 100 };

export function useForm<Stored>({
  textsOf = () => ({}),
  readNewest,
  changeText,
  isOfOthers,
  ...given
}: Options<Stored> = {}) {
  const action = useAction(given.version);
  const [typed, setTyped] = useState<{ stored?: Stored | undefined; edits: Edits }>({ edits: {} });
  const [conflict, setConflict] = useState<ComponentChildren>(null);
  const [id] = useState(randomId);
  const element = useRef<HTMLFormElement>(null);
  const { edits, stored } = { stored: given.stored, ...typed };
  const initial = { [nameField.label]: localStorage.getItem(userKey) ?? '', ...textsOf(stored) };
  const texts: Edits = { ...initial, ...edits };
  const text = (label: string) => texts[label]?.trim() ?? '';
  const set = (label: string, value: string) =>
    setTyped((before) => ({ stored, ...before, edits: { ...before.edits, [label]: value } }));
  const shown: Field[] = [];

  // A result or a mistake says nothing about a text that was typed after its request.
  const sent = useRef(edits);
  useLayoutEffect(() => {
    const places = element.current?.querySelectorAll<HTMLElement>('[aria-invalid=true], [role=alert]') ?? [];
    for (const place of places) place.closest('details')?.setAttribute('open', '');
    if (places[0]) places[0].focus();
    else element.current?.querySelector('[role=status] > *')?.scrollIntoView({ block: 'nearest' });
  }, [action.outcome, conflict]);

  /** Checks the form, and does the work. */
  const run = (work: Work, busyText?: string) =>
    action.run(async () => {
      sent.current = edits;
      setConflict(null);
      const found = findMistakes(shown, text, element.current!);
      if (found.length > 0) throw invalid(found);
      if (shown.includes(nameField)) localStorage.setItem(userKey, text(nameField.label));
      return work();
    }, busyText);

  const showConflict = (newest: Stored | undefined) => {
    if (newest === undefined) throw refusal('Not saved: it was removed or has ended in the meantime.');
    setTyped((before) => ({ ...before, stored: newest }));
    const title = changeText?.(newest) ?? 'somebody else has changed this';
    setConflict(<Conflict title={title} before={textsOf(stored)} now={textsOf(newest)} />);
  };
  const saveSeen = async (save: Save<Stored>) => {
    if (given.version !== undefined) await action.requireSeen();
    const newest = await readNewest?.(stored);
    const isSame = newest && JSON.stringify(textsOf(newest)) === JSON.stringify(textsOf(stored));
    if (stored ? readNewest && !isSame : newest && isOfOthers?.(newest)) return showConflict(newest);
    return save(stored ?? newest).catch(async (error: unknown) => {
      if (!readNewest || !stored || !(error instanceof ApiError) || error.status !== 409) throw error;
      const now = await readNewest(stored);
      if (JSON.stringify(now) === JSON.stringify(stored)) throw error;
      showConflict(now);
    });
  };

  const submit = (save: Save<Stored>) => run(() => saveSeen(save), 'Saving …');

  /** Adds a field to the form. `among` are the fields that share keys of `draft` with it. */
  const propsOf = (field: Field, among = [field], draft?: Definition): FieldProps => {
    const { label } = field;
    shown.push(field);
    const own = action.mistakes.filter(({ Path }) => fieldAt(among, Path, draft)?.label === label);
    const mistake = sent.current[label] === edits[label] ? own.map(({ Message }) => Message).join('; ') : '';
    return { field, text: texts[label] ?? '', mistake, onInput: (value) => set(label, value) };
  };
  const input = (field: Field) => <FieldInput key={field.label} {...propsOf(field)} />;

  /** `fields` must have been made with `input` or `propsOf`. */
  const view = (
    fields: ComponentChildren,
    label: string,
    save: Save<Stored>,
    buttons?: ComponentChildren,
  ) => {
    const onSubmit = (event: SubmitEvent) => {
      event.preventDefault();
      void submit(save);
    };
    const isCurrent = sent.current === edits;
    const others = action.mistakes.filter(
      ({ Path }) => (isCurrent || Path.length === 0) && !fieldAt(shown, Path),
    );
    return (
      <form class="definition" ref={element} onSubmit={onSubmit} autocomplete="off" noValidate>
        {fields}
        <div class="actions">
          <button type="submit" class="primary" aria-disabled={action.busyText !== ''}>
            {label}
          </button>
          {buttons}
        </div>
        <div role="status">
          {others.map(({ Path, Message }) => (
            <p key={`${Path} ${Message}`} class="banner bad" role="alert" tabIndex={-1}>
              {Path.length > 0 && `${Path.join('.')}: `}
              {Message}
            </p>
          ))}
          {action.busyText ? <p>{action.busyText}</p> : isCurrent && action.view}
          {conflict}
        </div>
      </form>
    );
  };
  /** Asks for the user's name, unless the token has one. */
  const nameInput = () => userName.value === '' && input(nameField);
  const reset = () => {
    sent.current = {};
    setTyped({ edits: sent.current });
  };
  /** `id` is for what the form adds, so that a second attempt adds nothing. */
  return { id, stored, edits, text, set, reset, propsOf, input, nameInput, run, submit, view };
}

export type FormFields = Pick<ReturnType<typeof useForm>, 'edits' | 'propsOf'>;

function findMistakes(
  fields: readonly Field[],
  text: (label: string) => string,
  form: HTMLFormElement,
): Mistakes {
  const at = (label: string, Message?: string | false) => (Message ? { Path: [label], Message } : []);
  return [
    // An input with half a date reports an empty value.
    ...[...form.querySelectorAll('input')].flatMap(({ validity, labels }) =>
      at(labels?.[0]?.textContent ?? '', validity.badInput && 'needs both a date and a time'),
    ),
    ...fields.flatMap(({ label, isRequired, choices, mistakeOf }) =>
      text(label) === ''
        ? at(label, isRequired && (choices ? 'choose from the list' : 'must not be empty'))
        : at(label, mistakeOf?.(text(label))),
    ),
    // The attribute `maxlength` would count an emoji twice, and silently cut a text that is pasted.
    ...fields.flatMap(({ label, lengthMax = Infinity }) =>
      at(label, !fitsCharacters(text(label), lengthMax) && `must have at most ${lengthMax} characters`),
    ),
    // A person who has typed a name into a search may believe that it is chosen.
    ...[...form.querySelectorAll<HTMLElement>('[data-unchosen]')].flatMap(({ dataset }) =>
      at(dataset.unchosen!, 'choose from the list, or empty the search'),
    ),
  ];
}

function Conflict({ title, before, now }: { title: string; before: Edits; now: Edits }) {
  const changed = Object.entries(now).filter(([label, text]) => text !== before[label]);
  return (
    <div class="banner warn" role="alert" tabIndex={-1}>
      <strong>Not saved: {title} in the meantime.</strong>
      {changed.map(([label, text]) => (
        <p key={label}>
          “{label}” is now {text.startsWith('data:') ? 'another image' : text || 'empty'}
        </p>
      ))}
      <p>
        The form now shows that version, except in the fields that you have changed. Check it, and save again.
      </p>
    </div>
  );
}
