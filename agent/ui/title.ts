/** Shows the number of open problems in the browser tab's title, and their severity in its icon. */
import { effect } from '@preact/signals';
import { problemCounts } from './data/lists.ts';
import { hasData, isStale } from './data/live.ts';
import { status } from './data/status.ts';
import { markUrl } from './mark.ts';
import { path, shownNode } from './route.ts';

const colors = { bad: '#e03c35', warn: '#e0a020' };

export function startTitle(): void {
  effect(() => {
    const counts = problemCounts.value;
    const count = isStale.value
      ? '!'
      : hasData.value && counts !== null && (counts.Open || !counts.Unreported)
        ? `${counts.Open}`
        : '?';
    const subject =
      shownNode.value?.Title ??
      path.value.findLast((part) => part !== 'checks') ??
      status.value?.Datacenter ??
      '';
    document.title = [count === '0' ? '' : `(${count})`, subject, 'rollcall'].filter(Boolean).join(' ');
    const isBad = isStale.value || counts?.Severity === 'critical';
    const icon = markUrl(count === '0' || count === '?' ? undefined : colors[isBad ? 'bad' : 'warn']);
    document.querySelector('link[rel=icon]')?.setAttribute('href', icon);
  });
}
