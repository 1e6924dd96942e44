/**
 * Builds the map of the fleet for the web page: the name and status of every host, grouped by a key of
 * `node_meta`.
 */

import { forEachSliced, mapSliced, sortSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { FleetMap, FleetMapGroup } from '../../../proto/schema/lists.ts';
import { nodeKindOf } from '../../../proto/schema/node-kind.ts';
import type { ListedProblem } from '../../../proto/schema/rpc/problems.ts';
import { type Host, nodeStatus } from './hosts.ts';
import { byName, byWorst, worstStatus } from './page.ts';

const tilesMax = 20_000;
const keysMax = 100;
const failingStatuses = ['failed', 'missing', 'critical', 'stale', 'warning'];

interface Tile {
  readonly name: string;
  readonly status: string;
  readonly meta: Readonly<Record<string, string>>;
}

interface Group {
  readonly value: string;
  /** Number of hosts with a problem. */
  problems: number;
  /** The names of the hosts by status, the worst status first. */
  readonly hosts: Map<string, string[]>;
}

/**
 * Returns the map of the hosts among `nodes`, and counts the sites, targets and cron jobs. `problems` are the
 * open problems. The hosts are grouped by `wantedKey`, or by the most useful key if no host has that one.
 */
export function* fleetMap(
  nodes: Iterable<Host>,
  problems: readonly ListedProblem[],
  wantedKey: string,
): Work<FleetMap> {
  const problemsByNode = new Map<string, ListedProblem[]>();
  yield* forEachSliced(problems, (problem) => problemsByNode.getOrInsert(problem.node, []).push(problem));
  const kinds = { host: 0, target: 0, job: 0, site: 0 };
  const all: Tile[] = [];
  yield* forEachSliced(nodes, (host) => {
    const { name, meta } = host.node;
    const kind = nodeKindOf(host.node);
    const status = tileStatus(host, problemsByNode.get(name) ?? []);
    // A host that has left for good is not counted as a host anywhere, even if the catalog still has checks
    // for it.
    if (status === 'left') return;
    kinds[kind] += 1;
    if (kind === 'host') all.push({ name, status, meta: meta ?? {} });
  });
  const tiles = yield* sortSliced(all, (a, b) => byWorst(a.status, b.status) || byName(a.name, b.name));
  const keys = yield* keysOf(tiles, wantedKey);
  const counts = new Map<string, number>();
  for (const { status } of tiles) counts.set(status, (counts.get(status) ?? 0) + 1);
  return {
    Total: kinds.host,
    Targets: kinds.target,
    Jobs: kinds.job,
    Sites: kinds.site,
    Statuses: [...counts].map(([Status, Count]) => ({ Status, Count })),
    Key: keys[0] ?? '',
    Keys: keys.toSorted(byName),
    Groups: yield* groupsOf(tiles.slice(0, tilesMax), keys[0] ?? ''),
    Omitted: Math.max(0, tiles.length - tilesMax),
  };
}

/**
 * Returns the status of a host's tile. It follows the host's problems, so that the map agrees with the list
 * beside it. For example, a host whose only critical check is silenced is `expected` and not `critical`.
 */
function tileStatus(host: Host, problems: readonly ListedProblem[]): string {
  const status = nodeStatus(host);
  const open = problems.filter((problem) => !problem.isExpected);
  if (open.length === 0) return problems.length > 0 && failingStatuses.includes(status) ? 'expected' : status;
  return host.node.state === 'alive' ? worstStatus(open.map((problem) => problem.status)) : status;
}

/**
 * Returns the keys of the hosts' metadata, starting with the one to group by. That is `wantedKey` if a host
 * has it. Otherwise it is the key that splits the fleet most evenly: for 100 hosts, a key with 10 values is
 * better than one with 2 or 100 values, and a key that few hosts have is worse.
 */
function* keysOf(tiles: readonly Tile[], wantedKey: string): Work<string[]> {
  const valuesByKey = new Map<string, string[]>();
  yield* forEachSliced(tiles, ({ meta }) => {
    // Consul reserves the prefix `consul-` for metadata that the agent adds itself.
    for (const [key, value] of Object.entries(meta))
      if (value !== '' && !key.startsWith('consul-')) valuesByKey.getOrInsert(key, []).push(value);
  });
  const rated = yield* mapSliced(valuesByKey, ([key, values]) => {
    const groups = new Set(values).size;
    const rating = Math.min(groups, values.length / groups) * (values.length / tiles.length);
    return { key, rating: key === wantedKey ? Number.POSITIVE_INFINITY : rating };
  });
  const sorted = yield* sortSliced(rated, (a, b) => b.rating - a.rating || byName(a.key, b.key));
  return sorted.slice(0, keysMax).map(({ key }) => key);
}

/**
 * Groups tiles that are sorted by status. Groups with critical problems are first and groups in which every
 * host is passing are last, so that the first screen shows what is wrong even in a large fleet.
 */
function* groupsOf(tiles: readonly Tile[], key: string): Work<FleetMapGroup[]> {
  const groups = new Map<string, Group>();
  yield* forEachSliced(tiles, ({ name, status, meta }) => {
    const value = Object.hasOwn(meta, key) ? meta[key]! : '';
    const group = groups.getOrInsertComputed(value, () => ({ value, problems: 0, hosts: new Map() }));
    group.hosts.getOrInsert(status, []).push(name);
    if (failingStatuses.includes(status)) group.problems += 1;
  });
  const notPassing = ({ hosts }: Group) => Number(!hosts.has('passing') || hosts.size > 1);
  const hasCritical = ({ hosts }: Group) => Number(byWorst([...hosts.keys()][0]!, 'warning') < 0);
  const sorted = yield* sortSliced(
    [...groups.values()],
    (a, b) =>
      hasCritical(b) - hasCritical(a) ||
      b.problems - a.problems ||
      notPassing(b) - notPassing(a) ||
      Number(a.value === '') - Number(b.value === '') ||
      byName(a.value, b.value),
  );
  return yield* mapSliced(sorted, ({ value, hosts }) => ({
    Value: value,
    Statuses: [...hosts].map(([Status, Hosts]) => ({ Status, Hosts })),
  }));
}
