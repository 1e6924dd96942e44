/** "Show on the status page" in the form of a website, a device or a cron job. */
import { useState } from 'preact/hooks';
import type { ApiSavedDefinition } from '../../../proto/schema/api/definitions.ts';
import type { ApiStatusSettings } from '../../../proto/schema/api/status-settings.ts';
import { withNodeIn, withoutEntries } from '../../../proto/status-page/published-nodes.ts';
import { mayOperate } from '../data/rights.ts';
import { FieldInput } from '../edit/field.tsx';
import { mistakesOf } from '../edit/requests.ts';
import { changeGroups, useStatusSettings } from './requests.ts';

export function groupField({ Values: { groups = [] }, FromPage, Port }: ApiStatusSettings) {
  // This agent does not know the files of the agent that serves the page.
  const mayReplace = Port === 0 && !FromPage.includes('groups');
  return {
    label: 'Public group',
    keys: [],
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

/** `name` is '' for something new. `view` takes its title, or else its name. Call `save` after saving it. */
export function usePublishing(name: string) {
  const [settings] = useStatusSettings();
  const [edits, setEdits] = useState<{ isShown?: boolean; heading?: string }>({});
  // Until an upgrade is finalized, there are no settings.
  if (typeof settings !== 'object') return undefined;
  const group = settings.Values.groups?.find(({ services }) => services.some(({ node }) => node === name));
  const { isShown = group !== undefined, heading = group?.name ?? '' } = edits;
  const publicName = group?.services.find(({ node }) => node === name)?.name;
  const field = groupField(settings);
  const isInFile = settings.FromFile.includes('groups');
  const view = (title: string) => {
    const hint = `Customers see its state and its uptime${title && `, as “${publicName ?? title}”`}.`;
    return isInFile || !mayOperate.value ? (
      <>
        {group && (
          <p>
            It is on the status page, under “{group.name}”. {hint}
          </p>
        )}
        {mayOperate.value && <EntriesInFile />}
      </>
    ) : (
      <div class="fields">
        <FieldInput
          field={{ label: 'Show on the status page', keys: [], isCheckbox: true, hint }}
          text={isShown ? 'true' : ''}
          mistake=""
          onInput={(text) => setEdits({ ...edits, isShown: text !== '' })}
        />
        {isShown && (
          <FieldInput
            field={field}
            text={heading}
            mistake=""
            onInput={(text) => setEdits({ ...edits, heading: text })}
          />
        )}
      </div>
    );
  };
  /** A failure becomes a warning, because the definition is already saved. */
  const save = async (saved: ApiSavedDefinition): Promise<ApiSavedDefinition> => {
    const wanted = isShown ? heading.trim() || field.placeholder : undefined;
    if (Object.keys(edits).length === 0 || wanted === group?.name) return saved;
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
  // Without a title, customers would read the name, which is made from the address.
  return { view, save, needsTitle: isShown && group === undefined };
}
