/** The map of the fleet on the overview: one tile for each host, grouped by a key of `node_meta`. */
import { useMemo } from 'preact/hooks';
import type { FleetMap, FleetMapGroup } from '../../../proto/schema/lists.ts';
import { withParams } from '../data/api.ts';
import { useLive } from '../data/live.ts';
import { root } from '../data/root.ts';
import { href, nodeHref, query, setQuery } from '../route.ts';
import { listText } from '../text/names.ts';
import { Legend, labelOf, symbolOf, toneOf } from './status.tsx';

const storageKey = `rollcall-map-group${root}`;
/** Up to this size, the list of the hosts is enough. */
export const hostsWithoutMapMax = 24;
/** Larger fleets get the smallest tiles. */
const mediumHostsMax = 500;
const namedGroupsMax = 3;

const isProblem = (status: string) => ['bad', 'warn'].includes(toneOf(status));

/** Loads the map, grouped by the key in the page's address, or else by the key that the user chose last. */
export function useFleetMap(): FleetMap | undefined {
  const group = query('group') || (localStorage.getItem(storageKey) ?? '');
  return useLive(withParams('/v1/lists/map', { group }));
}

function chooseKey(key: string): void {
  localStorage.setItem(storageKey, key);
  setQuery('group', key);
}

function nameOf(key: string, { Value }: FleetMapGroup): string {
  return Value === '' ? `No ${key}` : `${key} ${Value}`;
}

function countHosts({ Statuses }: FleetMapGroup, isCounted: (status: string) => boolean): number {
  return Statuses.reduce((sum, { Status, Hosts }) => sum + (isCounted(Status) ? Hosts.length : 0), 0);
}

/**
 * Returns a text such as `3 of 12`, for the hosts of the group that have a problem, or '' if none has one.
 */
function shareOf(group: FleetMapGroup): string {
  const [failing, all] = [countHosts(group, isProblem), countHosts(group, () => true)];
  return failing === 0 ? '' : `${failing.toLocaleString()} of ${all.toLocaleString()}`;
}

/**
 * Says in one line which groups of a larger fleet have problems. On a phone the map itself is below the first
 * screen.
 */
export function MapSummary({ map }: { map: FleetMap }) {
  const failing = map.Groups.filter((group) => shareOf(group) !== '');
  if (failing.length === 0 || map.Groups.length < 2 || map.Total <= hostsWithoutMapMax) return null;
  const first = failing
    .slice(0, namedGroupsMax)
    .map((group) => `${nameOf(map.Key, group)} (${shareOf(group)})`);
  return <p class="summary">Hosts with problems: {listText(first, failing.length)}</p>;
}

export function FleetMapSection({ map }: { map: FleetMap }) {
  const { Key, Keys, Groups, Statuses, Total, Omitted } = map;
  const size = Total <= mediumHostsMax ? 'medium' : 'small';
  // The map is fetched again after every event. Thousands of tiles are rendered again only if one of them has
  // changed.
  const groups = useMemo(
    () =>
      Groups.map((group, at) => <Group key={group.Value} metaKey={Key} group={group} isFirst={at === 0} />),
    [JSON.stringify([Key, Groups])],
  );
  return (
    <section class={`panel map ${size}`} aria-labelledby="map-title">
      <div class="title">
        <h2 id="map-title">Map of all hosts</h2>
        {Keys.length > 0 && (
          <label class="quiet">
            Group by{' '}
            <select value={Key} onChange={(event) => chooseKey(event.currentTarget.value)}>
              {Keys.map((key) => (
                <option key={key}>{key}</option>
              ))}
            </select>
          </label>
        )}
      </div>
      <Legend statuses={Statuses} />
      {/* biome-ignore lint/a11y/noStaticElementInteractions: It handles the keys of the links inside it. */}
      <div class="groups" onKeyDown={moveFocus}>
        {groups}
      </div>
      <p class="keys quiet">
        Left and right arrow: previous and next host. Up and down: previous and next group.
      </p>
      {Omitted > 0 && <p class="quiet">The {Omitted.toLocaleString()} healthiest hosts have no tile.</p>}
      {Keys.length === 0 && (
        <p class="quiet">
          To see the hosts by rack or role, set <code>node_meta</code> in their configuration.
        </p>
      )}
    </section>
  );
}

interface GroupProps {
  /** The key of `node_meta` by which the hosts are grouped, or '' if they are not grouped. */
  readonly metaKey: string;
  readonly group: FleetMapGroup;
  readonly isFirst: boolean;
}

function Group({ metaKey, group, isFirst }: GroupProps) {
  const name = nameOf(metaKey, group);
  const share = shareOf(group);
  const hosts = group.Statuses.flatMap(({ Status, Hosts }) => Hosts.map((host) => [host, Status] as const));
  const listHref = withParams(href('hosts'), { label: `${metaKey}=${group.Value}` });
  return (
    <div style={{ '--hosts': hosts.length }}>
      {metaKey !== '' && (
        <h3>
          {group.Value === '' ? (
            name
          ) : (
            <a class="group-link" href={listHref} tabIndex={-1}>
              {name}
            </a>
          )}{' '}
          {share !== '' && (
            <strong class={toneOf(group.Statuses[0]!.Status)}>
              {/* Without the symbol, "3 of 12" could be read as the number of healthy hosts. */}
              <span aria-hidden="true">{symbolOf(group.Statuses[0]!.Status)} </span>
              {share}
              <span class="hidden-text"> hosts have problems</span>
            </strong>
          )}
        </h3>
      )}
      <div class="tiles">
        {hosts.map(([host, status], at) => (
          // biome-ignore lint/a11y/useAnchorContent: The label names the tile.
          <a
            key={host}
            class={toneOf(status)}
            href={nodeHref(host)}
            title={`${host}: ${labelOf(status)}`}
            aria-label={`${host}: ${labelOf(status)}`}
            data-symbol={symbolOf(status)}
            // The whole map is one stop of the Tab key, so that nobody has to pass thousands of links.
            tabIndex={isFirst && at === 0 ? 0 : -1}
          />
        ))}
      </div>
    </div>
  );
}

/**
 * Moves the focus to the neighboring link with the left and right arrow, and to the neighboring group with up
 * and down.
 */
function moveFocus(event: KeyboardEvent): void {
  if (event.altKey || event.ctrlKey || event.metaKey) return;
  const focused = event.target as HTMLAnchorElement;
  const links = [...(event.currentTarget as Element).querySelectorAll('a')];
  const group = focused.closest('.groups > div');
  const targets: Record<string, HTMLElement | null | undefined> = {
    ArrowLeft: links[links.indexOf(focused) - 1],
    ArrowRight: links[links.indexOf(focused) + 1],
    ArrowUp: group?.previousElementSibling?.querySelector<HTMLElement>('.tiles a'),
    ArrowDown: group?.nextElementSibling?.querySelector<HTMLElement>('.tiles a'),
    Home: links[0],
    End: links.at(-1),
  };
  const target = targets[event.key];
  if (!target) return;
  event.preventDefault();
  target.focus();
}
