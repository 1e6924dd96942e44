/** The list of what the status page shows, in which an operator adds and removes entries. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ApiStatusSettings } from '../../../proto/schema/api/status-settings.ts';
import type { ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import { type PublicGroups, withNodeIn, withoutEntries } from '../../../proto/status-page/published-nodes.ts';
import { withParams } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { FormButtons } from '../edit/buttons.tsx';
import { asSentence, FieldInput } from '../edit/field.tsx';
import type { Field } from '../edit/forms.ts';
import { mistakesOf } from '../edit/requests.ts';
import { nodeHref, serviceHref } from '../route.ts';
import { EntriesInFile, groupField } from './fields.tsx';
import { changeGroups, saveSettings } from './requests.ts';

const nameField = {
  label: 'Name',
  keys: [],
  isRequired: true,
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
  const input = (key: keyof typeof added, of: Field) => (
    <FieldInput
      field={of}
      text={added[key]}
      mistake=""
      onInput={(text) => setAdded({ ...added, [key]: text })}
    />
  );
  return (
    <section>
      <h2>Entries</h2>
      {groups.map((group) => (
        <div key={group.name} class="story entries">
          <div class="title">
            <h3>{group.name}</h3>
            {upButton(groups, group, group.name)}
          </div>
          {group.services.map((entry) => (
            <Entry key={entry.node ?? entry.service} entry={entry}>
              {(title) => (
                <>
                  {upButton(group.services, entry, title)}
                  {!isInFile && (
                    <button type="button" aria-label={`Take off ${title}`} onClick={() => takeOff(entry)}>
                      Take off
                    </button>
                  )}
                </>
              )}
            </Entry>
          ))}
        </div>
      ))}
      <p role="status" class="bad">
        {asSentence(error)}
      </p>
      {isInFile ? (
        <EntriesInFile />
      ) : (
        <form class="definition" onSubmit={add}>
          <h3>Add an entry</h3>
          {input('name', nameField)}
          {input('publicName', publicNameField)}
          {input('heading', field)}
          <FormButtons label="Add the entry" />
        </form>
      )}
    </section>
  );
}

interface EntryProps {
  readonly entry: PublicGroups[number]['services'][number];
  children(title: string): ComponentChildren;
}

/** Shows an entry by the name that customers see. */
function Entry({ entry: { node, service, name }, children }: EntryProps) {
  const [found] = usePolled<ListPage<ListedNode>>(
    withParams('/v1/lists/nodes', { node, limit: node ? 1 : 0 }),
    600_000,
  );
  const title = name ?? (typeof found === 'object' ? found.Rows[0]?.Title : undefined) ?? node ?? service!;
  return (
    <div class="title">
      <a href={node ? nodeHref(node) : serviceHref(service!)}>{title}</a>
      {children(title)}
    </div>
  );
}
