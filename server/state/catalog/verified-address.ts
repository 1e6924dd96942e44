/**
 * An enrolled agent tells the servers its gossip address over its verified connection. The servers ping it
 * only there, so that no other member can answer in its name.
 */
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';

export type EnrolledRow = NodeRow & { readonly settings: { readonly gossipPort: number } };

export function isEnrolledAgent(row: NodeRow | undefined): row is EnrolledRow {
  return row?.settings?.gossipPort !== undefined && !row.external;
}

/** Whether the node is an enrolled agent that gossips, or a remote host. */
export function isEnrolledHost(row: NodeRow | undefined): row is NodeRow {
  return row?.remote !== undefined || isEnrolledAgent(row);
}

export function verifiedAddress({ address, settings }: EnrolledRow): Endpoint {
  return { host: address, port: settings.gossipPort };
}
