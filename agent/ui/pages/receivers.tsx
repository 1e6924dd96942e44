/** The list of receivers, and the page on which an operator adds or changes one. */

import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ApiDefinitionSummary } from '../../../proto/schema/api/definitions.ts';
import type { ApiReceiver, NotifyStatus } from '../../../proto/schema/api/notify.ts';
import { isReadOnly, request } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { mayOperate, rights } from '../data/rights.ts';
import { LastChange } from '../edit/definition.tsx';
import { FieldInput } from '../edit/field.tsx';
import { DefinitionForm } from '../edit/form.tsx';
import { useMessageSettings } from '../edit/message-settings.tsx';
import { receiverForm, typeField } from '../edit/receiver-forms.ts';
import { justSaved, removeDefinition, sendSample } from '../edit/requests.ts';
import { SampleAnswer } from '../edit/sample-answer.tsx';
import { RemovalQuestion, Unnotified } from '../edit/who-is-told.tsx';
import { ChangeButton } from '../parts/actions.tsx';
import { Status } from '../parts/status.tsx';
import { href } from '../route.ts';
import { StoredForm } from './edit.tsx';

const everyMs = 5_000;

/** Without `name`, the page adds a receiver. */
export function ReceiverPage({ name }: { name?: string | undefined }) {
  const form = name === undefined ? <NewReceiver /> : <StoredForm name={name} kind="receivers" />;
  return (
    <>
      <h1 tabIndex={-1}>{name === undefined ? 'Add a receiver' : `Edit the receiver ${name}`}</h1>
      {mayOperate.value
        ? form
        : rights.value && (
            <p>Only an operator can do this{isReadOnly.value && ", at the page's main address"}.</p>
          )}
    </>
  );
}

function NewReceiver() {
  const [type, setType] = useState('slack');
  const [status] = usePolled<NotifyStatus>('/v1/notify/status', everyMs);
  const settings = useMessageSettings(
    typeof status === 'object' && !status.Configured && !status.Settings?.Saved ? status.Settings : undefined,
  );
  if (typeof status === 'object' && status.PageRefusal) {
    const parts = status.PageRefusal.split('`').map((part, at) =>
      at % 2 ? <code key={at}>{part}</code> : part,
    );
    return <p class="banner warn">You cannot add a receiver here yet: {parts}.</p>;
  }
  return (
    <>
      <div class="definition">
        <FieldInput field={typeField} text={type} mistake="" onInput={setType} />
      </div>
      <DefinitionForm key={type} form={receiverForm(type, true)} extra={settings} />
    </>
  );
}

interface ListProps {
  readonly status: NotifyStatus;
  reload(): void;
}

export function ReceiverList({ status, reload }: ListProps) {
  const failed = status.Receivers.reduce((sum, { Failed }) => sum + Failed, 0);
  const retry = () => request('/v1/notify/retry', { method: 'PUT' }).then(reload);
  return (
    <>
      {!status.Configured && (
        <p class="banner warn">
          <strong>Nobody is notified:</strong> there is no receiver, such as Slack or e-mail.
          {!mayOperate.value && ' An operator can add one.'}
        </p>
      )}
      <Unnotified status={status} />
      {mayOperate.value ? (
        <>
          <div class="actions">
            <a class="button primary" href={href('notifications', 'add')}>
              Add a receiver
            </a>
            {failed > 0 && <ChangeButton change={retry}>Send the failed ones again</ChangeButton>}
          </div>
          <OperatorCards status={status} reload={reload} />
        </>
      ) : (
        <Cards receivers={status.Receivers} />
      )}
    </>
  );
}

function OperatorCards({ status, reload }: ListProps) {
  const [listed] = usePolled<ApiDefinitionSummary[]>('/v1/definitions?kind=receivers', everyMs, status);
  const [saved] = useState(justSaved.peek());
  useEffect(() => {
    justSaved.value = null;
  }, []);
  const definitions = typeof listed === 'object' ? listed : undefined;
  return (
    <>
      {saved?.Warnings.map((text) => (
        <p key={text} class="banner warn" role="alert">
          Saved, but {text}
        </p>
      ))}
      <Cards
        receivers={status.Receivers}
        actionsOf={(name) => <Actions {...{ name, definitions, reload }} />}
      />
    </>
  );
}

interface CardsProps {
  readonly receivers: readonly ApiReceiver[];
  actionsOf?(name: string): ComponentChildren;
}

function Cards({ receivers, actionsOf }: CardsProps) {
  // A receiver that rejects messages counts as reachable. The next delivery clears its error.
  const rows = receivers.map((each) => ({
    ...each,
    works: each.Reachable && !(each.LastError && each.Failed),
  }));
  return (
    <ul class="checks receivers">
      {rows.map(({ Name, Type, works, Unrouted, Gets, Delivered, Waiting, Failed, LastError }) => (
        <li key={Name} class={!works ? 'bad' : !Unrouted && Delivered > 0 ? 'good' : ''}>
          <div class="what">
            <Status
              status={!works ? 'failed' : Unrouted ? 'off' : Delivered > 0 ? 'passing' : 'pending'}
              short
            />
            <span class="name">{Name}</span>
            <span class="quiet">
              {Type && Type !== Name && `${Type} · `}
              {Delivered} delivered, {Waiting} waiting, {Failed} failed
            </span>
          </div>
          {LastError && <div>{LastError}</div>}
          <div>{Unrouted ? 'Off: it is told of no new problem' : Gets && `Gets ${Gets}`}</div>
          {actionsOf?.(Name)}
        </li>
      ))}
    </ul>
  );
}

interface ActionsProps {
  readonly name: string;
  /** Undefined until they are loaded. */
  readonly definitions: readonly ApiDefinitionSummary[] | undefined;
  reload(): void;
}

function Actions({ name, definitions, reload }: ActionsProps) {
  const [outcome, setOutcome] = useState<ComponentChildren>(null);
  const [isRemoving, setRemoving] = useState(false);
  const ofPage = definitions?.find(({ Name, Owner }) => Name === name && Owner === 'page');
  const test = () => {
    setOutcome(<p>Testing …</p>);
    sendSample(name).then(
      (results) => setOutcome(<SampleAnswer results={results} isSaved />),
      ({ message }: Error) => setOutcome(<p>That failed: {message}</p>),
    );
  };
  const which = <span class="hidden-text"> {name}</span>;
  return (
    <>
      <div class="actions">
        <button type="button" onClick={test}>
          Test{which}
        </button>
        {ofPage && (
          <>
            <a class="button" href={href('notifications', name, 'edit')}>
              Edit{which}
            </a>
            <button type="button" aria-expanded={isRemoving} onClick={() => setRemoving(!isRemoving)}>
              Remove{which} …
            </button>
          </>
        )}
        <span class="quiet">{ofPage ? <LastChange of={ofPage} /> : definitions && 'Defined in a file'}</span>
      </div>
      {ofPage && isRemoving && (
        <RemovalQuestion of={ofPage} title={name} remove={() => removeDefinition(ofPage).then(reload)}>
          {name} will get no more notifications.
        </RemovalQuestion>
      )}
      <div role="status">{outcome}</div>
    </>
  );
}
