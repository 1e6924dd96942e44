import type { ComponentChildren } from 'preact';
import { useId, useRef } from 'preact/hooks';
import type { Field } from './forms.ts';

export interface FieldProps {
  readonly field: Field;
  readonly text: string;
  /** What is wrong with the text, or ''. */
  readonly mistake: string;
  /** Set if the field shows `(hidden)`, but that secret cannot be kept. It says why. */
  readonly lostSecret?: string | undefined;
  onInput(text: string): void;
}

/** The servers add Go's wording for users of Consul. It only repeats the message. */
const goDurationError = / \(time: .*\)$/;

/** A message that begins with the user's value in quotes keeps the spelling of that value. */
export const asSentence = (mistake: string) =>
  mistake.replace(goDurationError, '').replace(/^[a-z]/, (letter) => letter.toUpperCase());

/** With `new-password`, the browser does not fill in the token with which the user logs in to this page. */
const password: object = { type: 'password', autocomplete: 'new-password' };

const keptSecretHint =
  '(hidden) stands for a stored secret. Enter the secret again if you change where it is sent. An editor must also enter it again after changing what the answer must contain.';

interface SwitchProps {
  readonly isOn: boolean;
  readonly children: ComponentChildren;
  onChange(isOn: boolean): void;
}

export function Switch({ isOn, onChange, children, ...attributes }: SwitchProps) {
  return (
    <label class="switch">
      <input
        {...attributes}
        type="checkbox"
        role="switch"
        aria-checked={isOn}
        checked={isOn}
        onInput={(event) => onChange(event.currentTarget.checked)}
      />
      <span>{children}</span>
    </label>
  );
}

export function Options({ choices }: { choices: NonNullable<Field['choices']> }) {
  return Object.entries(choices).map(([value, label]) => (
    <option key={value} value={value}>
      {label}
    </option>
  ));
}

export function FieldInput({ field, text, mistake, lostSecret, onInput }: FieldProps) {
  const id = useId();
  const isHidden = text.includes('(hidden)');
  // An `input` would remove the line breaks of a stored text.
  const hasLines = useRef(field.input === 'lines');
  hasLines.current ||= text.includes('\n');
  const shared = { id, 'aria-invalid': mistake !== '', 'aria-describedby': `${id}-help` };
  return (
    <div class="field">
      {!field.isCheckbox && <label for={id}>{field.label}</label>}
      {field.choices ? (
        <select {...shared} value={text} onChange={(event) => onInput(event.currentTarget.value)}>
          <Options choices={field.choices} />
        </select>
      ) : field.isCheckbox ? (
        <Switch {...shared} isOn={text === 'true'} onChange={(isOn) => onInput(isOn ? 'true' : '')}>
          {field.label}
        </Switch>
      ) : hasLines.current ? (
        <textarea {...shared} rows={6} value={text} onInput={(event) => onInput(event.currentTarget.value)} />
      ) : (
        <input
          {...shared}
          {...(field.isPassword && !isHidden && password)}
          value={text}
          required={field.isRequired}
          placeholder={field.placeholder}
          list={field.suggestions && `${id}-list`}
          autocapitalize="off"
          spellcheck={false}
          {...(field.input === 'prose' && { autocapitalize: 'sentences', spellcheck: true })}
          {...(field.input === 'time' && { type: 'datetime-local' })}
          onInput={(event) => onInput(event.currentTarget.value)}
        />
      )}
      {field.suggestions && (
        <datalist id={`${id}-list`}>
          {field.suggestions.map((value) => (
            <option key={value} value={value} />
          ))}
        </datalist>
      )}
      <small id={`${id}-help`} class="quiet">
        {mistake && <strong class="bad">{asSentence(mistake)}</strong>}
        {isHidden && !mistake ? asSentence(lostSecret ?? keptSecretHint) : field.hint}
      </small>
    </div>
  );
}
