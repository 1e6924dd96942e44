/**
 * Converts between a definition and the texts of its form. Only the fields in which the user has typed are
 * written. So hidden secrets, keys without a field, and a colleague's changes to other fields all stay.
 */

import { isRecord } from '../../../proto/encoding/type-guards.ts';
import type { EditableKind } from '../../../proto/schema/api/definitions.ts';
import { hideInUrl } from '../../../proto/secrets/shown.ts';
import { foldedText } from '../../../proto/wording/node-title.ts';
import { otherParents } from './compounds.ts';
import {
  addressForms,
  type Definition,
  type Field,
  type Form,
  forms,
  groupField,
  itemsOf,
  otherTarget,
} from './forms.ts';

/** What the user has typed, by the label of the field. */
export type Edits = Readonly<Record<string, string>>;

export function formOf(kind: EditableKind, definition: Definition): Form {
  const fits = (form: Form) =>
    form.kind === kind && (kind === 'cron_jobs' || textOf(form.fields[0]!, definition) !== '');
  return [...forms.values(), ...addressForms].find(fits) ?? otherTarget;
}

function valueIn({ keys = [] }: Pick<Field, 'keys'>, definition: Definition): unknown {
  return keys
    .map((key) => key.split('.').reduce<unknown>((inner, part) => Object(inner)[part], definition))
    .find((found) => found !== undefined);
}

/** Whether the definition has the key that the field needs, if it needs one. */
export function isInUse({ needs }: Field, definition: Definition): boolean {
  return needs === undefined || valueIn({ keys: [needs] }, definition) !== undefined;
}

export function textOf(field: Field, definition: Definition): string {
  const value = valueIn(field, definition);
  if (field.compound) return field.compound.split(value)[field.label] ?? '';
  return itemsOf(value).join(', ');
}

/** Returns the keys of a definition for which the form has no field, such as `method` and `header.X-Api-Key`. */
export function keysWithoutField({ fields }: Form, definition: Definition): string[] {
  const shown = ['name', 'type', 'checks.0.id', ...fields.flatMap(({ keys = [] }) => keys)];
  const keysIn = (value: unknown, prefix: string): string[] =>
    Object.entries(Object(value)).flatMap(([key, inner]) => {
      const path = prefix + key;
      // “Depends on” shows only the entries that name nothing but a node.
      if (path === 'depends_on')
        return otherParents(inner).map((each) => `${path} {${itemsOf(each).join(', ')}}`);
      if (shown.includes(path)) return [];
      return shown.some((each) => each.startsWith(`${path}.`)) ? keysIn(inner, `${path}.`) : path;
    });
  return keysIn(definition, '').map((path) => path.replace('checks.0.', ''));
}

/** The name of each cron job whose title gives none. */
export const unspecificName = 'cron-job';

/** Applies the edits to a copy of `base`. Without a name, the title gives one, or else the address. */
export function withEdits({ fields, kind }: Form, base: Definition, edits: Edits): Definition {
  const definition = structuredClone(base);
  for (const field of fields) {
    const { label, keys = [], keyFor, parse = String, compound } = field;
    const isUnused = !isInUse(field, definition);
    const text = isUnused ? '' : edits[label]?.trim();
    // The text of a field may say less than the stored value, so an edit that was undone writes nothing.
    if (text === undefined || (isUnused ? !isInUse(field, base) : edits[label] === textOf(field, base)))
      continue;
    const stored = valueIn(field, base);
    if (compound && !isUnused) {
      setAt(definition, keys[0]!.split('.'), compound.join({ ...compound.split(stored), ...edits }, stored));
      continue;
    }
    for (const key of keys) {
      const isSet = text !== '' && key === (keyFor?.(text) ?? key);
      setAt(definition, key.split('.'), isSet ? parse(text, stored) : undefined);
    }
  }
  const fallback =
    kind === 'targets' ? nameFor(textOf(fields[0]!, definition)) : definition.title ? unspecificName : '';
  const name = nameForTitle(String(definition.title ?? '')) || fallback;
  return { name, ...definition };
}

/** Spells a typed group like one that is in use. The spelling of the group of `base` can still be corrected. */
export function withKnownGroup(edits: Edits, base: Definition, groups: readonly string[]): Edits {
  const typed = edits[groupField.label]?.trim() ?? '';
  const known = groups.find((name) => name.toLowerCase() === typed.toLowerCase());
  const isKept = !known || groups.includes(typed) || known === textOf(groupField, base);
  return isKept ? edits : { ...edits, [groupField.label]: known };
}

/** Returns `api-prod` for `API (prod)`, and '' for a title that is mostly in another script. */
function nameForTitle(title: string): string {
  const folded = foldedText(title);
  const name = (folded.match(/[a-z\d]+(?:[._][a-z\d]+)*/g) ?? []).join('-').slice(0, 100);
  return 2 * name.length < folded.replace(/\P{L}/gu, '').length ? '' : name;
}

/** The value `undefined` removes the key, and the maps that become empty. */
function setAt(parent: Definition, [key = '', ...rest]: readonly string[], value: unknown): void {
  const child = rest.length === 0 ? value : (parent[key] ?? {});
  if (rest.length > 0) setAt(child as Definition, rest, value);
  if (child === undefined || (isRecord(child) && Object.keys(child).length === 0)) delete parent[key];
  else parent[key] = child;
}

/** Everybody sees the name, so it has the start of the path only if that cannot be a secret. */
function nameFor(address: string): string {
  const url = address.includes('://') ? URL.parse(hideInUrl(address)) : null;
  const path = url && (/^\/[a-z]+(?=\/|$)/.exec(url.pathname)?.[0] ?? '');
  const text = url ? url.host + path : address.replace(/^.*@|[/?#](?!\/).*/g, '');
  return (text.match(/[\w.-]+/g) ?? []).join('-').slice(0, 120);
}

/** Returns the mistakes that the servers cannot see in a joined value. The path of each is a label. */
export function compoundMistakes(fields: readonly Field[], base: Definition, edits: Edits) {
  return fields.flatMap((field) => {
    const { compound, label } = field;
    const Message = compound?.mistakes({ ...compound.split(valueIn(field, base)), ...edits })[label];
    return Message === undefined ? [] : [{ Path: [label], Message }];
  });
}

/**
 * Returns the field that a mistake at this path is about, unless that could be several fields or none. Among
 * the fields of one key, it is the first that has a text in `draft`.
 */
export function fieldAt(
  fields: readonly Field[],
  path: ReadonlyArray<string | number>,
  draft: Definition = {},
): Field | undefined {
  const at = `${path.join('.')}.`;
  const exact = fields.filter(({ keys }) => keys?.includes(path.join('.')));
  const found = (exact.length > 0 ? exact : fields).filter(
    ({ keys, label }) =>
      label === path[0] || keys?.some((key) => at.startsWith(`${key}.`) || key.startsWith(at)),
  );
  if (new Set(found.map(({ keys }) => keys?.[0])).size !== 1) return undefined;
  return found.find((field) => textOf(field, draft) !== '') ?? found[0];
}
