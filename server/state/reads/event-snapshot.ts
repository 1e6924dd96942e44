/** Reads the rows of the catalog that a subscriber with an event filter follows. */
import { selectsAll } from '../../../proto/filter/event-filter.ts';
import { compileListing } from '../../../proto/filter/listed-rows.ts';
import type { EventFilter } from '../../../proto/rpc/rpc.ts';
import { filterSliced, mapSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import type { ListedRows } from '../../../proto/schema/rpc/catalog.ts';
import { listedSiteOf } from '../fsm/catalog/listed-nodes.ts';
import { checkEvent, listedChecksOf, serviceEvent, withSite } from '../fsm/catalog/listed-rows.ts';
import type { EventFields } from '../fsm/change.ts';
import { ruleOf } from '../fsm/former-rules.ts';
import type { CatalogRead } from './catalog.ts';
import type { Read } from './read.ts';

const all = { of: 'all' } as const;

export function eventSnapshotRead(catalogRead: CatalogRead): Read<EventFilter, ListedRows> {
  return {
    table: 'catalog',
    topics: (state) => catalogRead.topics(state, all),
    rows(state, _, access) {
      const { catalog } = state;
      const nodes = access.allowsAny('node:read') ? catalog.nodes() : [];
      return {
        nodes,
        services: nodes.flatMap(({ name }) => catalog.servicesOf(name)),
        checks: nodes.flatMap(({ name }) => listedChecksOf(state, name)),
        listedNodes: nodes.map(({ name }) => [name, ruleOf(state, listedSiteOf)(state, name)]),
      };
    },
    filter(access, _, found) {
      const { rows, isFiltered } = catalogRead.filter(access, all, found);
      const listedNodes = found.listedNodes.filter(([name]) => access.allows('node:read', name));
      return { rows: { ...rows, listedNodes }, isFiltered };
    },
    hidesRows: (_state, _filter, access) => !access.allowsAny('node:read'),
    *select(filter, found) {
      const rows = selectsAll(filter) ? found : yield* matchingRows(filter, found);
      // Filters select by the stored tags, so those of remote hosts are hidden only afterwards.
      const { remote } = catalogRead;
      const remoteHosts = new Set(rows.nodes.filter((row) => row.remote).map(({ name }) => name));
      if (remoteHosts.size === 0) return rows;
      return {
        ...rows,
        nodes: yield* mapSliced(rows.nodes, (row) => (row.remote ? remote.node(row) : row)),
        services: yield* mapSliced(rows.services, (row) =>
          remoteHosts.has(row.node) ? remote.service(row) : row,
        ),
        checks: yield* mapSliced(rows.checks, (row) => (remoteHosts.has(row.node) ? remote.check(row) : row)),
      };
    },
    withoutFilter: (filter) => ({ ...filter, expression: '' }),
    count: catalogRead.count,
  };
}

function* matchingRows(filter: EventFilter, found: ListedRows): Work<ListedRows> {
  const sites = new Map(found.listedNodes);
  const lists = compileListing(filter);
  const isListed = (fields: EventFields) => {
    const Scope = withSite(fields.Scope ?? {}, sites.get(fields.Node!) ?? '');
    return lists({ Schema: 1, Offset: 0, Time: '', ...draftEvent(fields), Scope });
  };
  const nodes = yield* filterSliced(found.nodes, ({ name, state }) =>
    isListed({ Kind: 'node.joined', Node: name, To: state }),
  );
  const services = yield* filterSliced(found.services, (row) => isListed(serviceEvent('registered', row)));
  // No event tells of `serfHealth`, so no filter selects it.
  const checks = yield* filterSliced(
    found.checks,
    (row) => row.id !== serfHealth && isListed(checkEvent('added', row)),
  );
  const needed = new Set(nodes.map(({ name }) => name));
  for (const rows of [services, checks]) for (const { node } of rows) needed.add(node);
  return {
    nodes: found.nodes.filter(({ name }) => needed.has(name)),
    services,
    checks,
    listedNodes: nodes.map(({ name }) => [name, sites.get(name)!]),
  };
}
