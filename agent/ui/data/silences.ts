/** Silences (`/v1/silences`): matching problems send no notifications. */
import { signal } from '@preact/signals';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { request } from './api.ts';
import { reload } from './live.ts';

const everyMs = 30_000;

export const silences = signal<readonly ApiSilence[]>([]);

/**
 * Loads the silences. If the request fails, for example without permission, the list keeps its previous
 * value.
 */
export async function loadSilences(): Promise<void> {
  silences.value = await request<ApiSilence[]>('/v1/silences').catch(() => silences.peek());
}

/** Reloads the silences and all parts of the page. Call it after adding or removing a silence. */
export function reloadSilences(): Promise<void> {
  reload();
  return loadSilences();
}

export function startSilences(): void {
  void loadSilences();
  setInterval(() => document.hidden || void loadSilences(), everyMs);
}
