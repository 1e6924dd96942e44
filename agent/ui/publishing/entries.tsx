/** The list of what the status page shows, in which an operator adds and removes entries. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ApiStatusSettings } from '../../../proto/schema/api/status-settings.ts';
import type { ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import {
  entriesOfNode,
  type PublicEntry,
  type PublicGroups,
  withNodeIn,
  withoutEntries,
} from '../../../proto/status-page/published-nodes.ts';
import { ActionButton } from '../action/action.tsx';
import { useForm } from '../action/form.tsx';
import { refusal } from '../action/mistakes.ts';
import { request, withParams } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { nodeHref, serviceHref } from '../route.ts';
import { EntriesInFile, groupField } from './fields.tsx';
import { publicNameField, RenameForm } from './rename.tsx';
import { changeGroups, saveSettings } from './requests.ts';

const nameField = {
  label: 'Name',
  keys: ['groups'],
  isRequired: true,
  hint: 'The name or title of a host, website, device or cron job.',
};

/** Returns the node with this name, or else the only one with this title. */
async function findNode(text: string): Promise<ListedNode> {
  const read = async (params: object) =>
    (await request<ListPage<ListedNode>>(withParams('/v1/lists/nodes', { ...params }))).Rows;
  const [named] = await read({ node: text });
  if (named) return named;
  const titled = (await read({ q: text, limit: 500 })).filter(
    ({ Title }) => Title?.toLowerCase() === text.toLowerCase(),
  );
  if (titled.length === 1) return titled[0]!;
  const names = titled.map(({ Name }) => Name).join(', ');
  throw refusal(
    names ? `several have this title: enter one of ${names}` : 'nothing has this name or title',
    'Name',
  );
}

export function Entries({ settings }: { settings: ApiStatusSettings }) {
  const form = useForm();
  const groups = (settings.Values.groups ?? []) as PublicGroups;
  const isInFile = settings.FromFile.includes('groups');
  /** The key of the entry or group whose form is open. */
  const [renamed, rename] = useState('');
  const keyOf = (group: PublicGroups[number], entry?: PublicEntry) =>
    JSON.stringify([groups.indexOf(group), group.name, entry?.node, entry?.service]);
  const renameButton = (title: string, key: string) =>
    !isInFile && (
      <button
        type="button"
        aria-expanded={renamed === key}
        onClick={() => rename(renamed === key ? '' : key)}
      >
        Rename<span class="hidden-text"> {title}</span>
      </button>
    );
  const renameForm = (group: PublicGroups[number], entry?: PublicEntry) =>
    renamed === keyOf(group, entry) && (
      <RenameForm groups={groups} group={group} entry={entry} close={() => rename('')} />
    );
  const takeOff = (entry: object) =>
    saveSettings({ groups: withoutEntries(groups, (each) => each === entry) }, { groups });
  /** `within` is the list of groups, or the entries of one group. */
  const upButton = (within: readonly object[], item: object, name: string) => {
    const at = within.indexOf(item);
    const moved = within.with(at - 1, item).with(at, within.at(at - 1)!);
    const changed =
      within === groups
        ? moved
        : groups.map((each) => (each.services === within ? { ...each, services: moved } : each));
    return (
      !isInFile &&
      at > 0 && (
        <ActionButton work={() => saveSettings({ groups: changed }, { groups })} version={groups} of={name}>
          Move up
        </ActionButton>
      )
    );
  };
  const field = groupField(settings);
  const add = async () => {
    const [{ Name, Title, Kind }, name] = [
      await findNode(form.text('Name')),
      form.text(publicNameField.label),
    ];
    if (Kind === 'target' && !Title && name === '' && entriesOfNode({ groups }, Name).length === 0)
      throw refusal('must not be empty, because it has no title', publicNameField.label);
    await changeGroups((all) => {
      const present = all.find(({ services }) => services.some(({ node }) => node === Name));
      return withNodeIn(all, Name, form.text(field.label) || present?.name || field.placeholder, name);
    });
    return form.reset;
  };
  const question = (title: string) => ({
    text: `Customers will no longer see ${title}.`,
    yes: 'Take it off',
  });
  return (
    <section>
      <h2>Entries</h2>
      {groups.map((group, at) => (
        <div key={`${at} ${group.name}`} class="story entries">
          <div class="title">
            <h3>{group.name}</h3>
            {upButton(groups, group, group.name)}
            {renameButton(group.name, keyOf(group))}
          </div>
          {renameForm(group)}
          {group.services.map((entry) => (
            <Entry key={entry.node ?? entry.service} entry={entry} below={renameForm(group, entry)}>
              {(title) => (
                <>
                  {upButton(group.services, entry, title)}
                  {renameButton(title, keyOf(group, entry))}
                  {!isInFile && (
                    <ActionButton
                      work={() => takeOff(entry)}
                      version={groups}
                      of={title}
                      question={() => question(title)}
                    >
                      Take off
                    </ActionButton>
                  )}
                </>
              )}
            </Entry>
          ))}
        </div>
      ))}
      {isInFile ? (
        <EntriesInFile />
      ) : (
        form.view(
          [<h3 key="">Add an entry</h3>, [nameField, publicNameField, field].map(form.input)],
          'Add the entry',
          add,
        )
      )}
    </section>
  );
}

interface EntryProps {
  readonly entry: PublicEntry;
  readonly below: ComponentChildren;
  children(title: string): ComponentChildren;
}

/** Shows an entry by the name that customers see. */
function Entry({ entry: { node, service, name }, below, children }: EntryProps) {
  const [, found] = usePolled<ListPage<ListedNode>>(
    withParams('/v1/lists/nodes', { node, limit: node ? 1 : 0 }),
    Infinity,
  );
  const title = name ?? found?.Rows[0]?.Title ?? node ?? service!;
  return (
    <>
      <div class="title">
        <a href={node ? nodeHref(node) : serviceHref(service!)}>{title}</a>
        {children(title)}
      </div>
      {below}
    </>
  );
}
