/** The address and the time zone that messages use. */
import type { ComponentChildren } from 'preact';
import type { NotifyStatus } from '../../../proto/schema/api/notify.ts';
import { useForm } from '../action/form.tsx';
import { change, request } from '../data/api.ts';
import { isLocalUrl } from '../text/addresses.ts';
import { browserZone } from '../text/plans.ts';
import { type Field, zoneInput } from './forms.ts';
import { base } from './requests.ts';

export type MessageSettings = NonNullable<NotifyStatus['Settings']>;

const ownAddress = isLocalUrl(base) ? '' : base;

const fields = {
  page_url: {
    label: 'Link in messages',
    hint: 'The address of this page, as recipients can open it, such as https://rollcall.example.com. That needs a reverse proxy or a VPN, and can wait. With it, a message has links that open and acknowledge the problem. Single sign-on needs it too.',
    mistakeOf: (text: string) =>
      isLocalUrl(text) ? 'this address leads each recipient to their own device' : undefined,
  },
  timezone: {
    label: 'Time zone of messages',
    hint: 'Such as Europe/Berlin. Reports, the status page and all schedules without a zone of their own follow it too. If it is empty, the zone of the first server is used.',
    ...zoneInput,
  },
};

/**
 * Returns the fields and their request. Until something is saved, the fields propose the values of the browser.
 * Its time zone is proposed only for a new cluster, because saving a link must not move a schedule or a report.
 */
export function settingsPart(settings: MessageSettings, isFirstReceiver = false) {
  const { PageURL, Timezone, FromFile, Saved, HasSchedules } = settings;
  const stored: Record<string, string> = { page_url: PageURL, timezone: Timezone };
  const proposed = { page_url: ownAddress, timezone: isFirstReceiver && !HasSchedules ? browserZone : '' };
  const shown: Record<string, string> = Saved ? stored : proposed;
  const own = Object.entries(fields).filter(([key]) => !FromFile.includes(key));
  const texts = Object.fromEntries(own.map(([key, { label }]) => [label, shown[key]!]));
  const view = (input: (field: Field) => ComponentChildren) =>
    Object.entries(fields).map(([key, field]) =>
      FromFile.includes(key) ? (
        <p key={key}>
          {field.label}: <code>{stored[key]}</code> <span class="quiet">Defined in a file</span>
        </p>
      ) : (
        input({ ...field, keys: [key] })
      ),
    );
  type Text = (label: string) => string;
  const isUnsaved = (text: Text) => own.some(([key, { label }]) => text(label) !== stored[key]);
  const save = async (text: Text) => {
    const values = new URLSearchParams(own.map(([key, { label }]) => [key, text(label)]));
    if (isUnsaved(text)) await change(`/v1/notify/settings?${values}`);
  };
  return { texts, view, isUnsaved, save };
}

export function MessageSettingsForm({ settings }: { settings: MessageSettings }) {
  const form = useForm<MessageSettings>({
    stored: settings,
    textsOf: (stored) => settingsPart(stored!).texts,
    readNewest: async () => (await request<NotifyStatus>('/v1/notify/status')).Settings,
  });
  const { texts, view, isUnsaved, save } = settingsPart(settings);
  const { label } = fields.page_url;
  return (
    <section>
      <h2>Links and times in messages</h2>
      {form.view(
        view(form.input),
        'Use these values',
        () => save(form.text).then(() => form.reset),
        <>
          {ownAddress !== '' && label in texts && form.text(label) !== ownAddress && (
            <button type="button" onClick={() => form.set(label, ownAddress)}>
              Enter {ownAddress} as the link
            </button>
          )}
          <span class="quiet">
            {isUnsaved(form.text) ? 'Messages do not use them yet.' : 'Messages use them.'}
          </span>
        </>,
      )}
    </section>
  );
}
