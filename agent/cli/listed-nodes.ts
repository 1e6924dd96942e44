/**
 * Reads what Consul's endpoints do not say about nodes: which of them are targets, cron jobs or sites, and
 * which hosts are expected back. This only adds to the output of a command, so a failed request gives an
 * empty result.
 */

import { isMaintenanceId } from '../../proto/schema/built-in-checks.ts';
import { serfHealth } from '../../proto/schema/constants.ts';
import type { ListedNode } from '../../proto/schema/lists.ts';
import type { NodeKind } from '../../proto/schema/node-kind.ts';
import { nameByTitle } from '../../proto/wording/node-title.ts';
import { shutdownText } from '../../proto/wording/shutdown-text.ts';
import { kindTitles } from '../api/text/report.ts';
import type { Api, Query } from './http-api.ts';
import { unknownName, unlessFailed } from './names.ts';
import { ago, clockTime, relativeTime } from './output/age.ts';
import { Exit, exitFailed, stripControlChars } from './terminal.ts';

async function readNodes(api: Api, query: Query): Promise<ListedNode[]> {
  const nodes: ListedNode[] = [];
  for (;;) {
    const paging = { offset: `${nodes.length}`, limit: '1000' };
    const page = await unlessFailed(api.json('/v1/lists/nodes', { ...query, ...paging }));
    if (!page?.Rows?.length) return nodes;
    nodes.push(...page.Rows);
    if (nodes.length >= page.Matching) return nodes;
  }
}

const kindName = (kind: NodeKind) => kindTitles[kind].toLowerCase();

/** More names might not fit into a URL. */
const askedNamesMax = 30;

/** Returns the kind of each target, cron job and site among these nodes. All other nodes are hosts. */
export async function readKinds(api: Api, nodes: readonly string[]): Promise<Map<string, NodeKind>> {
  const names = [...new Set(nodes)].filter(Boolean);
  if (names.length === 0) return new Map();
  const queries: Query[] =
    names.length <= askedNamesMax ? [{ name: names }] : ['target', 'job', 'site'].map((kind) => ({ kind }));
  const found = await Promise.all(queries.map((query) => readNodes(api, query)));
  return new Map(found.flat().flatMap(({ Name, Kind }) => (Kind === 'host' ? [] : [[Name, Kind]])));
}

/**
 * Returns the column `Kind` for a table about these nodes, as arrays to spread into the header and into each
 * row. The arrays are empty if all of the nodes are hosts.
 */
export async function kindColumn(api: Api, names: readonly string[]) {
  const kinds = await readKinds(api, names);
  const isShown = names.some((name) => kinds.has(name));
  return {
    header: isShown ? ['Kind'] : [],
    cells: (name: string) => (isShown ? [name && kindName(kinds.get(name) ?? 'host')] : []),
  };
}

const commandOfKind: Readonly<Record<NodeKind, string>> = {
  host: 'checks',
  target: 'targets',
  job: 'cron-jobs',
  site: 'members',
};

/**
 * Returns the error for a name that is not a node of the kind `wanted`. If a node of another kind has the
 * name, the error names the command for that kind. Otherwise it suggests a similar name.
 */
export async function notOfKind(api: Api, wanted: NodeKind, name: string): Promise<Exit> {
  const other = (await readNodes(api, { node: name })).find(
    ({ Name, Kind }) => Name === name && Kind !== wanted,
  );
  if (other === undefined) {
    const nodes = await readNodes(api, { kind: wanted });
    const titled = nameByTitle(
      name,
      nodes.map(({ Name, Title = Name }) => ({ name: Name, title: Title })),
    );
    return unknownName(
      kindName(wanted),
      name,
      nodes.map(({ Name }) => Name),
      titled,
    );
  }
  const text = `${name} is a ${kindName(other.Kind)}, not a ${kindName(wanted)}: run \`rollcall ${commandOfKind[other.Kind]} ${name}\``;
  return new Exit(exitFailed, stripControlChars(text));
}

/** Returns the hosts that were shut down and have not returned, or only the one named `node`. */
export function readAwayHosts(api: Api, node: string | undefined): Promise<ListedNode[]> {
  // If the user asks about one node, also return that node if it has failed. The catalog drops a failed node
  // and its checks after `reconnect_timeout`, so the command would otherwise show nothing about the node.
  return readNodes(api, { node, status: ['shutdown', 'missing', ...(node === undefined ? [] : ['failed'])] });
}

/** Maximum number of hosts that are named because they were shut down. */
const awayHostsMax = 10;

/** Returns a sentence about each of the first 10 hosts, and one that counts the others. */
export function awaySentences(hosts: readonly ListedNode[]): string[] {
  const others = hosts.length - awayHostsMax;
  const more = others > 0 ? [`Other hosts that are away: ${others}.`] : [];
  return [...hosts.slice(0, awayHostsMax).map(awaySentence), ...more];
}

/** Returns the hosts that were shut down and are not yet reported as missing. */
export function readExpectedHosts(api: Api): Promise<ListedNode[]> {
  return readNodes(api, { status: 'shutdown' });
}

/**
 * For example: `web-1 was shut down at 08:51:07 (3m ago) and is expected back. It is reported as missing in
 * 6m.`
 */
function awaySentence({ Name, Status, Since, ExpectedBy, ShutdownUnconfirmed }: ListedNode): string {
  const name = stripControlChars(Name);
  const when = Since === '' ? '' : ` at ${clockTime(Since)} (${ago(Since)})`;
  if (Status === 'failed') return `${name} failed${when}. Its checks have had no results since then.`;
  const shutDown = `${name} ${shutdownText(ShutdownUnconfirmed)}${when}`;
  if (Status === 'missing')
    return `${shutDown} and is missing. If it will not return, run \`rollcall force-leave ${name}\`.`;
  const due = Date.parse(ExpectedBy) > Date.now() ? relativeTime(ExpectedBy) : 'soon';
  return `${shutDown} and is expected back. Otherwise it is reported as missing ${due}.`;
}

/** Returns the names of the nodes that have failed. */
export async function readFailedNodes(api: Api): Promise<Set<string>> {
  return new Set((await readNodes(api, { status: 'failed' })).map(({ Name }) => Name));
}

/** Whether the catalog has only the last status of a check from before its node failed. */
export function isOutdated(checkId: string, hasNodeFailed: boolean): boolean {
  return hasNodeFailed && checkId !== serfHealth && !isMaintenanceId(checkId);
}

/** Returns the rows that belong to the site, or all rows without a site. Throws like `readSiteNodes`. */
export async function onlyOfSite<Row extends { Name: string }>(
  api: Api,
  rows: readonly Row[],
  site?: string,
) {
  const names = site === undefined ? null : await readSiteNodes(api, site);
  return rows.filter(({ Name }) => names?.has(Name) ?? true);
}

/** Returns the site and the nodes that belong to it. Throws `Exit` if there is no such site. */
export async function readSiteNodes(api: Api, site: string): Promise<Set<string>> {
  const { Matching } = await api.json('/v1/lists/nodes', { site, limit: '0' });
  if (Matching === 0) throw await notOfKind(api, 'site', site);
  return new Set((await readNodes(api, { site })).map(({ Name }) => Name));
}
