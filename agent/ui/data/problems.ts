/** The servers' list of problems. It is read after events, and regularly, because it also changes with time. */
import { computed, signal } from '@preact/signals';
import type { ApiProblemList } from '../../http/notify/problems-schemas.ts';
import { request } from './api.ts';

const everyMs = 4_000;
const everyMsHidden = 15_000;
const tickMs = 250;
/** A long list is read again only after this multiple of the time that it takes. */
const restFactor = 10;

/** The last response; null before the first one. */
export const problemList = signal<ApiProblemList | null>(null);
/** Why the last request failed; '' if it did not. */
export const problemsError = signal('');
export const problems = computed(() => problemList.value?.Problems ?? []);
export const openProblems = computed(() => problems.value.filter(({ Expected }) => !Expected));
export const missingNodes = computed(
  () => new Set(problems.value.filter(({ Status }) => Status === 'missing').map(({ Node }) => Node)),
);

let isOutdated = false;

export function reloadProblems(): void {
  isOutdated = true;
}

export async function startProblems(): Promise<void> {
  for (;;) {
    const startMs = performance.now();
    isOutdated = false;
    try {
      problemList.value = await request<ApiProblemList>('/v1/problems', { timeoutMs: 10_000 });
      problemsError.value = '';
    } catch (error) {
      problemsError.value = error instanceof Error ? error.message : String(error);
    }
    const endMs = performance.now();
    const restMs = Math.min(everyMs, restFactor * (endMs - startMs));
    const pauseMs = () => (isOutdated ? restMs : document.hidden ? everyMsHidden : everyMs);
    do await new Promise((resolve) => setTimeout(resolve, tickMs));
    while (performance.now() - endMs < pauseMs());
  }
}
