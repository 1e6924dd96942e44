/** Connects sites to the state machine. */
import * as z from 'zod';
import { isSite } from '../../../../proto/schema/catalog.ts';
import { membersOf } from '../site-members.ts';
import { defineTable, sortedEntries } from '../table.ts';
import { applySiteChecks, siteChecksBody } from './checks.ts';
import { applyFailedAlone, applyLinkFailed, failedAloneBody, linkFailedBody } from './failure.ts';
import {
  applyLinkRecovered,
  applySiteResolved,
  linkRecoveredBody,
  onHostEvent,
  onLostChanges,
  siteResolvedBody,
} from './recovery.ts';
import { addSiteOf, removeUnusedSite, type SiteChange } from './rows.ts';
import { onHostMissing, updateSiteHealth } from './shutdown.ts';
import { remoteOutage, type SitesState, siteFailure } from './state.ts';

export const sitesTable = defineTable({
  name: 'sites',
  empty: (): SitesState => ({ siteFailures: new Map(), remoteOutage: null }),
  records: {
    siteFailure: {
      schema: z.tuple([z.string(), siteFailure]),
      save: ({ siteFailures }) => sortedEntries(siteFailures),
      load: ({ siteFailures }, row) => siteFailures.set(...row),
    },
    remoteOutage: {
      schema: remoteOutage,
      save: (state) => (state.remoteOutage === null ? [] : [state.remoteOutage]),
      load(state, row) {
        state.remoteOutage = row;
      },
      isRestored: false,
    },
  },
  restore({ state }: SiteChange, saved, { catalogBefore, isSameLog, shiftMs }) {
    // As in the catalog, sites that this cluster already knows keep their current state.
    for (const [site, { offset, changedClusterMs, returns, ...rest }] of saved.siteFailures) {
      if (isSite(catalogBefore.node(site)) || !isSite(state.catalog.node(site))) continue;
      state.siteFailures.set(site, {
        offset: isSameLog ? offset : 0,
        changedClusterMs: changedClusterMs + shiftMs,
        returns: returns && { ...returns, lastClusterMs: returns.lastClusterMs + shiftMs },
        ...rest,
      });
    }
  },
  commands: {
    'link.failed': { schema: linkFailedBody, apply: applyLinkFailed },
    'link.recovered': { schema: linkRecoveredBody, apply: applyLinkRecovered },
    'node.failedAlone': { schema: failedAloneBody, apply: applyFailedAlone },
    'site.checks': { schema: siteChecksBody, apply: applySiteChecks },
    'site.resolved': { schema: siteResolvedBody, apply: applySiteResolved },
  },
  onEvent(change: SiteChange, event) {
    const { catalog, state, index } = change;
    const { Kind, Node } = event;
    if (Kind === 'journal.lost') return onLostChanges(change, event);
    // The uptime history and the notifications look at a node again when its row is written.
    if (Kind.startsWith('maintenance.') && isSite(catalog.node(Node)))
      for (const node of membersOf(state, Node))
        catalog.putNode({ ...catalog.node(node)!, modifyIndex: index });
    return Kind === 'node.missing' ? onHostMissing(change, Node) : onHostEvent(change, event);
  },
  onCatalogChange(change: SiteChange, { nodeSettings, formerSites }) {
    const { catalog } = change;
    const retired = change.events.filter(({ Kind }) => Kind === 'node.retired').map(({ Node }) => Node);
    if (nodeSettings.length + formerSites.length + retired.length === 0) return;
    const sites = new Set(formerSites);
    let hasChanged = false;
    for (const node of [...nodeSettings, ...retired]) {
      const row = catalog.node(node);
      if (row?.remote === undefined) continue;
      if (addSiteOf(change, row)) hasChanged = true;
      sites.add(row.remote.site);
    }
    for (const site of sites) {
      if (removeUnusedSite(change, site)) hasChanged = true;
      if (updateSiteHealth(change, site)) hasChanged = true;
    }
    if (!hasChanged) return;
    change.markChanged('sites');
    // The changes that the other tables are about to receive were collected before the rows of the sites
    // changed.
    change.informTables();
  },
});
