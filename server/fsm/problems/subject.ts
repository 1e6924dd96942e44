/** The names, tags and labels by which routes and silences select a problem. */
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import type { ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import type { Catalog } from '../../catalog/catalog.ts';

/** Of a check, or of the node if `check` is ''. */
export function subjectOf(catalog: Catalog, node: string, check = ''): ProblemSubject {
  const nodeRow = catalog.node(node);
  const row = catalog.check(node, check);
  const service = catalog.service(node, row?.serviceId ?? '');
  // Labels of external checks may have any type.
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
