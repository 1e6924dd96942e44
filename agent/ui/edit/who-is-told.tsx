/** Shows and changes who is told of a website, a device or a cron job. */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ApiDefinitionSummary } from '../../../proto/schema/api/definitions.ts';
import type { NotifyStatus, ReceiverChoice } from '../../../proto/schema/api/notify.ts';
import type { ApiApplyResult } from '../../api/http/fleet/apply-schemas.ts';
import { request, withParams } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { ChangeButton } from '../parts/actions.tsx';
import { asSentence, type FieldProps } from './field.tsx';
import { list } from './forms.ts';

/** Returns undefined while loading, and null without an answer. */
export function useReceiverChoice(node: string): ReceiverChoice | null | undefined {
  const [choice] = usePolled<ReceiverChoice>(withParams('/v1/notify/receivers', { node }), 10_000);
  // A failed poll must not take the switches out of an open form.
  const last = useRef<ReceiverChoice | null>(null);
  if (typeof choice === 'object') last.current = choice;
  return choice === undefined ? undefined : last.current;
}

export function WhoIsTold({ node }: { node: string }) {
  const choice = useReceiverChoice(node);
  if (!choice) return null;
  const told = choice.Receivers.filter(({ Told, Routed }) => Told || Routed);
  if (told.length === 0) return <p class="banner warn">Nobody is told when it fails.</p>;
  return (
    <p class="aside">
      Told when it fails: {told.map(({ Name, Routed }) => Name + (Routed ? ' (by a route)' : '')).join(', ')}
    </p>
  );
}

/** `text` has the entries of `receivers`. A switch writes one only if it differs from the receiver's default. */
export function ReceiverSwitches({
  choice,
  field,
  text,
  mistake,
  onInput,
}: FieldProps & { choice: ReceiverChoice }) {
  const { Receivers } = choice;
  const entries = list(text);
  const others = (name: string) =>
    entries.filter((entry) =>
      Receivers.some(({ Name }) => Name !== name && [Name, `!${Name}`].includes(entry)),
    );
  return (
    <fieldset class="field switches">
      <legend>{field.label}</legend>
      {Receivers.map(({ Name, Default, Routed }) => (
        <label key={Name}>
          <input
            type="checkbox"
            checked={Default ? !entries.includes(`!${Name}`) : entries.includes(Name)}
            onInput={({ currentTarget: { checked } }) =>
              onInput(
                [...others(Name), ...(checked === Default ? [] : [checked ? Name : `!${Name}`])].join(', '),
              )
            }
          />{' '}
          {Name}
          {Routed && <span class="quiet"> (a route tells it anyway)</span>}
        </label>
      ))}
      <small class="quiet">
        {mistake && <strong class="bad">{asSentence(mistake)}</strong>}
        {Receivers.length === 0 && 'Nobody, because there is no receiver yet.'}
      </small>
    </fieldset>
  );
}

/** Shows texts of the servers, in which backticks enclose code. */
export function Sentences({ texts, class: className }: { texts: readonly string[]; class?: string }) {
  return (
    <>
      {texts.map((text) => (
        <p key={text} class={className}>
          {asSentence(text.replace(/[^.?]$/, '$&.'))
            .split('`')
            .map((part, at) => (at % 2 ? <code key={at}>{part}</code> : part))}
        </p>
      ))}
    </>
  );
}

export function Unnotified({ status }: { status: NotifyStatus }) {
  return <Sentences texts={status.Unnotified ?? []} class="banner warn" />;
}

interface RemovalProps {
  readonly of: ApiDefinitionSummary;
  readonly title: string;
  readonly children: ComponentChildren;
  remove(): Promise<void>;
}

/** Offers the removal only after a dry run has said what follows from it. */
export function RemovalQuestion({ of: { Kind, Name }, title, remove, children }: RemovalProps) {
  const [answer, setAnswer] = useState<ApiApplyResult | Error>();
  useEffect(() => {
    const path = withParams('/v1/apply', { kind: Kind, name: Name, 'dry-run': true });
    request<ApiApplyResult>(path, { method: 'DELETE' }).then(setAnswer, setAnswer);
  }, [Kind, Name]);
  if (answer === undefined) return <p>One moment …</p>;
  if (answer instanceof Error)
    return <Sentences texts={[`It cannot be removed: ${answer.message}`]} class="banner bad" />;
  return (
    <div class="banner bad">
      <p>{children}</p>
      <Sentences texts={answer.Warnings} />
      <p class="actions">
        <ChangeButton change={remove} isAllowed>
          Remove {title}
        </ChangeButton>
      </p>
    </div>
  );
}
