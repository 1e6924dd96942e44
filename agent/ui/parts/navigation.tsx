/** The header: the mark, and one row of links. The pages that do not fit, or are seldom needed, are under "More". */
import { signal } from '@preact/signals';
import { isReadOnly } from '../data/api.ts';
import { problemCounts } from '../data/lists.ts';
import { isStale } from '../data/live.ts';
import { mayEdit, mayInvite } from '../data/rights.ts';
import { status } from '../data/status.ts';
import { markUrl } from '../mark.ts';
import { href, path, shownNode } from '../route.ts';
import { kindLists } from '../text/names.ts';
import { Menu } from './menu.tsx';
import { toneOf } from './status.tsx';

interface Entry {
  readonly page: string;
  readonly title: string;
  /** The width of the window from which the entry is in the row. Default: it is always under "More". */
  readonly fromRem?: number;
}

const named = (title: string) => ({ page: title.toLowerCase(), title });
const entries: readonly Entry[] = [
  { page: '', title: 'Overview', fromRem: 0 },
  { ...kindLists.target, title: 'Websites', fromRem: 23 },
  { ...kindLists.host, fromRem: 29 },
  { ...kindLists.job, fromRem: 35 },
  { ...named('Services'), fromRem: 48 },
  // "Notices" would be mistaken for "Notifications".
  { page: 'notices', title: 'Status page', fromRem: 56 },
  ...['Maintenance', 'Notifications', 'People', 'Events', 'Report', 'Checks', 'Locks', 'Cluster'].map(named),
];

const measureRem = () => innerWidth / Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
const widthRem = signal(measureRem());
addEventListener('resize', () => {
  widthRem.value = measureRem();
});

function isOffered({ page }: Entry): boolean {
  if (page === 'people') return mayInvite.value;
  return page === 'notices' ? mayEdit.value : page !== 'locks' || !isReadOnly.value;
}

export function Header() {
  const kind = shownNode.value?.Kind;
  const current = kind ? kindLists[kind].page : (path.value[0] ?? '');
  const link = ({ page, title }: Entry) => (
    <a
      key={page}
      href={page === '' ? href() : href(page)}
      aria-current={page === current ? 'page' : undefined}
    >
      {title}
      {page === '' && <ProblemBadge />}
    </a>
  );
  const offered = entries.filter(isOffered);
  const inRow = offered.filter(({ fromRem = Infinity }) => fromRem <= widthRem.value);
  const others = offered.filter((entry) => !inRow.includes(entry));
  const datacenter = status.value?.Datacenter;
  return (
    <header>
      <a class="brand" href={href()} aria-label="rollcall">
        <img src={markUrl()} alt="" /> <span>rollcall</span>
      </a>
      <nav aria-label="Pages">
        {inRow.map(link)}
        <Menu label="More" isCurrent={others.some(({ page }) => page === current)}>
          {others.map(link)}
        </Menu>
      </nav>
      {/* The default name tells nothing. */}
      {datacenter !== 'dc1' && <span class="datacenter quiet">{datacenter}</span>}
    </header>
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
