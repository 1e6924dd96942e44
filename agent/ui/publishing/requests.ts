/** The requests that read and change the settings and the entries of the status page. */
import { useRef } from 'preact/hooks';
import type { NotifyStatus } from '../../../proto/schema/api/notify.ts';
import type { ApiStatusSettings } from '../../../proto/schema/api/status-settings.ts';
import type { PublicGroups } from '../../../proto/status-page/published-nodes.ts';
import { request, userKey, withParams } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';

const path = '/v1/status/settings';
/** The answer contains the logo, so it is not read often. */
const everyMs = 600_000;

/** Returns the settings or an error message, and a function that reads them again. */
export function useStatusSettings() {
  const [found, readAgain] = usePolled<ApiStatusSettings>(path, everyMs);
  // A failed read must not close an open form.
  const last = useRef<ApiStatusSettings | null>(null);
  if (typeof found === 'object') last.current = found;
  return [last.current ?? found, readAgain] as const;
}

/** Rejects with status 409 if a key no longer has its value in `Seen`. */
export function saveSettings(Values: object, Seen: object): Promise<void> {
  const by = localStorage.getItem(userKey) ?? '';
  return request(withParams(path, { by }), { method: 'PUT', body: { Values, Seen } });
}

/** Changes the newest entries, so that what colleagues have published in the meantime stays. */
export async function changeGroups(change: (groups: PublicGroups) => PublicGroups): Promise<void> {
  const { groups = null, timezone } = (await request<ApiStatusSettings>(path)).Values;
  // The first entry publishes the page, perhaps before anybody has opened its settings.
  const zone = !groups && !timezone && (await request<NotifyStatus>('/v1/notify/status')).Settings?.Timezone;
  const changed = change(structuredClone(groups ?? []) as PublicGroups);
  await saveSettings({ groups: changed, ...(zone && { timezone: zone }) }, { groups });
}
