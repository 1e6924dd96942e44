/**
 * The table for what subscribers were told of a node beyond its rows: its site, and the maintenance that goes on
 * while its host is shut down. Both are derived from several tables. Events and snapshots take them from here,
 * and so always agree.
 */

import * as z from 'zod';
import { checkRow, type NodeRow } from '../../../../proto/schema/catalog.ts';
import { isAboutProblem } from '../../../../proto/schema/constants.ts';
import type { HealthEvent, Scope } from '../../../../proto/schema/event.ts';
import { deleteIn } from '../../catalog/by-node.ts';
import { anyService } from '../../catalog/dependents.ts';
import type { Change, EventFields } from '../change.ts';
import type { CoreState, ListedNodesState } from '../core-state.ts';
import { ruleOf } from '../former-rules.ts';
import type { ProblemsState } from '../problems/state.ts';
import { type MemberState, siteOrMetaOf } from '../site-members.ts';
import { defineTable, sortedEntries } from '../table.ts';
import {
  cascadeOf,
  checkEvent,
  keepMaintenance,
  listedChecksOf,
  scopeWith,
  serviceEvent,
  tell,
  withSite,
} from './listed-rows.ts';

type SiteState = CoreState & Omit<MemberState, 'catalog'>;
type TableChange = Change<Omit<MemberState, 'catalog'> & Pick<ProblemsState, 'absentNodes'>>;

export const listedNodesTable = defineTable({
  name: 'listedNodes',
  empty: (): ListedNodesState => ({ listedSites: new Map(), keptMaintenance: new Map() }),
  records: {
    listedSite: {
      schema: z.tuple([z.string(), z.string()]),
      save: ({ listedSites }) => sortedEntries(listedSites),
      load: ({ listedSites }, row) => listedSites.set(...row),
      isRestored: false,
    },
    keptMaintenance: {
      schema: checkRow,
      save: ({ keptMaintenance }) =>
        sortedEntries(keptMaintenance).flatMap(([, rows]) => sortedEntries(rows).map(([, row]) => row)),
      load: keepMaintenance,
      isRestored: false,
    },
  },
  // Subscribers get a gap, and read a new snapshot.
  restore: ({ state }: TableChange) => ruleOf(state, listAllSites)(state),
  commands: {},
  onEvent(change: TableChange, event) {
    const { state, catalog } = change;
    const { Kind, Node } = event;
    if (state.keptMaintenance.has(Node)) settleMaintenance(change, event);
    if (Kind === 'node.reaped' && catalog.node(Node) === undefined) state.listedSites.delete(Node);
    // A new `depends_on` can give a target another site without a write of its node.
    if (Kind === 'definitions.applied') {
      const applied = catalog.names().filter((name) => catalog.node(name)!.appliedAs !== undefined);
      ruleOf(state, tellNewSites)(change, applied);
    }
    return false;
  },
  onCatalogChange(change: TableChange, { nodeSettings }) {
    if (nodeSettings.length > 0) ruleOf(change.state, tellNewSites)(change, nodeSettings);
  },
});

/** Returns the site by which filters select a node of the catalog, or ''. */
export function listedSiteOf({ listedSites }: Readonly<SiteState>, node: string): string {
  return listedSites.get(node) ?? '';
}

/** Completes the `Scope` of a new event. That of a row, which may be gone already, comes with tags and labels. */
export function scopeOfEvent(state: SiteState, event: HealthEvent): Scope | undefined {
  const { Kind, Node, Service, Check, From, Scope: given } = event;
  if (Node === '' || isAboutProblem(Kind)) return undefined;
  const { catalog, listedSites } = state;
  if (given !== undefined) return withSite(given, listedSites.get(Node) ?? '');
  // A new node has its site from its first event on, and an enrolled host even before that.
  if (Kind === 'node.joined' && From === '') listSite(state, Node);
  const site = listedSites.get(Node) ?? (catalog.node(Node) === undefined ? siteOrMetaOf(state, Node) : '');
  const check = catalog.check(Node, Check);
  return withSite(scopeWith(catalog.service(Node, Service)?.tags ?? [], check?.definition.Labels), site);
}

function listSite(state: SiteState, node: string): void {
  const site = siteOrMetaOf(state, node);
  if (site === '') state.listedSites.delete(node);
  else state.listedSites.set(node, site);
}

/** Takes the sites of all nodes as they are, without events. */
export function listAllSites(state: SiteState): void {
  state.listedSites.clear();
  for (const node of state.catalog.names()) listSite(state, node);
}

/** Tells of those of these nodes that have another site now, and of the targets that take theirs from them. */
export function tellNewSites(change: TableChange, nodes: readonly string[]): void {
  const { state, catalog } = change;
  const followers = new Set<string>();
  for (const node of nodes) {
    if (!tellNewSite(change, catalog.node(node)) && !state.listedSites.has(node)) continue;
    for (const target of state.agentTargets.get(node) ?? []) followers.add(target);
    for (const service of ['', anyService])
      for (const [name] of catalog.lookups.dependents.of({ node, service })) followers.add(name);
  }
  for (const node of [...followers].sort()) tellNewSite(change, catalog.node(node));
}

/** Returns whether the node has another site now. */
function tellNewSite(change: TableChange, row: NodeRow | undefined): boolean {
  if (row === undefined) return false;
  const { state, catalog } = change;
  const { name } = row;
  const before = listedSiteOf(state, name);
  if (siteOrMetaOf(state, name) === before) return false;
  listSite(state, name);
  const events: EventFields[] = [
    { Kind: 'node.updated', Node: name, From: row.state, To: row.state, Scope: {} },
    ...catalog.servicesOf(name).map((service) => serviceEvent('updated', service)),
    ...listedChecksOf(state, name).map((check) => checkEvent('updated', check)),
  ];
  for (const event of events) {
    const reason = event.Kind === 'node.updated' ? ({ Cause: '' } as const) : cascadeOf();
    tell(change, { ...event, ScopeBefore: withSite(event.Scope!, before) }, reason);
  }
  return true;
}

/** Tells the end of kept maintenance unless its host is still expected back with it. */
function settleMaintenance(change: TableChange, { Kind, Node, Check }: HealthEvent): void {
  const { state, catalog } = change;
  if (Kind === 'maintenance.ended') deleteIn(state.keptMaintenance, Node, Check);
  const remembered =
    catalog.node(Node)?.state === 'left' ? state.absentNodes.get(Node)?.maintenance : undefined;
  for (const [id, row] of sortedEntries(state.keptMaintenance.get(Node) ?? new Map<string, never>())) {
    const isBack = catalog.check(Node, id) !== undefined;
    if (!isBack && remembered?.[id] !== undefined) continue;
    deleteIn(state.keptMaintenance, Node, id);
    if (!isBack) tell(change, checkEvent('removed', row), cascadeOf());
  }
}
