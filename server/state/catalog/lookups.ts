/** The secondary indexes of the catalog. They are derived from its rows, so snapshots do not contain them. */

import type { CheckRow, NodeRow, ServiceRow } from '../../../proto/schema/catalog.ts';
import { metaOf } from '../../../proto/schema/consul-shapes.ts';
import { Dependents } from './dependents.ts';
import { SiteCounts } from './site-counts.ts';
import { ValueIndex } from './value-index.ts';

/**
 * Finds nodes by the values in their rows. In the update methods, `before` is undefined for a new row and
 * `after` is undefined for a removed row.
 */
export class Lookups {
  /** Nodes by their name in lower case. */
  readonly nodeName = new ValueIndex();
  readonly nodeState = new ValueIndex();
  /** Remote hosts by their site. */
  readonly nodeSite = new ValueIndex();
  readonly siteCounts = new SiteCounts();
  /** Remote hosts by the link with which they have failed. */
  readonly hostFailedWith = new ValueIndex();
  readonly nodeAddress = new ValueIndex();
  /** Nodes by their metadata entries, each encoded with `metaPair`. */
  readonly nodeMeta = new ValueIndex();
  readonly serviceName = new ValueIndex();
  readonly serviceAddress = new ValueIndex();
  /** Nodes by the tags of their services, in lower case. */
  readonly serviceTag = new ValueIndex();
  /** Nodes by the metadata of their services as API clients see it, each entry encoded with `metaPair`. */
  readonly serviceMeta = new ValueIndex();
  readonly checkStatus = new ValueIndex();
  /** Nodes by the service names of their checks; a node check has the service name ''. */
  readonly checkService = new ValueIndex();
  readonly dependents = new Dependents();
  #namesByState: Record<NodeRow['state'], readonly string[]> | null = null;

  /** Returns the node names grouped by state. The same object is returned until a node changes its state. */
  namesByState(): Record<NodeRow['state'], readonly string[]> {
    const names = (state: NodeRow['state']) => [...this.nodeState.nodes(state).keys()];
    this.#namesByState ??= { alive: names('alive'), failed: names('failed'), left: names('left') };
    return this.#namesByState;
  }

  updateNode(name: string, before: NodeRow | undefined, after: NodeRow | undefined): void {
    this.nodeName.replace(name, before?.name.toLowerCase(), after?.name.toLowerCase());
    this.nodeState.replace(name, before?.state, after?.state);
    if (before?.state !== after?.state) this.#namesByState = null;
    this.nodeSite.replace(name, before?.remote?.site || undefined, after?.remote?.site || undefined);
    this.siteCounts.replace(before, after);
    this.hostFailedWith.replace(name, before?.remote && before.failedWith, after?.remote && after.failedWith);
    this.nodeAddress.replace(name, before?.address, after?.address);
    if (before?.meta !== after?.meta) {
      this.dependents.updateNode(name, before, after);
      this.nodeMeta.replaceAll(name, metaPairs(before?.meta), metaPairs(after?.meta));
    }
  }

  updateService(node: string, before: ServiceRow | undefined, after: ServiceRow | undefined): void {
    this.serviceName.replace(node, before?.name, after?.name);
    this.serviceAddress.replace(node, before?.address, after?.address);
    this.serviceTag.replaceAll(node, lowerCaseTags(before), lowerCaseTags(after));
    this.serviceMeta.replaceAll(node, metaPairs(before && metaOf(before)), metaPairs(after && metaOf(after)));
  }

  updateCheck(node: string, before: CheckRow | undefined, after: CheckRow | undefined): void {
    this.dependents.updateCheck(node, before, after);
    this.checkStatus.replace(node, before?.status, after?.status);
    this.checkService.replace(node, before?.serviceName, after?.serviceName);
  }
}

export function metaPair(key: string, value: string): string {
  return `${key}:${value}`;
}

function metaPairs(meta: NodeRow['meta'] | undefined): string[] {
  return Object.entries(meta ?? {}).map(([key, value]) => metaPair(key, value));
}

function lowerCaseTags(row: ServiceRow | undefined): string[] {
  return row?.tags.map((tag) => tag.toLowerCase()) ?? [];
}
