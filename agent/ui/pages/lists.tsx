/** The lists of all services, nodes and checks. */
import { type Check, checksOf, type Node } from '../data/catalog.ts';
import { services, useCatalog } from '../data/live.ts';
import { missingNodes } from '../data/problems.ts';
import { pairs } from '../data/rows.ts';
import { nodeStatus } from '../data/statuses.ts';
import { FilteredList } from '../parts/filtered-list.tsx';
import { Since } from '../parts/since.tsx';
import { checkHref, nodeHref, serviceHref } from '../route.ts';

export function Services() {
  const rows = services.value.map((service) => ({
    ...service,
    texts: [service.name],
    labels: service.instances.flatMap(({ host, id }) =>
      labelsOf(
        host,
        checksOf(host).filter(({ serviceId }) => serviceId === id),
      ),
    ),
  }));
  return (
    <FilteredList
      title="Services"
      rows={rows}
      keyOf={({ name }) => name}
      columns={{
        Service: ({ name }) => <a href={serviceHref(name)}>{name}</a>,
        Healthy: ({ good, expected }) => `${good} of ${expected}`,
        Tags: ({ tags }) => tags.join(', '),
      }}
    />
  );
}

export function Nodes() {
  const rows = useNodes().map((node) => ({
    ...node,
    status: nodeStatus(node, missingNodes.value),
    texts: [node.name, node.address, ...node.services.map(({ name }) => name)],
    tags: node.services.flatMap(({ tags }) => tags),
    labels: labelsOf(node, checksOf(node)),
  }));
  return (
    <FilteredList
      title="Nodes"
      rows={rows}
      keyOf={({ name }) => name}
      columns={{
        Node: ({ name }) => <a href={nodeHref(name)}>{name}</a>,
        Address: ({ address }) => address,
        Services: (node) => node.services.map(({ name }) => name).join(', '),
      }}
    />
  );
}

export function Checks() {
  const rows = useNodes().flatMap((node) =>
    checksOf(node).map((check) => ({
      ...check,
      // The catalog keeps the last status of the checks of a failed node.
      ...(node.state === 'alive' ? {} : { status: node.state, sinceMs: node.sinceMs }),
      texts: [check.name, check.id, check.service, check.output, node.name],
      labels: labelsOf(node, [check]),
    })),
  );
  return (
    <FilteredList
      title="Checks"
      rows={rows}
      keyOf={({ node, id }) => `${node} ${id}`}
      columns={{
        Check: ({ node, id, name }) => <a href={checkHref(node, id)}>{name}</a>,
        Node: ({ node }) => node,
        Service: ({ service }) => service,
        For: ({ sinceMs }) => <Since ms={sinceMs} word="" />,
      }}
    />
  );
}

function useNodes(): Node[] {
  return [...(useCatalog()?.nodes.values() ?? [])];
}

function labelsOf(node: Node, checks: readonly Check[]): string[] {
  return [...pairs(node.meta), ...checks.flatMap(({ labels }) => pairs(labels))];
}
