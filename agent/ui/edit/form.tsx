/** The form that adds or changes a website, a device, a cron job or a receiver. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ApiDefinition } from '../../../proto/schema/api/definitions.ts';
import { causeOf, outputText } from '../../../proto/wording/check-output.ts';
import type { ApiTargetTest } from '../../api/http/applied/apply-schemas.ts';
import { ApiError, type Params, request } from '../data/api.ts';
import { Output } from '../parts/output.tsx';
import { Status } from '../parts/status.tsx';
import { usePublishing } from '../publishing/fields.tsx';
import { navigate, nodeHref } from '../route.ts';
import { FormButtons } from './buttons.tsx';
import { CopyBox } from './copy.tsx';
import {
  type Edits,
  fieldAt,
  formMistakes,
  keysWithoutField,
  textOf,
  withEdits,
  withKnownGroup,
} from './draft.ts';
import { FieldInput, useMistakeFocus } from './field.tsx';
import {
  type Definition,
  type Field,
  type Form,
  groupField,
  list,
  nameField,
  receiversField,
} from './forms.ts';
import { listHref } from './links.tsx';
import { NodePicker } from './node-picker.tsx';
import { defaultField } from './receiver-forms.ts';
import {
  addDefinition,
  definitionPath,
  justSaved,
  type Mistakes,
  mistakesOf,
  replaceDefinition,
  sendSample,
} from './requests.ts';
import { SampleAnswer } from './sample-answer.tsx';
import { Sections, useGroupNames } from './sections.tsx';
import { ReceiverSwitches, Sentences, useReceiverChoice } from './who-is-told.tsx';

const testTimeoutMs = 70_000;
/** How long Save waits to learn whether a name exists. A website that hangs must not delay it for long. */
const lookupTimeoutMs = 3_000;

interface Props {
  readonly form: Form;
  /** The definition to change. Without it, the form adds one. */
  readonly opened?: ApiDefinition;
  /** Further fields, which are saved with a request of their own. */
  readonly extra?: { readonly view: ComponentChildren; save(): Promise<void> } | undefined;
}

