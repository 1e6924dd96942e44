/** The silences: matching problems send no notifications. */

import { signal } from '@preact/signals';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { ApiError, requestInTurn } from './api.ts';
import { followLive } from './live.ts';
import { covers, type Silenceable } from './silence-match.ts';
import { status } from './status.ts';

export const silencesPath = '/v1/silences';
/** Undefined before the first response. */
export const silences = signal<readonly ApiSilence[] | undefined>(undefined);

export function startSilences(): void {
  const read = (stop: AbortSignal) =>
    requestInTurn<ApiSilence[]>(silencesPath, stop).catch((error: unknown) => {
      if (error instanceof ApiError && error.status === 403) return [];
      throw error;
    });
  followLive(silencesPath, { read }, new AbortController().signal, (all) => (silences.value = all));
}

/** Returns the active silences of something, without planned maintenance. The one that ends last is first. */
export function silencesOf(subject: Silenceable): ApiSilence[] {
  const Labels = { datacenter: status.peek()?.Datacenter ?? '', ...subject.Labels };
  return (silences.value ?? [])
    .filter((each) => each.ActiveUntil !== '' && !each.Maintenance && covers(each, { ...subject, Labels }))
    .sort((a, b) => b.ActiveUntil.localeCompare(a.ActiveUntil));
}
