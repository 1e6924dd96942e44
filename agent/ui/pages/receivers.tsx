/** The list of receivers, and the page on which an operator adds or changes one. */

import { useState } from 'preact/hooks';
import type { ApiDefinitionSummary } from '../../../proto/schema/api/definitions.ts';
import type { ApiReceiver, NotifyStatus } from '../../../proto/schema/api/notify.ts';
import { ActionButton } from '../action/action.tsx';
import { change } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { mayOperate } from '../data/rights.ts';
import { LastChange } from '../edit/definition.tsx';
import { FieldInput } from '../edit/field.tsx';
import { DefinitionForm } from '../edit/form.tsx';
import { receiverForm, typeField } from '../edit/receiver-forms.ts';
import { removeDefinition, sendSample, useJustSaved } from '../edit/requests.ts';
import { SampleAnswer } from '../edit/sample-answer.tsx';
import { removalQuestion, Sentences } from '../edit/who-is-told.tsx';
import { Status } from '../parts/status.tsx';
import { Restricted } from '../parts/token-form.tsx';
import { href } from '../route.ts';
import { StoredForm } from './edit.tsx';

/** Without `name`, the page adds a receiver. */
export function ReceiverPage({ name }: { name?: string | undefined }) {
  return (
    <Restricted title={name === undefined ? 'Add a receiver' : `Edit the receiver ${name}`} to="an operator">
      {name === undefined ? <NewReceiver /> : <StoredForm name={name} kind="receivers" />}
    </Restricted>
  );
}

function NewReceiver() {
  const [type, setType] = useState('slack');
  const [, status] = usePolled<NotifyStatus>('/v1/notify/status');
  const settings = status && !status.Configured && !status.Settings?.Saved ? status.Settings : undefined;
  if (status?.PageRefusal)
    return (
      <Sentences texts={[`You cannot add a receiver here yet: ${status.PageRefusal}`]} class="banner warn" />
    );
  return (
    <>
      <div class="definition">
        <FieldInput field={typeField} text={type} mistake="" onInput={setType} />
      </div>
      <DefinitionForm key={type} form={receiverForm(type, true)} settings={settings} />
    </>
  );
}

export function ReceiverList({ status }: { status: NotifyStatus }) {
  const failed = status.Receivers.reduce((sum, { Failed, Undelivered = Failed }) => sum + Undelivered, 0);
  const saved = useJustSaved();
  const retry = async () => void (await change('/v1/notify/retry'));
  return (
    <>
      {!status.Configured && (
        <p class="banner warn">
          <strong>Nobody is notified:</strong> there is no receiver, such as Slack or e-mail.
          {!mayOperate.value && ' An operator can add one.'}
        </p>
      )}
      <Sentences texts={status.Unnotified ?? []} class="banner warn" />
      {mayOperate.value && (
        <div class="actions">
          <a class="button primary" href={href('notifications', 'add')}>
            Add a receiver
          </a>
          {failed > 0 && <ActionButton work={retry}>Send the failed ones again</ActionButton>}
        </div>
      )}
      <Sentences texts={saved?.Warnings.map((text) => `Saved, but ${text}`) ?? []} class="banner warn" />
      {mayOperate.value ? (
        <OperatorCards receivers={status.Receivers} />
      ) : (
        <Cards receivers={status.Receivers} />
      )}
    </>
  );
}

type CardsProps = { receivers: readonly ApiReceiver[]; definitions?: ApiDefinitionSummary[] | undefined };

function OperatorCards({ receivers }: CardsProps) {
  return (
    <Cards
      receivers={receivers}
      definitions={usePolled<ApiDefinitionSummary[]>('/v1/definitions?kind=receivers')[1]}
    />
  );
}

function Cards({ receivers, definitions }: CardsProps) {
  // A receiver that rejects messages counts as reachable. The next delivery clears its error.
  const rows = receivers.map((each) => ({
    ...each,
    works: each.Reachable && !(each.LastError && each.Failed),
  }));
  return (
    <ul class="checks receivers">
      {rows.map(
        ({
          Name,
          Type,
          works,
          Unrouted,
          Gets,
          Delivered,
          Waiting,
          Failed,
          Undelivered = Failed,
          LastError,
        }) => (
          <li key={Name} class={!works ? 'bad' : !Unrouted && Delivered > 0 ? 'good' : ''}>
            <div class="what">
              <Status
                status={!works ? 'failed' : Unrouted ? 'off' : Delivered > 0 ? 'passing' : 'pending'}
                short
              />
              <span class="name">{Name}</span>
              <span class="quiet">
                {Type && Type !== Name && `${Type} · `}
                {Delivered} delivered, {Waiting} waiting, {Undelivered} failed
              </span>
            </div>
            {LastError && <div>{LastError}</div>}
            <div>{Unrouted ? 'Off: it is not notified of new problems' : Gets && `Gets ${Gets}`}</div>
            {definitions && <Actions name={Name} stored={definitions.find((each) => each.Name === Name)} />}
          </li>
        ),
      )}
    </ul>
  );
}

function Actions({ name, stored }: { name: string; stored: ApiDefinitionSummary | undefined }) {
  const ofPage = stored?.Owner === 'page' ? stored : undefined;
  const test = async () => <SampleAnswer results={await sendSample(name)} isSaved />;
  return (
    <div class="actions">
      <ActionButton work={test} of={name} version={stored?.Revision}>
        Test
      </ActionButton>
      {ofPage && (
        <>
          <a class="button" href={href('notifications', name, 'edit')}>
            Edit<span class="hidden-text"> {name}</span>
          </a>
          <ActionButton
            work={() => removeDefinition(ofPage)}
            of={name}
            question={() => removalQuestion(ofPage, name, `${name} will get no more notifications.`)}
          >
            Remove
          </ActionButton>
        </>
      )}
      {ofPage ? <LastChange of={ofPage} /> : <span class="quiet">Defined in a file</span>}
    </div>
  );
}
