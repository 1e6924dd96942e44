/** The page on which an operator sets the title, the description, the link and the logo of the status page. */
import { useRef, useState } from 'preact/hooks';
import type { ApiStatusSettings } from '../../../proto/schema/api/status-settings.ts';
import { logoBytesMax, logoRule, readLogo } from '../../../proto/status-page/logo.ts';
import { ApiError } from '../data/api.ts';
import { useStoredSettings } from '../data/notify-status.ts';
import { FormButtons } from '../edit/buttons.tsx';
import { asSentence, FieldInput, useMistakeFocus } from '../edit/field.tsx';
import { withScheme } from '../edit/forms.ts';
import { type Mistakes, mistakesOf } from '../edit/requests.ts';
import { href, navigate } from '../route.ts';
import { Entries } from './entries.tsx';
import { saveSettings, useStatusSettings } from './requests.ts';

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
    hint: 'In which the days begin, such as Europe/Berlin. If it is empty, that of the host.',
  },
  logo: { label: 'Logo' },
} as const;
type Key = keyof typeof fields;
type Texts = Partial<Record<Key, string | null>>;

export function StatusSettings() {
  const [settings, readAgain] = useStatusSettings();
  if (typeof settings !== 'object') return <p role="status">{settings ?? 'Loading …'}</p>;
  return (
    <>
      <HeaderForm settings={settings} onConflict={readAgain} />
      <Entries settings={settings} onChange={readAgain} />
    </>
  );
}

function HeaderForm({
  settings: { Values, FromFile },
  onConflict,
}: {
  settings: ApiStatusSettings;
  onConflict(): void;
}) {
  const [typed, setEdits] = useState<Texts>({});
  const timezone = useStoredSettings()?.Timezone;
  const edits: Texts = { ...(timezone && !Values.timezone && { timezone }), ...typed };
  // The stored value of each field when the user began to change it.
  const [seen, setSeen] = useState<Texts>(Values.timezone ? {} : { timezone: null });
  const [mistakes, setMistakes] = useState<Mistakes>([]);
  const element = useRef<HTMLFormElement>(null);
  useMistakeFocus(element, mistakes);
  const keys = Object.keys(fields) as Key[];
  const changed = keys.filter((key) => key in edits);
  const edit = (key: Key, text: string) => {
    setSeen({ [key]: Values[key] ?? null, ...seen });
    setEdits({ ...edits, [key]: text });
  };
  const valuesOf = (of: (key: Key) => string | null | undefined) =>
    Object.fromEntries(changed.map((key) => [key, of(key) || null]));
  const [hasConflict, setConflict] = useState(false);
  const save = async (event: SubmitEvent) => {
    event.preventDefault();
    // With a scheme before it, an e-mail address would be a URL with a user.
    const link = edits.link?.trim().replace(/^[^@]+$/, withScheme);
    try {
      await saveSettings(
        valuesOf((key) => (key === 'link' ? link : edits[key]?.trim())),
        valuesOf((key) => (hasConflict ? Values : seen)[key]),
      );
      navigate(href('notices', 'preview'));
    } catch (error) {
      setMistakes(mistakesOf(error));
      if (!(error instanceof ApiError) || error.status !== 409) return;
      setConflict(true);
      onConflict();
    }
  };
  const mistakeAt = (key?: Key) => mistakes.find(({ Path }) => Path[0] === key)?.Message ?? '';
  const input = (key: Key) => {
    const { label } = fields[key];
    if (FromFile.includes(key))
      return (
        <p key={key}>
          <b>{label}</b> {key !== 'logo' && Values[key]} <span class="quiet">Defined in a file</span>
        </p>
      );
    const props = { text: edits[key] ?? Values[key] ?? '', onInput: (text: string) => edit(key, text) };
    if (key === 'logo') return <LogoField key={key} {...props} />;
    const isChangedMeanwhile = hasConflict && key in edits && (Values[key] ?? null) !== seen[key];
    const mistake = isChangedMeanwhile ? `it is now “${Values[key] ?? ''}”. Save again to replace that.` : '';
    return (
      <FieldInput
        key={key}
        field={{ ...fields[key], keys: [] }}
        mistake={mistakeAt(key) || mistake}
        {...props}
      />
    );
  };
  return (
    <form class="definition" ref={element} onSubmit={save} noValidate>
      {keys.map(input)}
      {FromFile.some((key) => key in fields) && (
        <p class="quiet">
          <code>rollcall apply --for-page FILE</code> gives the settings of a file to this page.
        </p>
      )}
      <FormButtons label="Save" mistake={mistakeAt()}>
        <a href={href('notices')}>Cancel</a>
      </FormButtons>
    </form>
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
