/** Says at once, and not only after Save, that a change cannot keep a stored secret. The servers decide that. */
import type { ApiDefinition } from '../../../proto/schema/api/definitions.ts';
import { type Mistakes, mistakesOf } from '../action/mistakes.ts';
import { useLive } from '../data/live.ts';
import { fieldAt } from './draft.ts';
import type { Definition, Field } from './forms.ts';
import { saveDefinition } from './requests.ts';

/** Returns the mistake for each field with a hidden secret that `draft` cannot keep, by the label of the field. */
export function useLostSecrets(
  stored: ApiDefinition | undefined,
  draft: Definition,
  fields: readonly Field[],
  textOf: (label: string) => string,
): ReadonlyMap<string, string> {
  const hidden = fields.filter((field) => textOf(field.label).includes('(hidden)'));
  const isNeeded = stored && hidden.length > 0 && JSON.stringify(draft) !== JSON.stringify(stored.Definition);
  const read = async (): Promise<Mistakes> =>
    isNeeded
      ? saveDefinition({ Kind: stored.Kind, Definition: draft }, stored, true).then(() => [], mistakesOf)
      : [];
  const mistakes = useLive(isNeeded ? JSON.stringify(draft) : '', { everyMs: Infinity, read }) ?? [];
  const isAbout = (field: Field, { Path }: Mistakes[number]) => fieldAt([field], Path) !== undefined;
  return new Map(
    hidden.flatMap((field) => {
      const found = mistakes.find((each) => isAbout(field, each));
      return found ? [[field.label, found.Message] as const] : [];
    }),
  );
}
