/** Client-side routing. Each view has a shareable URL that includes its search and filters. */

import { computed, signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { percentDecoded } from '../../proto/parse/percent-decoded.ts';
import type { NodeKind } from '../../proto/schema/node-kind.ts';
import { root } from './data/root.ts';

const base = `${root}/ui`;
const url = signal(new URL(location.href));

/** Decoded parts of the path after `/ui`. */
export const path = computed(() =>
  url.value.pathname
    .slice(base.length)
    .split('/')
    .filter((part) => part !== '')
    .map(percentDecoded),
);

/** What the URL of a node's page does not tell the tab and the navigation. */
export const shownNode = signal<{ Title?: string | undefined; Kind?: NodeKind | undefined } | null>(null);

export function useShownNode(Title: string | undefined, Kind?: NodeKind): void {
  useEffect(() => {
    shownNode.value = { Title, Kind };
    return () => {
      shownNode.value = null;
    };
  }, [Title, Kind]);
}

export function query(name: string): string {
  return url.value.searchParams.get(name) ?? '';
}

/**
 * Sets a parameter in the page's URL. It adds no entry to the browser's history, because it is called for
 * each key press.
 */
export function setQuery(name: string, value: string): void {
  const next = new URL(url.peek());
  if (value === '') next.searchParams.delete(name);
  else next.searchParams.set(name, value);
  history.replaceState(null, '', next);
  url.value = next;
}

export function href(...parts: readonly string[]): string {
  return [base, ...parts.map(encodeURIComponent)].join('/');
}

export const nodeHref = (node: string) => href('nodes', node);
export const checkHref = (node: string, check: string) => href('nodes', node, 'checks', check);
export const serviceHref = (service: string) => href('services', service);

export function navigate(to: string): void {
  history.pushState(null, '', to);
  url.value = new URL(location.href);
  scrollTo(0, 0);
  // Focus the heading, so that screen readers start reading the new page there.
  requestAnimationFrame(() => document.querySelector('h1')?.focus());
}

export function startRouting(): void {
  addEventListener('popstate', () => {
    url.value = new URL(location.href);
  });
  document.addEventListener('click', (event) => {
    const link = event.target instanceof Element ? event.target.closest('a') : null;
    const isPlain =
      event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
    if (link === null || !isPlain || link.target !== '' || link.origin !== location.origin) return;
    if (link.pathname !== base && !link.pathname.startsWith(`${base}/`)) return;
    event.preventDefault();
    navigate(link.href);
  });
}
