/**
 * Collects the names, tags and labels by which routes and silences select a problem. The problem stores a copy of them, because it can
 * outlive its check in the catalog.
 */
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import type { ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import type { Catalog } from '../../catalog/catalog.ts';

/**
 * Returns the names, tags and labels of a check from the catalog, or those of the node itself if `check` is
 * ''. Fields that the catalog does not have are empty.
 */
export function subjectOf(catalog: Catalog, node: string, check = ''): ProblemSubject {
  const nodeRow = catalog.node(node);
  const row = catalog.check(node, check);
  const service = catalog.service(node, row?.serviceId ?? '');
  // The definition of an external check is stored as the client sent it, so its labels need not be strings.
  const labels = Object.entries(labelsOf(row)).map(([name, value]) => [
    name,
    typeof value === 'object' ? '' : String(value),
  ]);
  return {
    node,
    service: row?.serviceId ?? '',
    serviceName: row?.serviceName ?? '',
    check,
    checkName: row?.name ?? check,
    tags: service?.tags ?? [],
    datacenter: nodeRow?.datacenter ?? '',
    labels: Object.fromEntries(labels),
    meta: { ...nodeRow?.meta, ...service?.meta },
  };
}
