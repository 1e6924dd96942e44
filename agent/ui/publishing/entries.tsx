/** The list of what the status page shows, in which an operator adds, moves and removes entries. */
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

const movedUp = <Item,>(items: readonly Item[], at: number) => [
  ...items.slice(0, at - 1),
  items[at]!,
  items[at - 1]!,
  ...items.slice(at + 1),
];

export function Entries({ settings, onChange }: { settings: ApiStatusSettings; onChange(): void }) {
  const [added, setAdded] = useState({ name: '', heading: '' });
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
  const button = (text: string, of: string, result: () => PublicGroups) =>
    !isInFile && (
      <button
        type="button"
        class="link"
        aria-label={`${text}: ${of}`}
        onClick={() => attempt(saveSettings({ groups: result() }, { groups }))}
      >
        {text}
      </button>
    );
  const field = groupField(settings);
  const add = (event: SubmitEvent) => {
    event.preventDefault();
    const work = changeGroups((all) =>
      withNodeIn(all, added.name.trim(), added.heading.trim() || field.placeholder),
    );
    void attempt(work.then(() => setAdded({ ...added, name: '' })));
  };
  return (
    <section class="definition">
      <h2>Entries</h2>
      {groups.map((group, groupAt) => (
        <div key={group.name} class="story entries">
          <div>
            <h3>{group.name}</h3>
            {groupAt > 0 && button('Move up', group.name, () => movedUp(groups, groupAt))}
          </div>
          {group.services.map((entry, at) => {
            const name = entry.node ?? entry.service!;
            const moved = () =>
              groups.map((each) =>
                each === group ? { ...group, services: movedUp(group.services, at) } : each,
              );
            return (
              <div key={name}>
                <a href={entry.node ? nodeHref(name) : serviceHref(name)}>{entry.name ?? name}</a>
                {at > 0 && button('Move up', name, moved)}
                {button('Take off', name, () => withoutEntries(groups, (each) => each === entry))}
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
