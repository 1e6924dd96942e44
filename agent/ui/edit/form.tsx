/** The form that adds or changes a website, a device, a cron job or a receiver. */

import { useRef } from 'preact/hooks';
import type { ApiDefinition } from '../../../proto/schema/api/definitions.ts';
import { causeOf, outputText } from '../../../proto/wording/check-output.ts';
import type { ApiTargetTest } from '../../api/http/applied/apply-schemas.ts';
import { useForm } from '../action/form.tsx';
import { invalid, refusal } from '../action/mistakes.ts';
import { ask } from '../action/question.tsx';
import { ApiError, request, userKey } from '../data/api.ts';
import { userName } from '../data/rights.ts';
import { Output } from '../parts/output.tsx';
import { Status } from '../parts/status.tsx';
import { publishingPart } from '../publishing/fields.tsx';
import { useStatusSettings } from '../publishing/requests.ts';
import { navigate, nodeHref } from '../route.ts';
import { CopyBox } from './copy.tsx';
import { compoundMistakes, isInUse, keysWithoutField, textOf, withEdits, withKnownGroup } from './draft.ts';
import { FieldInput } from './field.tsx';
import { inFormWords } from './form-words.ts';
import { type Definition, type Field, type Form, groupField, nameField, receiversField } from './forms.ts';
import { listHref } from './links.tsx';
import { useLostSecrets } from './lost-secrets.ts';
import { type MessageSettings, settingsPart } from './message-settings.tsx';
import { useNewName } from './new-name.tsx';
import { NodePicker } from './node-picker.tsx';
import { defaultField } from './receiver-forms.ts';
import { definitionPath, justSaved, saveDefinition, sendSample } from './requests.ts';
import { SampleAnswer } from './sample-answer.tsx';
import { inSections, useGroupNames } from './sections.tsx';
import { ReceiverSwitches, Sentences, useReceiverChoice } from './who-is-told.tsx';

const testTimeoutMs = 70_000;
/** How long Save waits to learn whether a name exists. A website that hangs must not delay it for long. */
const lookupTimeoutMs = 3_000;

interface Props {
  readonly form: Form;
  /** The definition to change. Without it, the form adds one. */
  readonly opened?: ApiDefinition;
  /** Set if the form also asks for these. They are saved with a request of their own. */
  readonly settings?: MessageSettings | undefined;
}

