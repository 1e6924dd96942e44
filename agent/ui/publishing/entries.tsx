/** The list of what the status page shows, in which an operator adds and removes entries. */
import { useState } from 'preact/hooks';
import type { ApiStatusSettings } from '../../../proto/schema/api/status-settings.ts';
import { type PublicGroups, withNodeIn, withoutEntries } from '../../../proto/text/published-nodes.ts';
import { asSentence, FieldInput } from '../edit/field.tsx';
import { mistakesOf } from '../edit/requests.ts';
import { nodeHref, serviceHref } from '../route.ts';
import { EntriesInFile, groupField } from './fields.tsx';
import { changeGroups, saveSettings } from './requests.ts';

const nameField = {
  label: 'Name',
  keys: [],
  hint: 'Of a host, or of something that a file defines. Other things have “Show on the status page” in their form.',
};

const publicNameField = {
  label: 'Public name',
  keys: [],
  hint: 'Without it, customers see the title, or else the name.',
};

export function Entries({ settings, onChange }: { settings: ApiStatusSettings; onChange(): void }) {
  const [added, setAdded] = useState({ name: '', publicName: '', heading: '' });
  const [error, setError] = useState('');
  const groups = (settings.Values.groups ?? []) as PublicGroups;
  const isInFile = settings.FromFile.includes('groups');
  const attempt = (work: Promise<void>) =>
    work
      .then(
        () => setError(''),
        (error: unknown) => setError(mistakesOf(error)[0]!.Message),
      )
      .finally(onChange);
  const takeOff = (entry: object) =>
    attempt(saveSettings({ groups: withoutEntries(groups, (each) => each === entry) }, { groups }));
  /** `within` is the list of groups, or the entries of one group. */
  const upButton = (within: readonly object[], item: object, name: string) => {
    const at = within.indexOf(item);
    const moved = within.with(at - 1, item).with(at, within.at(at - 1)!);
    const changed =
      within === groups
        ? moved
        : groups.map((each) => (each.services === within ? { ...each, services: moved } : each));
    const move = () => attempt(saveSettings({ groups: changed }, { groups }));
    return (
      !isInFile &&
      at > 0 && (
        <button type="button" aria-label={`Move up ${name}`} onClick={move}>
          Move up
        </button>
      )
    );
  };
  const field = groupField(settings);
  const add = (event: SubmitEvent) => {
    event.preventDefault();
    const work = changeGroups((all) =>
      withNodeIn(all, added.name.trim(), added.heading.trim() || field.placeholder, added.publicName.trim()),
    );
    void attempt(work.then(() => setAdded({ ...added, name: '', publicName: '' })));
  };
  return (
    <section class="definition">
      <h2>Entries</h2>
      {groups.map((group) => (
        <div key={group.name} class="story entries">
          <div class="title">
            <h3>{group.name}</h3>
            {upButton(groups, group, group.name)}
          </div>
          {group.services.map((entry) => {
            const name = entry.node ?? entry.service!;
            return (
              <div key={name} class="title">
                <a href={entry.node ? nodeHref(name) : serviceHref(name)}>{entry.name ?? name}</a>
                {upButton(group.services, entry, name)}
                {!isInFile && (
                  <button type="button" aria-label={`Take off ${name}`} onClick={() => takeOff(entry)}>
                    Take off
                  </button>
                )}
              </div>
            );
          })}
        </div>
      ))}
      <p role="status" class="bad">
        {asSentence(error)}
      </p>
      {isInFile ? (
        <EntriesInFile />
      ) : (
        <form onSubmit={add}>
          <FieldInput
            field={{ ...nameField, isRequired: true }}
            text={added.name}
            mistake=""
            onInput={(name) => setAdded({ ...added, name })}
          />
          <FieldInput
            field={publicNameField}
            text={added.publicName}
            mistake=""
            onInput={(publicName) => setAdded({ ...added, publicName })}
          />
          <FieldInput
            field={field}
            text={added.heading}
            mistake=""
            onInput={(heading) => setAdded({ ...added, heading })}
          />
          <button type="submit">Add the entry</button>
        </form>
      )}
    </section>
  );
}
