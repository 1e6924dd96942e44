/** The requests that read and change the settings and the entries of the status page. */
import type { ApiStatusSettings } from '../../../proto/schema/api/status-settings.ts';
import type { PublicGroups } from '../../../proto/status-page/published-nodes.ts';
import { author, change, request, withParams } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';

const path = '/v1/status/settings';

export const useStatusSettings = () => usePolled<ApiStatusSettings>(path);
export const readSettings = () => request<ApiStatusSettings>(path);

/** Rejects with status 409 if a key no longer has its value in `Seen`. */
export async function saveSettings(Values: object, Seen: object): Promise<void> {
  await change(withParams(path, { by: author() }), { body: { Values, Seen } });
}

/** Changes the newest entries, so that what colleagues have published in the meantime stays. */
export async function changeGroups(edit: (groups: PublicGroups) => PublicGroups): Promise<void> {
  const { groups = null } = (await readSettings()).Values;
  const changed = edit(structuredClone(groups ?? []) as PublicGroups);
  await saveSettings({ groups: changed }, { groups });
}