export function DefinitionForm({ form: shape, opened, settings }: Props) {
  const { kind } = shape;
  const isReceiver = kind === 'receivers';
  const groupNames = useGroupNames();
  const choice = useReceiverChoice(isReceiver ? '' : (opened?.Name ?? ''));
  // Until an upgrade is finalized, there are no settings.
  const [, page] = useStatusSettings();
  const hasDefault = isReceiver && choice;
  // Only the first receiver is surely meant for everything. For each further one, the form asks.
  const initial = { ...shape.initial, ...(hasDefault && choice.Receivers.length === 0 && { default: true }) };
  const extra = settings && settingsPart(settings, true);
  /** The name of a new definition, from the request that adds it until the servers refuse that. */
  const sentName = useRef('');
  const form = useForm<ApiDefinition>({
    stored: opened,
    textsOf: (stored) => ({
      ...extra?.texts,
      ...Object.fromEntries(
        shape.fields.map((each) => [each.label, textOf(each, stored?.Definition ?? initial)]),
      ),
    }),
    readNewest: async (stored) => {
      const name = stored?.Name ?? sentName.current;
      return name === ''
        ? undefined
        : request<ApiDefinition>(definitionPath(name, kind)).catch(unlessMissing);
    },
    isOfOthers: ({ ChangedBy }) => !['', userName.value, localStorage.getItem(userKey)].includes(ChangedBy),
    changeText: ({ ChangedBy }) => `${ChangedBy || 'somebody else'} has changed this ${shape.noun}`,
  });
  const { stored, edits } = form;
  const publishing = page && !isReceiver ? publishingPart(page, stored?.Name ?? '', form) : undefined;
  const base: Definition = stored?.Definition ?? initial;
  const draft = withEdits(shape, base, withKnownGroup(edits, base, groupNames));
  const keptKeys = stored ? keysWithoutField(shape, base) : [];
  const fields = shape.fields.filter(
    (field) =>
      isInUse(field, draft) &&
      !(stored && field.label === nameField.label) &&
      (hasDefault || field.label !== defaultField.label),
  );
  const advanced = fields.filter((field) => field.isAdvanced);
  const newName = useNewName({
    kind,
    name: stored || isReceiver ? '' : String(draft.name),
    isTyped: Boolean(edits[nameField.label]?.trim()),
    hasTitle: 'title' in draft,
  });
  const lostSecrets = useLostSecrets(stored, draft, fields, form.text);
  // Saving too early would leave out `default`.
  if (choice === undefined && isReceiver) return <p>Loading …</p>;
  const reworded = (text: string) => inFormWords(text, shape.fields, draft);

  const requireValid = () => {
    const found = compoundMistakes(fields, base, edits);
    if (found.length > 0) throw invalid(found);
    // Without a title, customers would read the name, which is made from the address.
    const isInAgentFile = stored?.Published && base.title && !publishing?.isListed;
    if ((publishing?.showsTitle || isInAgentFile) && !draft.title)
      throw refusal('must not be empty, because customers see it', 'title');
  };
  const bodyFor = (name: string) => ({ Kind: kind, Definition: { ...draft, name } });
  const dryRun = async (before = stored) => {
    requireValid();
    const tryName = (name: string) => saveDefinition(bodyFor(name), before, true);
    const found = before || isReceiver ? undefined : await newName.find(tryName);
    return { found, ...(await tryName(before?.Name ?? found?.name ?? String(draft.name))) };
  };
  const runChecks = (timeoutMs: number) =>
    request<ApiTargetTest>('/v1/apply/test', { method: 'PUT', body: draft, timeoutMs });
  const save = async (before: ApiDefinition | undefined) => {
    const { Name, Losses, found } = await dryRun(before);
    if (found) await newName.confirm(found);
    const hasNewAddress = kind === 'targets' && fields[0]!.label in edits;
    const tested = hasNewAddress ? await runChecks(lookupTimeoutMs).catch(() => null) : null;
    const causes = tested?.Checks.map((check) => causeOf(check.Output)) ?? [];
    const doubts = [
      ...Losses,
      ...causes.filter((cause) => /^the (name \S+ was not found|port has no TLS)/.test(cause)),
    ];
    if (doubts.length > 0)
      await ask({ text: <Sentences texts={['Not saved yet', ...doubts]} />, yes: 'Save anyway' });
    await extra?.save(form.text);
    sentName.current = Name;
    const saved = await saveDefinition(bodyFor(Name), before).catch((error: unknown) => {
      if (error instanceof ApiError && error.status < 500) sentName.current = '';
      throw error;
    });
    const published = (await publishing?.save(saved)) ?? saved;
    return () => {
      justSaved.value = { ...published, Warnings: published.Warnings.map(reworded) };
      navigate(pageOf(saved));
    };
  };
  const test = async () => {
    requireValid();
    if (isReceiver) return <SampleAnswer results={await sendSample(draft)} isSaved={false} />;
    const { Errors, Checks, Node } = await runChecks(testTimeoutMs);
    if (Errors.length > 0) throw invalid(Errors);
    return Checks.map((check) => <TestResult key={check.CheckID} node={Node} check={check} />);
  };
  const copy = async () => <CopyBox text={(await dryRun()).YAML} copiesAtOnce />;

  const input = (field: Field) => {
    const shown = {
      ...field,
      ...(field === nameField && { placeholder: isReceiver ? String(draft.name) : newName.name }),
      ...(field === groupField && { suggestions: groupNames }),
    };
    const given = form.propsOf(shown, fields, draft);
    const props = { ...given, mistake: reworded(given.mistake), lostSecret: lostSecrets.get(field.label) };
    if (field.offers) {
      const offers: Field['offers'] = (node) => node.Name !== stored?.Name && field.offers!(node);
      return <NodePicker key={field.label} {...props} field={{ ...field, offers }} />;
    }
    if (field !== receiversField) return <FieldInput key={field.label} {...props} />;
    return choice && <ReceiverSwitches key={field.label} choice={choice} {...props} />;
  };
  return form.view(
    <>
      {fields
        .filter((field) => !field.isAdvanced)
        .flatMap((field) => [input(field), field.keys?.[0] === 'title' && newName.view])}
      {lostSecrets.size > 0 && (
        <p class="banner warn" role="status">
          With this change, enter {[...lostSecrets.keys()].map((label) => `“${label}”`).join(' and ')} again
          {advanced.some(({ label }) => lostSecrets.has(label)) && ', under “More settings”'}.
        </p>
      )}
      {extra?.view(form.input)}
      {publishing?.view(String(draft.title ?? ''))}
      <details>
        <summary>More settings</summary>
        {inSections(advanced, input)}
      </details>
      {keptKeys.length > 0 && (
        <p class="quiet">
          These settings have no field here, and stay as they are: {keptKeys.join(', ')}. An operator can
          change them with “Copy as YAML” and <code>rollcall apply --for-page FILE</code>.
        </p>
      )}
    </>,
    'Save',
    save,
    <>
      {kind !== 'cron_jobs' && (
        <button type="button" onClick={() => form.run(test, 'Testing …')}>
          Test
        </button>
      )}
      <button type="button" onClick={() => form.run(copy)}>
        Copy as YAML
      </button>
      <a href={stored ? pageOf(stored) : listHref(kind)}>Cancel</a>
    </>,
  );
}

function unlessMissing(error: unknown): undefined {
  if (!(error instanceof ApiError) || error.status !== 404) throw error;
}

function pageOf({ Kind, Name }: ApiDefinition): string {
  return Kind === 'receivers' ? listHref(Kind) : nodeHref(Name);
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