export function DefinitionForm({ form, opened, extra }: Props) {
  const [stored, setStored] = useState(opened);
  const [edits, setEdits] = useState<Edits>({});
  const [mistakes, setMistakes] = useState<Mistakes>([]);
  const [busyText, setBusyText] = useState('');
  const [result, setResult] = useState<{ of: Edits; view: ComponentChildren }>();
  const [conflict, setConflict] = useState<ComponentChildren>(null);
  const element = useRef<HTMLFormElement>(null);
  useMistakeFocus(element, mistakes);

  const groupNames = useGroupNames();
  const isReceiver = form.kind === 'receivers';
  const choice = useReceiverChoice(isReceiver ? '' : (opened?.Name ?? ''));
  const publishing = usePublishing(isReceiver ? '' : (opened?.Name ?? ''));
  // Saving too early would leave out `default`.
  if (choice === undefined && isReceiver) return <form ref={element}>Loading …</form>;
  const hasDefault = isReceiver && choice;
  const base: Definition = { ...(stored?.Definition ?? form.initial) };
  // Only the first receiver is surely meant for everything. For each further one, the form asks.
  if (hasDefault && !stored && choice.Receivers.length === 0) base.default = true;
  const draft = withEdits(form, base, withKnownGroup(edits, base, groupNames));
  const keptKeys = stored ? keysWithoutField(form, base) : [];
  const body = { Kind: form.kind, Definition: draft };
  const fields = form.fields.filter(
    ({ label, needs }) =>
      (!needs || needs in draft) &&
      !(stored && label === nameField.label) &&
      (hasDefault || label !== defaultField.label),
  );

  /** Runs the work of a button, and shows its result or the mistakes. */
  const attempt = async (text: string, work: () => Promise<ComponentChildren>) => {
    if (busyText !== '') return;
    const toCheck = stored ? fields.filter(({ label }) => label in edits) : fields;
    const missing = toCheck.filter((field) => field.isRequired && textOf(field, draft) === '');
    const found = [
      ...missing.map(({ keys, choices }) => ({
        Path: [keys[0]!],
        Message: choices ? 'choose from the list' : 'must not be empty',
      })),
      ...formMistakes(fields, base, edits),
      // Whoever has typed a name into a search may believe that it is chosen.
      ...[...element.current!.querySelectorAll<HTMLElement>('[data-unchosen]')].map(({ dataset }) => ({
        Path: [dataset.unchosen!],
        Message: 'choose from the list, or empty the search',
      })),
      ...(publishing?.needsTitle && !draft.title && missing.length === 0
        ? [{ Path: ['title'], Message: 'must not be empty, because customers see it' }]
        : []),
    ];
    setMistakes(found);
    if (found.length > 0) return;
    setBusyText(text);
    const view = await work()
      .catch(mergeAfterConflict)
      .catch((error: unknown) => void setMistakes(mistakesOf(error)));
    setResult({ of: edits, view });
    setBusyText('');
  };
  const mergeAfterConflict = async (error: unknown) => {
    if (!stored || !(error instanceof ApiError) || error.status !== 409) throw error;
    const newest = await request<ApiDefinition>(definitionPath(stored.Name, form.kind)).catch(() => stored);
    if (newest.Revision === stored.Revision || newest.Owner === 'file') throw error;
    setStored(newest);
    setConflict(<Conflict form={form} before={stored} newest={newest} />);
    return null;
  };
  const isNameTyped = Boolean(edits[nameField.label]?.trim());
  const send = (params: Params = {}) =>
    stored ? replaceDefinition(body, stored, params) : addDefinition(body, isNameTyped, params);
  const save = async () => {
    await extra?.save();
    const saved = await send();
    justSaved.value = (await publishing?.save(saved)) ?? saved;
    navigate(pageOf(justSaved.value));
    return null;
  };
  const runChecks = (timeoutMs: number) =>
    request<ApiTargetTest>('/v1/apply/test', { method: 'PUT', body: draft, timeoutMs });
  const saveOrAsk = async () => {
    const { Losses } = await send({ 'dry-run': true });
    const hasNewAddress = form.kind === 'targets' && fields[0]!.label in edits;
    const tested = hasNewAddress ? await runChecks(lookupTimeoutMs).catch(() => null) : null;
    const causes = tested?.Checks.map((check) => causeOf(check.Output)) ?? [];
    const doubts = [
      ...Losses,
      ...causes.filter((cause) => /^the (name \S+ was not found|port has no TLS)/.test(cause)),
    ];
    if (doubts.length === 0) return save();
    return (
      <div class="banner warn">
        <strong>Not saved yet.</strong>
        <Sentences texts={doubts} />
        <p class="actions">
          <button type="button" onClick={() => attempt('Saving …', save)}>
            Save anyway
          </button>
        </p>
      </div>
    );
  };
  const test = async () => {
    if (form.kind === 'receivers') return <SampleAnswer results={await sendSample(draft)} isSaved={false} />;
    const answer = await runChecks(testTimeoutMs);
    setMistakes(answer.Errors);
    return answer.Checks.map((check) => <TestResult key={check.CheckID} node={answer.Node} check={check} />);
  };
  const copy = async () => <CopyBox text={(await send({ 'dry-run': true })).YAML} copiesAtOnce />;

  const mistakesAt = (field?: Field) => mistakes.filter(({ Path }) => fieldAt(fields, Path, draft) === field);
  const input = (field: Field) => {
    const props = {
      field: {
        ...field,
        ...(field === nameField && { placeholder: String(draft.name) }),
        ...(field === groupField && { suggestions: groupNames }),
      },
      text: edits[field.label] ?? textOf(field, base),
      mistake: mistakesAt(field)
        .map(({ Message }) => Message)
        .join('; '),
      onInput: (text: string) => setEdits((others) => ({ ...others, [field.label]: text })),
    };
    if (field.offers) {
      const names = list(props.text);
      return (
        <NodePicker
          key={field.label}
          field={{ ...field, offers: (node) => node.Name !== stored?.Name && field.offers!(node) }}
          mistake={props.mistake}
          chosen={names.map((name) => ({ name }))}
          onChange={(name, isOn) =>
            props.onInput((isOn ? [...names, name] : names.filter((each) => each !== name)).join(', '))
          }
        />
      );
    }
    if (field !== receiversField) return <FieldInput key={field.label} {...props} />;
    return choice && <ReceiverSwitches key={field.label} choice={choice} {...props} />;
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void attempt('Saving …', saveOrAsk);
  };
  return (
    <form class="definition" ref={element} onSubmit={submit} autocomplete="off" noValidate>
      {fields.filter((field) => !field.isAdvanced).map(input)}
      {extra?.view}
      {!isReceiver && publishing?.view(String(draft.title ?? draft.name ?? ''))}
      <details>
        <summary>More settings</summary>
        <Sections fields={fields.filter((field) => field.isAdvanced)} input={input} />
      </details>
      {keptKeys.length > 0 && (
        <p class="quiet">
          These settings have no field here, and stay as they are: {keptKeys.join(', ')}. An operator can
          change them with “Copy as YAML” and <code>rollcall apply --for-page FILE</code>.
        </p>
      )}
      <FormButtons label="Save">
        {form.kind !== 'cron_jobs' && (
          <button type="button" onClick={() => attempt('Testing …', test)}>
            Test
          </button>
        )}
        <button type="button" onClick={() => attempt('One moment …', copy)}>
          Copy as YAML
        </button>
        <a href={stored ? pageOf(stored) : listHref(form.kind)}>Cancel</a>
      </FormButtons>
      <Outcome version={result}>
        {mistakesAt(undefined).map(({ Path, Message }) => (
          <p key={`${Path} ${Message}`} class="banner bad">
            {Path.length > 0 && `${Path.join('.')}: `}
            {Message}
          </p>
        ))}
        {/* A result says nothing about values that were typed after its request. */}
        {busyText || (result?.of === edits && result.view)}
        {conflict}
      </Outcome>
    </form>
  );
}

