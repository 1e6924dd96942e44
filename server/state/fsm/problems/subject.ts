/**
 * Collects the names, tags and labels by which routes and silences select a problem. The problem stores a
 * copy of them, because it can outlive its check in the catalog.
 */

import { isMaintenanceId } from '../../../../proto/schema/built-in-checks.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../../../proto/schema/catalog.ts';
import { labelsOf } from '../../../../proto/schema/check-labels.ts';
import type { ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import { shownCheckName } from '../../../../proto/wording/plain-words.ts';
import type { Catalog } from '../../catalog/catalog.ts';

/**
 * Maximum number of characters in the tags of a problem, and in its labels. The leader saves copies of a
 * problem in Raft, and a copy that did not fit into a command would stop all notifications.
 */
const textsLengthMax = 32 * 1024;
/**
 * Maximum number of characters in the metadata of a problem. All that an agent accepts for a node and a
 * service together fits.
 */
const metaLengthMax = 96 * 1024;
/**
 * The size limit of a node counts metadata at most once, but the problem of each check has a copy. So the
 * services and checks of a node share this number of characters equally, and each gets at least
 * `metaLengthMin`.
 */
const sharedMetaLength = 8 * 1024 * 1024;
const metaLengthMin = 1_024;
/** Characters that are counted for each entry in addition to its text, so that empty entries are not free. */
const entryLength = 8;

type Texts = Readonly<Record<string, string>>;

function textsLength(texts: Texts): number {
  let length = 0;
  for (const name in texts) length += entryLength + name.length + texts[name]!.length;
  return length;
}

/** The approximate number of characters in a subject. */
export function subjectLength(subject: ProblemSubject): number {
  const { node, service, serviceName, check, checkName, datacenter, tags, labels, meta } = subject;
  let length =
    node.length + service.length + serviceName.length + check.length + checkName.length + datacenter.length;
  for (const tag of tags) length += entryLength + tag.length;
  return length + textsLength(labels) + textsLength(meta);
}

/**
 * Leaves out the longest entries until the metadata fits, because routes select by short values such as the
 * name of a team.
 */
function fittingMeta(meta: Texts, lengthMax: number): Texts {
  if (textsLength(meta) <= lengthMax) return meta;
  const lengthOf = ([name, value]: [string, string]) => entryLength + name.length + value.length;
  const entries = Object.entries(meta).sort((a, b) => lengthOf(a) - lengthOf(b) || (a[0] < b[0] ? -1 : 1));
  return Object.fromEntries(fitting(entries, lengthOf, lengthMax));
}

/**
 * The last shortened metadata of each service or node, because one command can need it for thousands of
 * checks.
 */
const shortened = new WeakMap<object, { ofNode: NodeRow['meta']; lengthMax: number; meta: Texts }>();

/** Returns the metadata of a node and a service together, for one of at most `copies` problems. */
function combinedMeta(node: NodeRow, service: ServiceRow | undefined, copies: number): Texts {
  const lengthMax = Math.min(metaLengthMax, Math.max(metaLengthMin, sharedMetaLength / copies));
  const known = shortened.get(service ?? node);
  if (known?.lengthMax === lengthMax && known.ofNode === node.meta) return known.meta;
  const all = { ...node.meta, ...service?.meta };
  const meta = fittingMeta(all, lengthMax);
  if (meta !== all) shortened.set(service ?? node, { ofNode: node.meta, lengthMax, meta });
  return meta;
}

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
export function problemSubjectOf(catalog: Catalog, node: string, check = ''): ProblemSubject {
  const nodeRow = catalog.node(node);
  const row = catalog.check(node, check);
  const service = catalog.service(node, row?.serviceId ?? '');
  return {
    node,
    service: row?.serviceId ?? '',
    serviceName: row?.serviceName ?? '',
    check,
    checkName: shownCheckName(row?.name ?? check),
    tags: fittingTags(service?.tags ?? []),
    datacenter: nodeRow?.datacenter ?? '',
    labels: checkLabels(row),
    meta:
      nodeRow === undefined
        ? {}
        : combinedMeta(nodeRow, service, check === '' ? 1 : catalog.sizeOf(node).rows),
  };
}

/**
 * Describes a whole service for routes and silences. A service has no tags, metadata or labels of its own, so
 * this function takes them from the given instance. A route that selects the instances of a team then also
 * selects the service. `checks` must include the checks of the instance, sorted by id.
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
    meta: fittingMeta(meta, metaLengthMax),
  };
}
