/**
 * Uses the secondary indexes to find the nodes that can have rows matching a query's `select`. It may find
 * too many nodes but never too few, because `applySelection` tests each row afterwards.
 *
 * The candidates must not depend on services that the token may not read. Otherwise a filter that is slow, or
 * fails, on a readable row would reveal what else runs on that node.
 */
import type { Access } from '../../../proto/acl/access.ts';
import { filterOf } from '../../../proto/filter/catalog-selection.ts';
import type { Condition } from '../../../proto/filter/conditions.ts';
import type { Expression } from '../../../proto/filter/filter.ts';
import type { CatalogQuery } from '../../../proto/rpc/rpc.ts';
import { type Lookups, metaPair } from './lookups.ts';
import type { NodeSet } from './value-index.ts';

/**
 * The nodes that may match: the names from `keys` for which `has` is true. `keys` may repeat names. Null
 * means that any
 * node may match.
 */
export type Candidates = NodeSet | null;

/**
 * Maximum number of filter conditions that are looked up in an index. Each lookup can return all nodes, and
 * this search does not yield to other work.
 */
const conditionsMax = 32;

/** Returns the nodes that may match the query. Throws BAD_REQUEST for an invalid filter. */
export function candidatesOf(lookups: Lookups, query: CatalogQuery, access: Access): Candidates {
  if (query.select === undefined) return null;
  const { nodeMeta = [], tags = [] } = query.select;
  const hasInstances = ['services', 'serviceNames', 'service', 'instances'].includes(query.of);
  const indexedTags = hasInstances && access.allowsAll('service:read') ? tags : [];
  let conditions = 0;
  const search = (expression: Expression): Candidates => {
    if (expression.kind === 'and') return intersection(expression.parts.map(search));
    if (expression.kind === 'or') return union(expression.parts.map(search));
    if (expression.kind !== 'condition' || ++conditions > conditionsMax) return null;
    return lookUp(lookups, expression.condition, hasInstances, access);
  };
  const filter = filterOf(query);
  // Do not narrow down a query for one node, because such a query returns the node even if none of its
  // services match the filter.
  if (query.of === 'node') return null;
  return intersection([
    ...nodeMeta.slice(0, conditionsMax).map(([key, value]) => lookups.nodeMeta.nodes(metaPair(key, value))),
    ...indexedTags.slice(0, conditionsMax).map((tag) => lookups.serviceTag.nodes(tag.toLowerCase())),
    filter === null ? null : search(filter),
  ]);
}

function lookUp(
  lookups: Lookups,
  { field, operator, isNegated, value }: Condition,
  hasInstances: boolean,
  access: Access,
): Candidates {
  if (isNegated) return null;
  const readsAllServices = access.allowsAll('service:read');
  const selector = (field.isMapValue ? field.path.slice(0, -1) : field.path).join('.');
  switch (`${selector} ${operator}`) {
    case 'Node ==':
    case 'Node.Node ==':
      return new Set([value]);
    case 'Address ==':
    case 'Node.Address ==':
      return lookups.nodeAddress.nodes(value);
    case 'Meta ==':
    case 'NodeMeta ==':
    case 'Node.Meta ==':
      return lookups.nodeMeta.nodes(metaPair(field.path.at(-1)!, value));
    case 'ServiceName ==':
      if (value === '') return null;
      if (!access.allows('service:read', value)) return new Set();
      return (hasInstances ? lookups.serviceName : lookups.checkService).nodes(value);
    case 'ServiceAddress ==':
    case 'Service.Address ==':
      return readsAllServices ? lookups.serviceAddress.nodes(value) : null;
    case 'ServiceMeta ==':
    case 'Service.Meta ==':
      return readsAllServices ? lookups.serviceMeta.nodes(metaPair(field.path.at(-1)!, value)) : null;
    case 'ServiceTags in':
    case 'Service.Tags in':
      return readsAllServices && hasInstances ? lookups.serviceTag.nodes(value.toLowerCase()) : null;
    case 'Status ==':
    case 'Checks.Status ==':
      // Filters compare Consul's view of the status (`consulStatus`), in which a check with any stored status
      // can appear as passing. So the index cannot be used for `passing`.
      if (!readsAllServices || value === 'passing') return null;
      return union([value, 'pending', 'stale'].map((status) => lookups.checkStatus.nodes(status)));
    default:
      return null;
  }
}

export function intersection(parts: readonly Candidates[]): Candidates {
  const sets = parts.filter((part) => part !== null).sort((a, b) => a.size - b.size);
  const [smallest = null] = sets;
  if (smallest === null || sets.length === 1) return smallest;
  return {
    size: smallest.size,
    has: (name) => sets.every((set) => set.has(name)),
    keys: () => smallest.keys(),
  };
}

export function union(parts: readonly Candidates[]): Candidates {
  if (!parts.every((part) => part !== null)) return null;
  return {
    size: parts.reduce((sum, { size }) => sum + size, 0),
    has: (name) => parts.some((set) => set.has(name)),
    keys: () => parts.flatMap((set) => [...set.keys()]),
  };
}
