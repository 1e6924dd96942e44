/** The forms that rename an entry or a group of the status page. Both keep their place. */
import {
  type PublicEntry,
  type PublicGroups,
  withEntryIn,
} from '../../../proto/status-page/published-nodes.ts';
import { useForm } from '../action/form.tsx';
import type { Field } from '../edit/forms.ts';
import { saveSettings } from './requests.ts';

export const publicNameField = {
  label: 'Public name',
  hint: 'Without it, customers see the title, or else the name.',
};

interface Props {
  readonly groups: PublicGroups;
  readonly group: PublicGroups[number];
  /** Without it, the group is renamed. */
  readonly entry: PublicEntry | undefined;
  close(): void;
}

export function RenameForm({ groups, group, entry, close }: Props) {
  const form = useForm({
    textsOf: () => ({ Heading: group.name, Group: group.name, 'Name for customers': entry?.name ?? '' }),
  });
  const own = { keys: ['groups'], input: 'prose', lengthMax: 200 } as const;
  const fields: Field[] = entry
    ? [
        { ...publicNameField, ...own, label: 'Name for customers' },
        { label: 'Group', isRequired: true, suggestions: groups.map(({ name }) => name) },
      ]
    : [{ ...own, label: 'Heading', isRequired: true }];
  const changed = (): PublicGroups => {
    if (!entry)
      return groups.map((each) => (each === group ? { ...each, name: form.text('Heading') } : each));
    const [{ name: _, ...subject }, name] = [entry, form.text('Name for customers')];
    return withEntryIn(groups, form.text('Group'), { ...subject, ...(name && { name }) }, entry);
  };
  return form.view(
    fields.map(form.input),
    'Save the name',
    () => saveSettings({ groups: changed() }, { groups }).then(() => close),
    <button type="button" onClick={close}>
      Cancel
    </button>,
  );
}
