/** Silences (`/v1/silences`): matching problems send no notifications. */
import { signal } from '@preact/signals';
import type { ApiSilence } from '../../http/notify/silences-schemas.ts';
import { request } from './api.ts';
import { reload } from './live.ts';

const everyMs = 30_000;

export const silences = signal<readonly ApiSilence[]>([]);

/** Without the permission to read them, the list stays empty. */
async function loadSilences(): Promise<void> {
  silences.value = await request<ApiSilence[]>('/v1/silences').catch(() => silences.peek());
}

/** Call it after a change of the silences. */
export function reloadSilences(): Promise<void> {
  reload();
  return loadSilences();
}

export function startSilences(): void {
  void loadSilences();
  setInterval(() => document.hidden || void loadSilences(), everyMs);
}
