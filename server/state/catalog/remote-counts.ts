/** Counts the remote hosts and lists the sites, for the metrics. */
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { nodeKindOf } from '../../../proto/schema/node-kind.ts';
import type { RemoteCounts } from '../../../proto/schema/rpc/catalog.ts';

/** A removed host is not counted, although the catalog keeps its row for some days. */
export function remoteCounts(
  rows: Iterable<NodeRow>,
  revokedNames: { has(node: string): boolean },
): RemoteCounts {
  const hosts = new Map<string, Record<NodeRow['state'], number>>();
  const sites: Array<[string, NodeRow['state']]> = [];
  for (const row of rows) {
    if (nodeKindOf(row) === 'site') sites.push([row.name, row.state]);
    if (row.remote === undefined || revokedNames.has(row.name)) continue;
    const counts = hosts.getOrInsert(row.remote.site, { alive: 0, failed: 0, left: 0 });
    counts[row.state] += 1;
  }
  return { hosts: [...hosts], sites };
}
