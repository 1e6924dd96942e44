/** The address and the time zone that messages use. */
import { useState } from 'preact/hooks';
import type { NotifyStatus } from '../../../proto/schema/api/notify.ts';
import { request } from '../data/api.ts';
import { ChangeButton } from '../parts/actions.tsx';
import { isLocalUrl } from '../text/addresses.ts';
import { FieldInput } from './field.tsx';
import { base } from './requests.ts';

type Settings = NonNullable<NotifyStatus['Settings']>;

const ownAddress = isLocalUrl(base) ? '' : base;

const fields = {
  page_url: {
    label: 'Link in messages',
    hint: 'The address of this page, as recipients can open it, such as https://rollcall.example.com. That needs a reverse proxy or a VPN, and can wait. With it, a message has links that open and acknowledge the problem. Single sign-on needs it too.',
    proposed: ownAddress,
  },
  timezone: {
    label: 'Time zone of messages',
    hint: 'Such as Europe/Berlin. If it is empty, times are in UTC.',
    proposed: Intl.DateTimeFormat().resolvedOptions().timeZone,
  },
};

/** Returns the fields, which propose the values of the browser until something is saved, and their request. */
export function useMessageSettings(settings: Settings | undefined) {
  const [edits, setEdits] = useState<Record<string, string>>({});
  if (settings === undefined) return undefined;
  const stored: Record<string, string> = { page_url: settings.PageURL, timezone: settings.Timezone };
  const values: Record<string, string> = {};
  const view = Object.entries(fields).map(([key, { proposed, ...field }]) => {
    if (settings.FromFile.includes(key))
      return (
        <p key={key}>
          {field.label}: <code>{stored[key]}</code> <span class="quiet">Defined in a file</span>
        </p>
      );
    values[key] = edits[key] ?? (settings.Saved ? stored[key]! : proposed);
    const onInput = (text: string) => setEdits({ ...edits, [key]: text });
    return (
      <FieldInput
        key={key}
        field={{ ...field, keys: [key] }}
        text={values[key]}
        mistake={isLocalUrl(values[key]) ? 'This address leads each recipient to their own device. ' : ''}
        onInput={onInput}
      />
    );
  });
  const isUnsaved = Object.entries(values).some(([key, text]) => text !== stored[key]);
  const save = async () => {
    if (!isUnsaved) return;
    await request(`/v1/notify/settings?${new URLSearchParams(values)}`, { method: 'PUT' });
  };
  const offersOwn = ownAddress !== '' && (values.page_url ?? ownAddress) !== ownAddress;
  const takeOwn = offersOwn ? () => setEdits({ ...edits, page_url: ownAddress }) : undefined;
  return { view, isUnsaved, save, takeOwn, reset: () => setEdits({}) };
}

export function MessageSettings({ settings, reload }: { settings: Settings; reload(): void }) {
  const { view, isUnsaved, save, takeOwn, reset } = useMessageSettings(settings)!;
  return (
    <section>
      <h2>Links and times in messages</h2>
      <div class="definition">
        {view}
        {(takeOwn || isUnsaved) && (
          <p class="actions">
            {takeOwn && (
              <button type="button" onClick={takeOwn}>
                Enter {ownAddress} as the link
              </button>
            )}
            {isUnsaved && (
              <>
                <ChangeButton change={() => save().then(reload).then(reset)}>Use these values</ChangeButton>
                <span class="quiet">Messages do not use them yet.</span>
              </>
            )}
          </p>
        )}
      </div>
    </section>
  );
}
