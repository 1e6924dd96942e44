/**
 * Reads what Consul's endpoints do not say about nodes: which of them are targets or cron jobs, and which hosts are
 * expected back. This only adds to the output of a command, so a failed request gives an empty result.
 */
import type { ListedNode } from '../../proto/schema/lists.ts';
import { type NodeKind, nodeKindNames } from '../../proto/schema/node-kind.ts';
import type { Api, Query } from './http-api.ts';
import { unlessFailed } from './names.ts';
import { ago, clockTime, relativeTime } from './output/age.ts';
import { stripControlChars } from './terminal.ts';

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

/** Returns the kind of each target and cron job by its name. All other nodes are hosts. */
export async function readKinds(api: Api): Promise<Map<string, NodeKind>> {
  const others = await Promise.all(['target', 'job'].map((kind) => readNodes(api, { kind })));
  return new Map(others.flat().map(({ Name, Kind }) => [Name, Kind]));
}

/**
 * Returns the column `Kind` for a table about these nodes, as arrays to spread into the header and into each row. The
 * arrays are empty if all of the nodes are hosts.
 */
export async function kindColumn(api: Api, names: readonly string[]) {
  const kinds = names.length === 0 ? new Map<string, NodeKind>() : await readKinds(api);
  const isShown = names.some((name) => kinds.has(name));
  return {
    header: isShown ? ['Kind'] : [],
    cells: (name: string) => (isShown ? [name && nodeKindNames[kinds.get(name) ?? 'host']] : []),
  };
}

/** Returns the hosts that were shut down and have not returned, or only the one named `node`. */
export function readAwayHosts(api: Api, node: string | undefined): Promise<ListedNode[]> {
  // If the user asks about one node, also return that node if it has failed. The catalog drops a failed node and its checks
  // after `reconnect_timeout`, so the command would otherwise show nothing about the node.
  return readNodes(api, { node, status: ['shutdown', 'missing', ...(node === undefined ? [] : ['failed'])] });
}

/** For example: `web-1 was shut down at 08:51:07 (3m ago) and is expected back. It is reported as missing in 6m.` */
export function awaySentence({ Name, Status, Since, ExpectedBy }: ListedNode): string {
  const name = stripControlChars(Name);
  const when = Since === '' ? '' : ` at ${clockTime(Since)} (${ago(Since)})`;
  if (Status === 'failed') return `${name} failed${when}. Its checks have had no results since then.`;
  if (Status === 'missing')
    return `${name} was shut down${when} and is missing. If it will not return, run \`rollcall force-leave ${name}\`.`;
  const due = Date.parse(ExpectedBy) > Date.now() ? relativeTime(ExpectedBy) : 'soon';
  return `${name} was shut down${when} and is expected back. Otherwise it is reported as missing ${due}.`;
}