function pageOf({ Kind, Name }: ApiDefinition): string {
  return Kind === 'receivers' ? listHref(Kind) : nodeHref(Name);
}

/** Scrolls into view when `version` changes, because the end of the form may be below the screen. */
function Outcome({ version, children }: { version: unknown; children: ComponentChildren }) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(
    () => void element.current?.firstElementChild?.scrollIntoView({ block: 'nearest' }),
    [version],
  );
  return (
    <div ref={element} role="status">
      {children}
    </div>
  );
}

function TestResult({ node, check }: { node: string; check: ApiTargetTest['Checks'][number] }) {
  const text = outputText(check.Output, false);
  const [aside = '', advice] = / \(([^(]*\bset tls_.*)\)$/m.exec(text) ?? [];
  return (
    <div class="story">
      <Status status={check.Status} />{' '}
      <span class="quiet">
        from {node}, after {Math.round(check.DurationMs)} ms. Nothing is saved yet.
      </span>
      <Output text={text.replace(aside, '')} />
      {check.Status !== 'passing' && text.startsWith('401') && (
        <p class="quiet">Enter the user and the password under “More settings”, in “Login”.</p>
      )}
      {advice && (
        <p class="quiet">
          If the certificate does not matter, choose “Accept an invalid certificate” under “More settings”.
          Otherwise ask your administrator to define the website in a file: {advice}.
        </p>
      )}
    </div>
  );
}

function Conflict({ form, before, newest }: { form: Form; before: ApiDefinition; newest: ApiDefinition }) {
  const now = (field: Field) => textOf(field, newest.Definition);
  const changed = form.fields.filter((field) => now(field) !== textOf(field, before.Definition));
  return (
    <div class="banner warn">
      <strong>
        Not saved: {newest.ChangedBy || 'somebody else'} has changed this {form.noun} in the meantime.
      </strong>
      {changed.map((field) => (
        <p key={field.label}>
          “{field.label}” is now {now(field) || 'empty'}.
        </p>
      ))}
      <p>
        The form now shows that version, except in the fields that you have changed. Check it, and save again.
      </p>
    </div>
  );
}
