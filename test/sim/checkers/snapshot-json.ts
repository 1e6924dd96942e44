/** Turns the answer of `catalog.listed` into what `/v1/events/snapshot` makes of it, as far as checkers read it. */
import { shapeCheck } from '../../../proto/schema/consul-shapes.ts';
import type { ListedRows } from '../../../proto/schema/rpc/catalog.ts';
import type { Snapshot } from './catalog-copy.ts';

export function snapshotJson({ offset, rows }: { offset: number; rows: ListedRows }): Snapshot {
  const states = new Map(rows.nodes.map(({ name, state }) => [name, state]));
  return {
    Offset: offset,
    Nodes: rows.listedNodes.map(([Node, Site]) => ({ Node, State: states.get(Node)!, Site })),
    Services: rows.services.map(({ node, id, name, tags }) => ({
      Node: node,
      ServiceID: id,
      ServiceName: name,
      ServiceTags: tags,
    })),
    Checks: rows.checks.map((row) => shapeCheck(row, 'critical')),
  };
}
