/**
 * Tells apart the four kinds of things that the catalog stores as nodes. Consul's API calls all of them
 * nodes, while the web page, reports and commands name the kind.
 */
import type { NodeRow } from './catalog.ts';

/**
 * A `target` is a device or URL that agents check from outside, and a `job` is a cron job that reports its
 * runs. A `site` is a group of remote hosts. Every other node is a `host`, also one that was registered
 * through Consul's catalog API and has no agent.
 */
export const nodeKinds = ['host', 'target', 'job', 'site'] as const;
export type NodeKind = (typeof nodeKinds)[number];

/** The kinds of rows in an uptime report, in the order in which they are listed. */
export const reportKinds = ['service', ...nodeKinds] as const;
export type ReportKind = (typeof reportKinds)[number];

/**
 * Returns the kind of a catalog row. A node without a row is a host, because only a host is expected back
 * after its row is gone.
 */
export function nodeKindOf(row: Pick<NodeRow, 'appliedAs'> | undefined): NodeKind {
  if (row?.appliedAs === undefined) return 'host';
  return ({ targets: 'target', cron_jobs: 'job', sites: 'site' } as const)[row.appliedAs];
}

/** Whether the node is a target or cron job. Such a node never fails itself, only its checks do. */
export function hasOnlyChecks(row: Pick<NodeRow, 'appliedAs'> | undefined): boolean {
  return row?.appliedAs === 'targets' || row?.appliedAs === 'cron_jobs';
}
