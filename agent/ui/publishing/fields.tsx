/** "Show on the status page" in the form of a website, a device or a cron job. */

import type { ApiSavedDefinition } from '../../../proto/schema/api/definitions.ts';
import type { ApiStatusSettings } from '../../../proto/schema/api/status-settings.ts';
import { withNodeIn, withoutEntries } from '../../../proto/status-page/published-nodes.ts';
import type { FormFields } from '../action/form.tsx';
import { mistakesOf } from '../action/mistakes.ts';
import { mayOperate } from '../data/rights.ts';
import { FieldInput } from '../edit/field.tsx';
import { changeGroups } from './requests.ts';

export function groupField({ Values: { groups = [] }, FromPage, Port }: ApiStatusSettings) {
  // This agent does not know the files of the agent that serves the page.
  const mayReplace = Port === 0 && !FromPage.includes('groups');
  return {
    label: 'Public group',
    hint: `The heading under which customers see it.${mayReplace ? ' If another agent has entries in its own configuration, the first entry here replaces them.' : ''}`,
    suggestions: [...new Set(groups.map(({ name }) => name))],
    placeholder: groups[0]?.name ?? 'Services',
  };
}

export function EntriesInFile() {
  return (
    <p class="quiet">
      The entries of the status page belong to a file. Change them there, or give them to this page with{' '}
      <code>rollcall apply --for-page FILE</code>.
    </p>
  );
}

const shownLabel = 'Show on the status page';

/** `name` is '' for something new. Call `save` after saving it. */
export function publishingPart(settings: ApiStatusSettings, name: string, form: FormFields) {
  const group = settings.Values.groups?.find(({ services }) => services.some(({ node }) => node === name));
  const publicName = group?.services.find(({ node }) => node === name)?.name;
  const field = groupField(settings);
  const isShown = Boolean(form.edits[shownLabel] ?? group);
  const heading = form.edits[field.label] ?? group?.name ?? '';
  const view = (title: string) => {
    const hint = `Customers see its state and its uptime${title && `, as “${publicName ?? title}”`}.`;
    return settings.FromFile.includes('groups') || !mayOperate.value ? (
      <>
        {group && <p>{`It is on the status page, under “${group.name}”. ${hint}`}</p>}
        {mayOperate.value && <EntriesInFile />}
      </>
    ) : (
      <div class="fields">
        <FieldInput
          {...form.propsOf({ label: shownLabel, isCheckbox: true, hint })}
          text={isShown ? 'true' : ''}
        />
        {isShown && <FieldInput {...form.propsOf(field)} text={heading} />}
      </div>
    );
  };
  /** A failure becomes a warning, because the definition is already saved. */
  const save = async (saved: ApiSavedDefinition): Promise<ApiSavedDefinition> => {
    const wanted = isShown ? heading.trim() || field.placeholder : undefined;
    if (wanted === group?.name) return saved;
    try {
      await changeGroups((groups) =>
        wanted
          ? withNodeIn(groups, saved.Name, wanted)
          : withoutEntries(groups, ({ node }) => node === saved.Name),
      );
      return saved;
    } catch (error) {
      const text = `Saved, but the status page was not changed. ${mistakesOf(error)[0]!.Message}`;
      return { ...saved, Warnings: [...saved.Warnings, text] };
    }
  };
  return { view, save, isListed: group !== undefined, showsTitle: isShown && publicName === undefined };
}
