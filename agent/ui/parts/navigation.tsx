/** The links to all pages. On a phone, the pages that are needed less often are behind a button. */
import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import type { NodeKind } from '../../../proto/schema/node-kind.ts';
import { isReadOnly } from '../data/api.ts';
import { problemCounts } from '../data/lists.ts';
import { isStale } from '../data/live.ts';
import { mayEdit } from '../data/rights.ts';
import { href, path } from '../route.ts';
import { kindLists } from '../text/names.ts';
import { toneOf } from './status.tsx';

const mainPages = [
  { page: '', title: 'Overview' },
  kindLists.host,
  kindLists.target,
  kindLists.job,
  { page: 'services', title: 'Services' },
];
const named = (title: string) => ({ page: title.toLowerCase(), title });
const otherPages = [
  ...['Checks', 'Events', 'Report'].map(named),
  // "Notices" would be mistaken for "Notifications".
  { page: 'notices', title: 'Status page' },
  ...['Notifications', 'Locks', 'Cluster'].map(named),
];

function isOffered({ page }: { page: string }): boolean {
  return page === 'notices' ? mayEdit.value : page !== 'locks' || !isReadOnly.value;
}

const shownKind = signal<NodeKind | undefined>(undefined);

/** Marks the list of this kind in the navigation. The URL of a node does not tell its kind. */
export function useKindInNavigation(kind: NodeKind | undefined): void {
  useEffect(() => {
    shownKind.value = kind;
    return () => {
      shownKind.value = undefined;
    };
  }, [kind]);
}

export function Navigation() {
  const [isOpen, setOpen] = useState(false);
  const current = shownKind.value ? kindLists[shownKind.value].page : (path.value[0] ?? '');
  const link = ({ page, title }: { page: string; title: string }) => (
    <a
      key={page}
      href={page === '' ? href() : href(page)}
      aria-current={page === current ? 'page' : undefined}
    >
      {title}
      {page === '' && <ProblemBadge />}
    </a>
  );
  return (
    <nav aria-label="Pages">
      {mainPages.map(link)}
      <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        More
      </button>
      <div>{otherPages.filter(isOffered).map(link)}</div>
    </nav>
  );
}

/** Shows the number of open problems in the navigation, so that it is visible on every page. */
function ProblemBadge() {
  const counts = problemCounts.value;
  if (!counts?.Open || isStale.value) return null;
  return (
    <span class={`badge ${toneOf(counts.Severity)}`}>
      {counts.Open.toLocaleString('en')}
      <span class="hidden-text"> open</span>
    </span>
  );
}
