/** The form that posts or updates a notice for customers. */
import type { ApiCustomerNotice, ApiCustomerNotices } from '../../../proto/schema/api/customer-notices.ts';
import { stateOf } from '../../../proto/status-page/notice-state.ts';
import { useForm } from '../action/form.tsx';
import { author, change, request, withParams } from '../data/api.ts';
import { agentNowWallMs } from '../data/status.ts';
import { FieldInput } from '../edit/field.tsx';
import { href, navigate } from '../route.ts';
import { browserZone } from '../text/plans.ts';
import { inputTime } from '../text/time.ts';

export const noticesPath = '/v1/status/notices';

/** Changes some fields of a notice, or deletes it. Rejects with status 409 if `stored` is out of date. */
export async function changeNotice(stored: ApiCustomerNotice, changes: object | null): Promise<void> {
  const { ID, Revision, Kind, Title, Text, Start, End } = stored;
  const path = withParams(`${noticesPath}/${ID}`, { cas: Revision, by: author() });
  await change(
    path,
    changes ? { body: { Kind, Title, Text, Start, End, ...changes } } : { method: 'DELETE' },
  );
}

const kinds = {
  incident: 'Incident: something does not work',
  maintenance: 'Maintenance: planned work',
  information: 'Information',
};
const fields = [
  { label: 'Title', input: 'prose', isRequired: true, hint: 'Such as “Orders fail in the shop”.' },
  { label: 'Text', input: 'lines', hint: 'Plain text. Write each update above the earlier ones.' },
  {
    label: 'Start',
    input: 'time',
    hint: `Empty means now. Customers see the notice at once, also if it starts later. Times are in ${browserZone}.`,
  },
  { label: 'End', input: 'time', hint: 'Leave it empty while you do not know the end.' },
] as const;

/** `opened` is the notice to update. Without it, the form posts one. */
export function NoticeForm({ opened }: { opened: ApiCustomerNotice | undefined }) {
  const form = useForm<ApiCustomerNotice>({
    stored: opened,
    textsOf: (stored) => {
      const { Kind = 'incident', Title = '', Text = '', Start = '', End = '' } = stored ?? {};
      return { Kind, Title, Text, Start: inputTime(Start), End: inputTime(End) };
    },
    readNewest: async (stored): Promise<ApiCustomerNotice | undefined> =>
      (await request<ApiCustomerNotices>(noticesPath)).Notices.find(
        ({ ID }) => ID === (stored?.ID ?? form.id),
      ),
    changeText: ({ ChangedBy }) => `${ChangedBy || 'somebody else'} has changed this notice`,
  });
  const { stored, edits, text } = form;
  // A new notice that starts later is planned work, unless its author says otherwise.
  const startsLater = !stored && Date.parse(text('Start')) > agentNowWallMs.value;
  const Kind = edits.Kind ?? (startsLater ? 'maintenance' : text('Kind'));
  const save = async (before: ApiCustomerNotice | undefined, ending = {}) => {
    // A time that was not changed keeps its seconds.
    const time = (label: 'Start' | 'End', empty: string) =>
      label in edits || !stored ? (new Date(text(label)).toJSON() ?? (text(label) || empty)) : stored[label];
    const body = {
      Kind,
      Title: text('Title'),
      Text: text('Text'),
      Start: time('Start', 'now'),
      End: time('End', ''),
    };
    if (before) await changeNotice(before, { ...body, ...ending });
    else await change(withParams(noticesPath, { id: form.id, by: author() }), { method: 'POST', body });
    return () => navigate(href('notices'));
  };
  const hint = 'Information leaves the headline of the status page alone.';
  return form.view(
    <>
      <FieldInput {...form.propsOf({ label: 'Kind', choices: kinds, hint })} text={Kind} />
      {fields.map(form.input)}
    </>,
    stored ? 'Save' : 'Post',
    save,
    <>
      {stored && stateOf(stored, agentNowWallMs.value) === 'Ongoing' && (
        <button type="button" onClick={() => form.submit((before) => save(before, { End: 'now' }))}>
          Save and end now
        </button>
      )}
      <a href={href('notices')}>Cancel</a>
    </>,
  );
}
