/**
 * What the token allows, so that the page offers only actions that can succeed. It offers none until it
 * knows.
 */

import { computed, signal } from '@preact/signals';
import type { Rights } from '../../api/http/ui/cluster-status-schemas.ts';
import { ApiError, isReadOnly, isTokenUnknown, request, userKey } from './api.ts';
import { follow } from './polled.ts';

/** Null before the first response. */
export const rights = signal<Rights | null>(null);
/** Whether the page offers to run checks and to send notifications again, and shows the URLs of cron jobs. */
export const mayOperate = computed(() => !isReadOnly.value && rights.value?.OperatorWrite === true);
const mayChangeNodes = computed(() => mayOperate.value && rights.value?.NodeWrite === true);
const isOnCall = computed(() => !isReadOnly.value && rights.value?.OnCallWrite === true);
/** Whether the page offers to acknowledge and to silence. */
export const maySilence = computed(() => isOnCall.value || mayOperate.value);
/** Whether the page offers to start and end maintenance. */
export const mayMaintain = computed(() => isOnCall.value || mayChangeNodes.value);
/** Whether the page offers to add, change, pause and remove websites, devices and cron jobs. */
export const mayEdit = computed(() => !isReadOnly.value && rights.value?.EditorWrite === true);
/** Whether the page offers to add and remove people. */
export const mayInvite = computed(() => !isReadOnly.value && rights.value?.ACLWrite === true);

/** The name of the person who is logged in, or '' if the token is not a personal one. */
export const userName = computed(() => rights.value?.Name ?? '');

/** Keeps `rights` and `isTokenUnknown` current. While no server responds, they keep their last values. */
export function startRights(): void {
  const path = '/v1/status/rights';
  const read = (stop: AbortSignal) =>
    request<Rights>(path, { signal: stop }).catch((error: unknown) => {
      if (error instanceof ApiError && error.code === 'TOKEN_UNKNOWN') isTokenUnknown.value = true;
      throw error;
    });
  void follow(path, { always: true, read }, new AbortController().signal, (answer, error) => {
    if (answer === undefined || error !== '') return;
    rights.value = answer;
    if (answer.Name !== '') localStorage.setItem(userKey, answer.Name);
    isTokenUnknown.value = false;
  });
}
