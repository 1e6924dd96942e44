/**
 * The state machine's table for nodes, services and checks, and for the servers of the Raft configuration.
 * Its commands are implemented in the other files of this folder.
 */

import * as z from 'zod';
import { forEachSliced } from '../../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { isReservedServiceId } from '../../../../proto/schema/built-in-checks.ts';
import { checkRow, isSite, type NodeRow, nodeRow, serviceRow } from '../../../../proto/schema/catalog.ts';
import { Catalog, isAppliedNodeIn } from '../../catalog/catalog.ts';
import { removedMax } from '../availability/state.ts';
import type { Change } from '../change.ts';
import type { CatalogState } from '../core-state.ts';
import { count, defineTable, sortedEntries } from '../table.ts';
import { applyNodeAbsence, nodeAbsenceBody } from './absences.ts';
import { type AllowedServices, mayRegister } from './allowed-services.ts';
import { applyDeregister, deregisterRefusal } from './catalog-deregister.ts';
import { applyRegister, registerRefusal } from './catalog-register.ts';
import { applySync, syncBody } from './full-sync.ts';
import {
  applyNodeAlive,
  applyNodeFailed,
  applyNodeLeft,
  applyNodeReap,
  nodeAliveBody,
  nodeFailedBody,
} from './gossip-status.ts';
import { applyJournal, journalBody } from './journal.ts';
import { identityRefusal } from './nodes.ts';
import { putConsulService } from './servers.ts';
import { applyRateWarning, rateWarningBody } from './size-limit.ts';

export const catalogTable = defineTable({
  name: 'catalog',
  empty: (): CatalogState => ({ catalog: new Catalog(), servers: new Map() }),
  records: {
    node: {
      schema: nodeRow,
      save: ({ catalog }) => catalog.nodes(),
      load: ({ catalog }, row) => catalog.putNode(row),
    },
    service: {
      schema: serviceRow,
      save: ({ catalog }) => catalog.frozenServices(),
      isImmutable: true,
      load: ({ catalog }, row) => catalog.putService(row),
    },
    check: {
      schema: checkRow,
      save: ({ catalog }) => catalog.frozenChecks(),
      isImmutable: true,
      load: ({ catalog }, row) => catalog.putCheck(row),
    },
    removedTitle: {
      schema: z.tuple([z.string(), z.string()]),
      save: ({ catalog }) => catalog.removedTitles,
      load: ({ catalog }, row) => catalog.removedTitles.set(...row),
    },
    // Keep these entries after the nodes, services and checks. Loading a row changes the indexes for blocking
    // queries, which would overwrite the saved indexes if those were loaded first.
    indexFloor: {
      schema: count,
      save: ({ catalog }) => [catalog.indexes.floor],
      load: ({ catalog }, floor) => catalog.indexes.changeAll(floor),
      isRestored: false,
    },
    index: {
      schema: z.tuple([z.string(), count, z.boolean()]),
      save: ({ catalog }) => catalog.indexes.save(),
      isImmutable: true,
      load: ({ catalog }, row) => catalog.indexes.change(...row),
      isRestored: false,
    },
    server: {
      schema: z.tuple([z.string(), z.object({ address: z.string(), voter: z.boolean() })]),
      save: ({ servers }) => sortedEntries(servers),
      load: ({ servers }, row) => servers.set(...row),
      isRestored: false,
    },
  },
  *restore(change: Change<AllowedServices>, saved, { catalogBefore }) {
    change.state.catalog = yield* mergeCatalogs(change, catalogBefore, saved.catalog);
    for (const id of change.state.servers.keys()) putConsulService(change, id);
  },
  commands: {
    'node.alive': { schema: nodeAliveBody, apply: applyNodeAlive },
    'node.failed': { schema: nodeFailedBody, apply: applyNodeFailed },
    'node.left': { apply: applyNodeLeft },
    'node.reap': { apply: applyNodeReap },
    'node.absence': { schema: nodeAbsenceBody, apply: applyNodeAbsence },
    'node.rateWarning': { schema: rateWarningBody, apply: applyRateWarning },
    journal: { schema: journalBody, refusal: identityRefusal, apply: applyJournal },
    sync: { schema: syncBody, refusal: identityRefusal, apply: applySync },
    'catalog.register': { refusal: registerRefusal, apply: applyRegister },
    'catalog.deregister': { refusal: deregisterRefusal, apply: applyDeregister },
  },
});

/**
 * Merges a restored snapshot's catalog with the current one.
 * - Agents and sites that the cluster knows keep their current rows, because gossip and the agents have newer
 *   data than any snapshot. Going back to an older position in an agent's journal of changes would also write
 *   events twice.
 * - External nodes and unknown agents are taken from the snapshot.
 * - A node that `rollcall apply` created (a target or cron job) and that exists in both keeps its current
 *   status. The table `applied` then restores its definition.
 */
function* mergeCatalogs(change: Change<AllowedServices>, present: Catalog, saved: Catalog): Work<Catalog> {
  const catalog = new Catalog();
  for (const row of [...saved.removedTitles, ...present.removedTitles].slice(-removedMax))
    catalog.removedTitles.set(...row);
  const staying = present
    .nodes()
    .filter((row) => !row.external || isSite(row) || isAppliedNodeIn(saved, row));
  const kept = new Set(staying.map(({ name }) => name));
  for (const row of staying) yield* copyNode(change, catalog, present, row);
  for (const row of saved.nodes()) {
    if (kept.has(row.name) || (row.id !== '' && catalog.nodeById(row.id) !== undefined)) continue;
    const life = Math.max(row.life, present.node(row.name)?.life ?? 0);
    yield* copyNode(change, catalog, saved, { ...row, life, journalId: '', revision: 0 });
  }
  // The hosts of a site in the snapshot may have moved to another site since.
  for (const row of saved.nodes().filter(isSite))
    if (
      isSite(catalog.node(row.name)) &&
      !kept.has(row.name) &&
      catalog.lookups.nodeSite.count(row.name) === 0
    )
      catalog.removeNode(row.name, change.index);
  return catalog;
}

/**
 * Copies a node with its services and checks to another catalog. Every row gets the current index, so that
 * all blocking queries return.
 */
function* copyNode(
  { index, state }: Change<AllowedServices>,
  to: Catalog,
  from: Catalog,
  node: NodeRow,
): Work<void> {
  const marks = { createIndex: index, modifyIndex: index };
  to.putNode({ ...node, ...marks });
  for (const service of from.servicesOf(node.name)) {
    // Do not copy the `consul` service of a node that is not a server in this cluster's Raft configuration.
    if (isReservedServiceId(service.id) && !state.servers.has(node.id)) continue;
    if (mayRegister(state, node.name, service.name)) to.putService({ ...service, ...marks });
  }
  yield* forEachSliced(from.checksOf(node.name), (check) => to.putCheck({ ...check, ...marks }));
  yield;
}
