/** The lists of checks, nodes and instances, and the names in the catalog. */

import { formatAddress } from '../../../proto/parse/address.ts';
import type { ListQuery, NameQuery, ResultOf } from '../../../proto/rpc/rpc.ts';
import { filterSliced, forEachSliced, sortSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { CheckRow, ServiceRow } from '../../../proto/schema/catalog.ts';
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import { serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import { rollcallStatus } from '../../../proto/schema/consul-shapes.ts';
import type { ListedCheck, ListedInstance, ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import { nodeKindOf } from '../../../proto/schema/node-kind.ts';
import { isoTime } from '../../../proto/time/iso-time.ts';
import { nameByTitle } from '../../../proto/wording/node-title.ts';
import { shownCheckId, shownCheckName } from '../../../proto/wording/plain-words.ts';
import { suggestName } from '../../../proto/wording/suggest.ts';
import {
  type Host,
  instanceStatus,
  isOrdinary,
  maintenanceJson,
  nodeSinceOf,
  nodeStatus,
  pairs,
} from './hosts.ts';
import { byName, byWorst, cutText, type List, pageOf } from './page.ts';
import { addressesOf } from './target-addresses.ts';

const nodeServicesMax = 100;
const nodeAddressesMax = 5;
const instanceChecksMax = 20;
const namesMax = 10_000;
const namesPerStep = 256;

export function listChecks(
  hosts: Iterable<Host>,
  query: ListQuery & { readonly ids?: readonly string[]; readonly withoutService?: boolean },
): Work<ListPage<ListedCheck>> {
  const { service, check: id, named, types, recorded, ids = [], withoutService = false } = query;
  const isListed = (check: CheckRow) =>
    (recorded || isOrdinary(check)) &&
    (service === '' || check.serviceName === service) &&
    (id === '' || check.id === id) &&
    (ids.length === 0 || ids.includes(check.id)) &&
    (!withoutService || check.serviceId === '') &&
    (types.length === 0 || types.includes(check.type)) &&
    (named === '' ||
      [check.id, check.serviceId, check.serviceName].includes(named) ||
      check.id.startsWith(`${named}:`));
  function* items() {
    for (const host of hosts) for (const check of host.checks) if (isListed(check)) yield { host, check };
  }
  const list: List<{ host: Host; check: CheckRow }, ListedCheck> = {
    // Show the node's state for the checks of a node that is not alive, because the catalog only has their
    // last, outdated status. Nothing behind a failed link may count as healthy, not even with `recorded`.
    statusOf: ({ host: { node, remote }, check }) => {
      const isRecorded = recorded && !(remote !== undefined && isOrdinary(check));
      return isRecorded || node.state === 'alive' ? rollcallStatus(check) : node.state;
    },
    textsOf: ({ host, check }) => [
      shownCheckName(check.name),
      shownCheckId(check.id),
      check.serviceName,
      check.node,
      host.node.title ?? '',
      addressesOf(host.target).get(check.id) ?? '',
      check.output,
      check.status,
    ],
    tagsOf: ({ check }) => check.serviceTags,
    labelsOf: ({ host, check }) => labelsIn(host, [check]),
    rowOf: ({ host, check }) => checkJson(host, check, query.outputMax),
  };
  return pageOf(items(), list, query);
}

function checkJson(host: Host, check: CheckRow, outputMax: number): ListedCheck {
  const Address = addressesOf(host.target).get(check.id);
  return {
    Node: check.node,
    ...(host.node.title && { NodeTitle: host.node.title }),
    NodeState: host.node.state,
    NodeKind: nodeKindOf(host.node),
    NodeSince: nodeSinceOf(host),
    ...(host.isSinceEstimated && { NodeSinceEstimated: true }),
    ID: check.id,
    Name: shownCheckName(check.name) || check.id,
    Type: check.type,
    ...(Address && { Address }),
    Notes: cutText(check.notes, outputMax),
    ServiceID: check.serviceId,
    ServiceName: check.serviceName,
    Tags: check.serviceTags,
    Labels: labelsJson([check]),
    Status: rollcallStatus(check),
    Since: check.lastChange,
    Output: cutText(check.output, outputMax),
    ...maintenanceJson(host, check.serviceId),
  };
}

function labelsJson(checks: readonly CheckRow[]): Record<string, string> {
  const labels = checks.flatMap((check) => Object.entries(labelsOf(check)));
  return Object.fromEntries(labels.filter(([, value]) => typeof value === 'string'));
}

/** Returns the node's metadata and the labels of the given checks, each as `key=value`. */
export function labelsIn({ node }: Host, checks: readonly CheckRow[]): string[] {
  const labels = pairs(node.meta);
  for (const check of checks) if ('Labels' in check.definition) labels.push(...pairs(labelsOf(check)));
  return labels;
}

function serviceNamesOf({ services, absence }: Host): readonly string[] {
  return absence?.services ?? services.map(({ name }) => name);
}

const nodeList: List<Host, ListedNode> = {
  statusOf: nodeStatus,
  textsOf: (host) => [
    host.node.name,
    host.node.title ?? '',
    host.node.address,
    ...addressesOf(host.target).values(),
    ...serviceNamesOf(host),
  ],
  tagsOf: ({ services }) => services.flatMap(({ tags }) => tags),
  labelsOf: (host) => labelsIn(host, host.checks),
  rowOf: (host) => {
    const services = [...new Set(serviceNamesOf(host))].sort(byName);
    return {
      Name: host.node.name,
      ...(host.node.title && { Title: host.node.title }),
      Address: host.node.address,
      ...(host.target && {
        Addresses: [...new Set(addressesOf(host.target).values())].slice(0, nodeAddressesMax),
      }),
      Meta: host.node.meta ?? {},
      ...(['target', 'job'].includes(nodeKindOf(host.node)) && { Labels: labelsJson(host.checks) }),
      Kind: nodeKindOf(host.node),
      State: host.node.state,
      Since: nodeSinceOf(host),
      ...(host.isSinceEstimated && { SinceEstimated: true }),
      Status: nodeStatus(host),
      ExpectedBy: isoTime(host.absence?.dueWallMs ?? null),
      ...(host.absence?.isUnconfirmed && { ShutdownUnconfirmed: true }),
      ...maintenanceJson(host, ''),
      Services: services.slice(0, nodeServicesMax),
      ServiceCount: services.length,
      ...(host.remote && { Remote: host.remote }),
    };
  },
};

export function listNodes(hosts: Iterable<Host>, query: ListQuery): Work<ListPage<ListedNode>> {
  return pageOf(hosts, nodeList, query);
}

export interface Instance {
  readonly host: Host;
  readonly row: ServiceRow;
}

/**
 * Yields the instances of the service `name` on these hosts, or the instances of all services if `name` is
 * ''.
 */
export function* instancesIn(hosts: Iterable<Host>, name: string): Generator<Instance> {
  for (const host of hosts)
    for (const row of host.services) if (name === '' || row.name === name) yield { host, row };
}

export function labelsOfInstance({ host, row }: Instance): string[] {
  return labelsIn(
    host,
    host.checks.filter(({ serviceId }) => serviceId === row.id),
  );
}

export function listInstances(hosts: Iterable<Host>, query: ListQuery): Work<ListPage<ListedInstance>> {
  const list: List<Instance, ListedInstance> = {
    statusOf: ({ host, row }) => instanceStatus(host, row.id),
    textsOf: (instance) => [instance.row.node, instance.row.id, addressOf(instance)],
    tagsOf: ({ row }) => row.tags,
    labelsOf: labelsOfInstance,
    rowOf: ({ host, row }) => {
      const checks = host.checks
        .filter((check) => isOrdinary(check) && ['', row.id].includes(check.serviceId))
        .sort((a, b) => byWorst(a.status, b.status));
      return {
        Node: row.node,
        NodeState: host.node.state,
        ID: row.id,
        Address: addressOf({ host, row }),
        Status: instanceStatus(host, row.id),
        ...maintenanceJson(host, row.id),
        HasOwnMaintenance: host.checks.some(({ id }) => id === serviceMaintenancePrefix + row.id),
        Checks: checks.slice(0, instanceChecksMax).map((check) => checkJson(host, check, query.outputMax)),
        CheckCount: checks.length,
      };
    },
  };
  return pageOf(instancesIn(hosts, query.service), list, query);
}

function addressOf({ host, row: { address, port } }: Instance): string {
  const ip = address || host.node.address;
  return port === 0 ? ip : formatAddress({ host: ip, port });
}

const namesOfField: Readonly<Record<NameQuery['fields'][number], (host: Host) => readonly string[]>> = {
  Node: ({ node }) => [node.name],
  ServiceID: ({ services }) => services.map(({ id }) => id),
  ServiceName: ({ services }) => services.map(({ name }) => name),
  CheckID: ({ checks }) => checks.map(({ id }) => shownCheckId(id)),
  Name: ({ checks }) => checks.map(({ name }) => shownCheckName(name)),
};

export function* listNames(
  hosts: Iterable<Host>,
  { fields, prefix, near }: NameQuery,
): Work<ResultOf<'GET /v1/lists/names'>> {
  const all = new Set<string>();
  const titled: string[] = [];
  yield* forEachSliced(hosts, (host) => {
    if (near !== '' && fields.includes('Node') && host.node.title && nameByTitle(near, [host.node]))
      titled.push(host.node.name);
    for (const field of fields) for (const name of namesOfField[field](host)) all.add(name);
  });
  all.delete('');
  let names = yield* filterSliced(all, (name) => name.startsWith(prefix));
  if (near !== '')
    names = [near, shownCheckId(near), shownCheckName(near)].some((name) => all.has(name))
      ? [near]
      : titled.length > 0
        ? titled.slice(0, 1)
        : yield* nearest(near, names);
  const sorted = yield* sortSliced(names, (a, b) => (a < b ? -1 : 1));
  return { Names: sorted.slice(0, namesMax), Matching: names.length, Total: all.size };
}

function* nearest(word: string, names: readonly string[]): Work<string[]> {
  let best: string[] = [];
  for (let at = 0; at < names.length; at += namesPerStep) {
    const found = suggestName(word, [...best, ...names.slice(at, at + namesPerStep)]);
    best = found === undefined ? [] : [found];
    yield;
  }
  return best;
}
