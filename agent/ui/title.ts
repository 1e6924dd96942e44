/** Shows the number of open problems in the browser tab's title and icon. */
import { effect, signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { problemCounts } from './data/lists.ts';
import { hasData, isStale } from './data/live.ts';
import { status } from './data/status.ts';
import { path } from './route.ts';

const colors = { bad: '#b3261e', warn: '#a86a00', good: '#2f7d4f' };

const nodeTitle = signal<string | undefined>(undefined);

/** Shows the title of a target or cron job in the tab, in place of the last part of the URL. */
export function useTabTitle(title: string | undefined): void {
  useEffect(() => {
    nodeTitle.value = title;
    return () => {
      nodeTitle.value = undefined;
    };
  }, [title]);
}

export function startTitle(): void {
  effect(() => {
    const counts = problemCounts.value;
    const count = isStale.value ? '!' : hasData.value && counts !== null ? `${counts.Open}` : '?';
    const subject =
      nodeTitle.value ?? path.value.findLast((part) => part !== 'checks') ?? status.value?.Datacenter ?? '';
    document.title = [count === '0' ? '' : `(${count})`, subject, 'rollcall'].filter(Boolean).join(' ');
    const isBad = isStale.value || counts?.Severity === 'critical';
    setIcon(
      count === '0' ? '✓' : count.length > 3 ? '1k+' : count,
      colors[isBad ? 'bad' : count === '0' ? 'good' : 'warn'],
    );
  });
}

function setIcon(text: string, color: string): void {
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><rect width="32" height="32" rx="8" fill="${color}"/><text x="16" y="23" font-family="sans-serif" font-size="${text.length > 2 ? 15 : 20}" font-weight="700" fill="#fff" text-anchor="middle">${text}</text></svg>`;
  const link = document.querySelector<HTMLLinkElement>('link[rel=icon]');
  if (link !== null) link.href = `data:image/svg+xml,${encodeURIComponent(svg)}`;
}
