/** Adds the instances of restarting agents to the rows of a service; see `fsm/catalog/restarts.ts`. */
import type { CatalogRows } from '../../../proto/rpc/rpc.ts';
import { affectsDiscovery } from '../../../proto/schema/check-labels.ts';
import type { RemoteLabels } from '../catalog/remote-labels.ts';
import type { Restart } from '../fsm/catalog/restarts.ts';
import type { State } from '../fsm/state.ts';

export function withRestarting(
  state: State,
  name: string,
  rows: CatalogRows,
  remote: RemoteLabels,
): CatalogRows {
  const isWanted = (service: { name: string }) => service.name.toLowerCase() === name.toLowerCase();
  const kept = [...state.agentRestarts.values()]
    .filter((each) => each.services.some(isWanted) && !isOver(state, each, rows))
    .map(({ node, services: all, checks }): CatalogRows => {
      const services = all.filter(isWanted);
      const ofServices = checks.filter(
        ({ serviceId }) => serviceId === '' || services.some(({ id }) => id === serviceId),
      );
      if (!node.remote) return { nodes: [node], services, checks: ofServices };
      return {
        nodes: [remote.node(node)],
        services: services.map((row) => remote.service(row)),
        checks: ofServices.map((row) => remote.check(row)),
      };
    });
  const replaced = new Set(kept.map(({ nodes }) => nodes[0]!.name));
  return {
    nodes: [...rows.nodes.filter(({ name }) => !replaced.has(name)), ...kept.flatMap(({ nodes }) => nodes)],
    services: [
      ...rows.services.filter(({ node }) => !replaced.has(node)),
      ...kept.flatMap(({ services }) => services),
    ],
    checks: [
      ...rows.checks.filter(({ node }) => !replaced.has(node)),
      ...kept.flatMap(({ checks }) => checks),
    ],
  };
}

/** Whether the catalog knows better: the host was removed, or its agent runs and has judged the instances. */
function isOver(
  { catalog, revokedNames }: State,
  { node: { name, life } }: Restart,
  rows: CatalogRows,
): boolean {
  const node = catalog.node(name);
  if (node === undefined || revokedNames.has(name)) return true;
  // The agent has returned, and is gone once more.
  if (node.state !== 'alive') return node.life !== life;
  if (catalog.servicesOf(name).length === 0) return false;
  const statuses = rows.checks.flatMap((check) =>
    check.node === name && affectsDiscovery(check) ? check.status : [],
  );
  return statuses.includes('critical') || !statuses.includes('pending');
}
