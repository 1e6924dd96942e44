/** Plans a change of the status page on the web page, and says what editors may do with published nodes. */
import { isDeepStrictEqual } from 'node:util';
import { ExpectedError } from '../../../proto/errors.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { statusSettingsInput } from '../../../proto/schema/api/status-settings.ts';
import { parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';
import { appliedPageSchema } from '../../../proto/schema/status-page-settings.ts';
import { entriesOfNode } from '../../../proto/status-page/published-nodes.ts';
import { abbreviationError } from '../../../proto/time/zone-names.ts';
import type { Path } from '../../../proto/wording/key-path.ts';
import { storedPage } from '../../state/fsm/applied/state.ts';
import type { State } from '../../state/fsm/state.ts';
import { invalidFields } from './edit-plan.ts';
import { entryOf } from './editor-keys.ts';
import type { Plan } from './plan.ts';
import { pageChanges, sourceOfPage } from './status-page-plan.ts';

/** `json` is a `statusSettingsInput`. Throws as the RPC method `statusPage.edit` says. */
export function planPageEdit(state: Readonly<State>, json: string) {
  const { Values, Seen } = parsed(parseUntrusted(statusSettingsInput, tryParseJson(json)));
  const stored = storedPage(state);
  const before: Record<string, unknown> = stored;
  const conflict = (text: string) => new ExpectedError('INDEX_CHANGED', text);
  for (const key of Object.keys(Values))
    if (key in stored && !state.statusKeysOfPage.includes(key))
      throw conflict(`status_page.${key} belongs to a file: change that file, and run \`rollcall apply\``);
  for (const [key, value] of Object.entries(Seen))
    if (!isDeepStrictEqual(before[key] ?? null, value))
      throw conflict(`somebody else has changed the ${key} of the status page in the meantime`);
  const message = abbreviationError(Values.timezone);
  if (message !== null) throw invalidFields([{ path: ['timezone'], message }]);
  const kept = Object.entries({ ...stored, ...Values }).filter(([, value]) => value !== null);
  const page = parsed(parseUntrusted(appliedPageSchema, Object.fromEntries(kept)));
  for (const { node } of page.groups?.flatMap(({ services }) => services) ?? [])
    if (node !== undefined && entriesOfNode(stored, node).length === 0 && !state.catalog.node(node))
      throw invalidFields([{ path: ['groups'], message: `there is nothing with the name "${node}"` }]);
  const statusKeys = Object.keys(page).filter((key) => key in Values || state.statusKeysOfPage.includes(key));
  const changes = pageChanges(state, page, statusKeys);
  return { statusPage: sourceOfPage(page), statusKeys, changes };
}

type Issues = { readonly issues: ReadonlyArray<{ path: readonly PropertyKey[]; message: string }> };

function parsed<Value>({ data, error }: { data?: Value | undefined; error?: Issues | undefined }): Value {
  if (data !== undefined) return data;
  throw invalidFields(error!.issues.map(({ path, message }) => ({ path: path as Path, message })));
}

/**
 * Returns the first change of an editor that would add an entry to the status page, or make it show an internal
 * name. `key` is the key of the definition that causes that.
 */
export function findExposure(
  state: Readonly<State>,
  { changed, removed }: Pick<Plan, 'changed' | 'removed'>,
) {
  const page = storedPage(state);
  const showsTitle = (name: string) =>
    state.catalog.node(name)?.title !== undefined && entriesOfNode(page, name).some((entry) => !entry.name);
  for (const { kind, definition, before, returned } of changed) {
    if (kind === 'fleet_checks') continue;
    const { name, title } = definition;
    if (before === undefined && !returned && entriesOfNode(page, name).length > 0)
      return { name, key: 'name', message: 'is listed on the status page, so only an operator can use it' };
    const hadTitle = returned && entryOf(JSON.parse(returned.row.source), 'title')[1] !== undefined;
    if (!title && (showsTitle(name) || (hadTitle && entriesOfNode(page, name).length > 0)))
      return { name, key: 'title', message: 'must not be empty, because the status page shows it' };
  }
  // The entries of the web page are removed together with their nodes.
  const name = removed.find(
    (row) => !state.statusKeysOfPage.includes('groups') && showsTitle(row.name),
  )?.name;
  const message =
    'would appear on the status page in place of the title, so only an operator can remove this';
  return name === undefined ? null : { name, key: 'name', message };
}
