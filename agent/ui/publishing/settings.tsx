/** The page on which an operator sets the title, the description, the link and the logo of the status page. */
import { useState } from 'preact/hooks';
import type { ApiStatusSettings } from '../../../proto/schema/api/status-settings.ts';
import { logoBytesMax, logoRule, readLogo } from '../../../proto/status-page/logo.ts';
import { useForm } from '../action/form.tsx';
import { asSentence } from '../edit/field.tsx';
import { withScheme, zoneInput } from '../edit/forms.ts';
import { href, navigate } from '../route.ts';
import { Entries } from './entries.tsx';
import { readSettings, saveSettings, useStatusSettings } from './requests.ts';

const fields = {
  title: { label: 'Title', input: 'prose', placeholder: 'Status' },
  description: {
    label: 'Description',
    input: 'lines',
    hint: 'Plain text, such as how to reach your support.',
  },
  link: { label: 'Link home', hint: 'The address of your home page, such as https://example.com.' },
  timezone: {
    label: 'Time zone',
    hint: 'In which the days begin, such as Europe/Berlin. If it is empty, that of the cluster.',
    ...zoneInput,
  },
  logo: { label: 'Logo' },
} as const;
type Key = keyof typeof fields;
const keys = Object.keys(fields) as Key[];

export function StatusSettings() {
  const [answer, settings] = useStatusSettings();
  if (settings === undefined) return <p role="status">{answer ?? 'Loading …'}</p>;
  return (
    <>
      <HeaderForm settings={settings} />
      <Entries settings={settings} />
    </>
  );
}

function HeaderForm({ settings }: { settings: ApiStatusSettings }) {
  const form = useForm<ApiStatusSettings>({
    stored: settings,
    textsOf: (stored) =>
      Object.fromEntries(keys.map((key) => [fields[key].label, stored!.Values[key] ?? ''])),
    readNewest: readSettings,
  });
  const { Values, FromFile } = form.stored!;
  const save = async () => {
    const text = (key: Key) => form.text(fields[key].label);
    const changed = keys.filter((key) => !FromFile.includes(key) && text(key) !== (Values[key] ?? ''));
    const valuesOf = (of: (key: Key) => string | undefined) =>
      Object.fromEntries(changed.map((key) => [key, of(key) || null]));
    // With a scheme before it, an e-mail address would be a URL with a user.
    const typed = (key: Key) => (key === 'link' ? text(key).replace(/^[^@]+$/, withScheme) : text(key));
    await saveSettings(
      valuesOf(typed),
      valuesOf((key) => Values[key]),
    );
    return () => navigate(href('notices', 'preview'));
  };
  const input = (key: Key) => {
    const { label } = fields[key];
    if (FromFile.includes(key))
      return (
        <p key={key}>
          <b>{label}</b> {key !== 'logo' && Values[key]} <span class="quiet">Defined in a file</span>
        </p>
      );
    if (key !== 'logo') return form.input({ ...fields[key], keys: [key] });
    return <LogoField key={key} text={form.text(label)} onInput={(url) => form.set(label, url)} />;
  };
  return form.view(
    <>
      {keys.map(input)}
      {FromFile.some((key) => key in fields) && (
        <p class="quiet">
          <code>rollcall apply --for-page FILE</code> gives the settings of a file to this page.
        </p>
      )}
    </>,
    'Save',
    save,
    <a href={href('notices')}>Cancel</a>,
  );
}

function LogoField({ text, onInput }: { text: string; onInput(url: string): void }) {
  const [isRefused, setRefused] = useState(false);
  const choose = async (input: HTMLInputElement) => {
    const bytes = await input.files?.[0]?.slice(0, logoBytesMax + 1).arrayBuffer();
    if (bytes === undefined) return;
    const image = readLogo(`data:;base64,${btoa(String.fromCharCode(...new Uint8Array(bytes)))}`);
    input.value = '';
    setRefused(image === null);
    if (image !== null) onInput(`data:${image.type};base64,${image.base64}`);
  };
  return (
    <div class="field">
      <label for="logo">Logo</label>
      <input
        id="logo"
        type="file"
        accept="image/png,image/jpeg,image/webp"
        aria-describedby="logo-help"
        onChange={(event) => choose(event.currentTarget)}
      />
      <small id="logo-help" role="status" class={isRefused ? 'bad' : 'quiet'}>
        {isRefused && 'That file was not taken. '}
        {asSentence(`the logo ${logoRule}.`)}
      </small>
      {text && (
        <p class="actions">
          <img class="logo" src={text} alt="The logo" />
          <button type="button" onClick={() => onInput('')}>
            Remove the logo
          </button>
        </p>
      )}
    </div>
  );
}
