/** The form that posts or updates a notice for customers. */
import { useMemo, useRef, useState } from 'preact/hooks';
import type { ApiCustomerNotice, ApiCustomerNotices } from '../../../proto/schema/api/customer-notices.ts';
import type { NoticeKind } from '../../../proto/schema/constants.ts';
import { stateOf } from '../../../proto/status-page/incident-state.ts';
import { ApiError, request } from '../data/api.ts';
import { agentNowWallMs } from '../data/status.ts';
import { FormButtons } from '../edit/buttons.tsx';
import { FieldInput, useMistakeFocus } from '../edit/field.tsx';
import { type Mistakes, mistakesOf } from '../edit/requests.ts';
import { href, navigate } from '../route.ts';
import { IncidentCard } from '../status-page/incident.tsx';
import { inputTime } from '../text/time.ts';
import { noticesPath, saveNotice } from './requests.ts';

const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
const kinds = {
  incident: 'Incident: something does not work',
  maintenance: 'Maintenance: planned work',
  information: 'Information',
};
const fields = [
  {
    label: 'Kind',
    input: 'prose',
    choices: kinds,
    hint: 'Information leaves the headline of the status page alone.',
  },
  { label: 'Title', input: 'prose', isRequired: true, hint: 'Such as “Orders fail in the shop”.' },
  { label: 'Text', input: 'lines', hint: 'Plain text. Write each update above the earlier ones.' },
  {
    label: 'Start',
    input: 'time',
    hint: `Empty means now. Times are in ${zone}.`,
  },
  { label: 'End', input: 'time', hint: 'Leave it empty while you do not know the end.' },
] as const;
type Label = (typeof fields)[number]['label'];

/** `opened` is the notice to update. Without it, the form posts one. */
export function NoticeForm({ opened }: { opened: ApiCustomerNotice | undefined }) {
  const [stored, setStored] = useState(opened);
  const [edits, setEdits] = useState<Partial<Record<Label, string>>>({});
  const [mistakes, setMistakes] = useState<Mistakes>([]);
  const [hasConflict, setConflict] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const element = useRef<HTMLFormElement>(null);
  useMistakeFocus(
    element,
    useMemo(() => ({}), [mistakes, stored]),
  );

  // A new notice that starts later is planned work, unless its author says otherwise.
  const startsLater = Date.parse(edits.Start ?? '') > agentNowWallMs.value;
  const Kind = (edits.Kind ??
    stored?.Kind ??
    (startsLater && !stored ? 'maintenance' : 'incident')) as NoticeKind;

  const showNewest = async (error: unknown) => {
    if (!(error instanceof ApiError) || error.status !== 409) throw error;
    const newest = (await request<ApiCustomerNotices>(noticesPath)).Notices.find(
      ({ ID }) => ID === stored?.ID,
    );
    if (newest === undefined) throw error;
    setStored(newest);
    setConflict(true);
  };
  const save = async (event: UIEvent | SubmitEvent, ending: { End?: 'now' } = {}) => {
    event.preventDefault();
    if (isBusy) return;
    // An input with half a date reports an empty value, which would mean now.
    const incomplete = [...element.current!.querySelectorAll('input')].filter(
      (each) => each.validity.badInput,
    );
    const Message = 'needs both a date and a time';
    setMistakes(incomplete.map(({ labels }) => ({ Path: [labels![0]!.textContent!], Message })));
    if (incomplete.length > 0) return;
    const changes = { ...edits, Kind };
    for (const label of ['Start', 'End'] as const)
      if (edits[label]) changes[label] = new Date(edits[label]).toJSON() ?? edits[label];
    if (changes.Start === '') changes.Start = 'now';
    setBusy(true);
    await saveNotice({ ...changes, ...ending }, stored)
      .then(() => navigate(href('notices')), showNewest)
      .catch((error: unknown) => setMistakes(mistakesOf(error)));
    setBusy(false);
  };
  const mistakeAt = (label?: Label) => mistakes.find(({ Path }) => Path[0] === label)?.Message ?? '';
  return (
    <form class="definition" ref={element} onSubmit={save} noValidate>
      {fields.map((field) => {
        const saved = field.label === 'Kind' ? Kind : (stored?.[field.label] ?? '');
        return (
          <FieldInput
            key={field.label}
            field={{ ...field, keys: [] }}
            text={edits[field.label] ?? (field.input === 'time' ? inputTime(saved) : saved)}
            mistake={mistakeAt(field.label)}
            onInput={(text) => setEdits((others) => ({ ...others, [field.label]: text }))}
          />
        );
      })}
      <FormButtons label={stored ? 'Save' : 'Post'} mistake={mistakeAt()}>
        {stored && stateOf(stored, agentNowWallMs.value) === 'Ongoing' && (
          <button type="button" onClick={(event) => save(event, { End: 'now' })}>
            Save and end now
          </button>
        )}
        <a href={href('notices')}>Cancel</a>
        <output>{isBusy && 'Saving …'}</output>
      </FormButtons>
      {hasConflict && stored && (
        <>
          <p class="banner warn" role="alert" tabIndex={-1}>
            <strong>
              Not saved: {stored.ChangedBy || 'somebody else'} has changed this notice in the meantime.
            </strong>{' '}
            Customers now read the version below. If you save again, the fields that you have changed replace
            it.
          </p>
          <ol class="problems">
            <IncidentCard incident={stored} nowWallMs={agentNowWallMs.value} heading="h2" />
          </ol>
        </>
      )}
    </form>
  );
}
