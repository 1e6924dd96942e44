/**
 * Collects the names, tags and labels by which routes and silences select a problem. The problem stores a copy of them, because it can
 * outlive its check in the catalog.
 */

import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow, ServiceRow } from '../../../proto/schema/catalog.ts';
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import type { ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import type { Catalog } from '../../catalog/catalog.ts';

/**
 * Maximum number of characters in the tags of a problem, and in its labels. The leader saves copies of a problem in Raft, and a copy that
 * did not fit into a command would stop all notifications.
 */
const textsLengthMax = 32 * 1024;

/** Returns the items that fit into `lengthMax` together, in their order. */
function fitting<Item>(items: readonly Item[], lengthOf: (item: Item) => number, lengthMax: number): Item[] {
  let left = lengthMax;
  return items.filter((item) => {
    if (lengthOf(item) > left) return false;
    left -= lengthOf(item);
    return true;
  });
}

/** Returns the labels whose names and values fit into `lengthMax` characters together. */
export function fittingLabels(
  entries: ReadonlyArray<[string, string]>,
  lengthMax: number,
): Record<string, string> {
  return Object.fromEntries(fitting(entries, ([name, value]) => name.length + value.length, lengthMax));
}

function checkLabels(row: CheckRow | undefined): Record<string, string> {
  // The definition of an external check is stored as the client sent it, so its labels need not be strings.
  const labels = Object.entries(labelsOf(row)).map(([name, value]): [string, string] => [
    name,
    typeof value === 'object' ? '' : String(value),
  ]);
  return labels.length === 0 ? {} : fittingLabels(labels, textsLengthMax);
}

function fittingTags(tags: readonly string[]): readonly string[] {
  let length = 0;
  for (const tag of tags) length += tag.length;
  return length <= textsLengthMax ? tags : fitting(tags, (tag) => tag.length, textsLengthMax);
}

/**
 * Returns the names, tags and labels of a check from the catalog, or those of the node itself if `check` is
 * ''. Fields that the catalog does not have are empty.
 */
export function subjectOf(catalog: Catalog, node: string, check = ''): ProblemSubject {
  const nodeRow = catalog.node(node);
  const row = catalog.check(node, check);
  const service = catalog.service(node, row?.serviceId ?? '');
  return {
    node,
    service: row?.serviceId ?? '',
    serviceName: row?.serviceName ?? '',
    check,
    checkName: row?.name ?? check,
    tags: fittingTags(service?.tags ?? []),
    datacenter: nodeRow?.datacenter ?? '',
    labels: checkLabels(row),
    meta: { ...nodeRow?.meta, ...service?.meta },
  };
}

/**
 * Describes a whole service for routes and silences. A service has no tags, metadata or labels of its own, so this function takes them
 * from the given instance. A route that selects the instances of a team then also selects the service. `checks` must include the checks
 * of the instance, sorted by id.
 */
export function serviceSubject(
  { catalog }: { readonly catalog: Catalog },
  { node, id, name, tags, meta }: ServiceRow,
  checks = catalog.checksOfService(node, id),
): ProblemSubject {
  const check = checks.find((each) => each.serviceId === id && !isMaintenanceId(each.id));
  return {
    node: '',
    service: name,
    serviceName: name,
    check: '',
    checkName: '',
    tags: fittingTags(tags),
    datacenter: catalog.node(node)?.datacenter ?? '',
    labels: checkLabels(check),
    meta,
  };
}
