/**
 * Lists all tables of the state machine. The state, the set of commands and the snapshot format are derived
 * from this list.
 */

import { aclTable } from './acl/table.ts';
import { prunedTable } from './applied/pruned-table.ts';
import { receiverChoicesTable } from './applied/receiver-choices.ts';
import { appliedTable } from './applied/table.ts';
import { zonesTable } from './applied/zones.ts';
import { responseTimesTable } from './availability/response-times.ts';
import { availabilityTable } from './availability/table.ts';
import { listedNodesTable } from './catalog/listed-nodes.ts';
import { maintenanceLimitsTable } from './catalog/maintenance-limits.ts';
import { nodeExitsTable } from './catalog/node-exits.ts';
import { restartsTable } from './catalog/restarts.ts';
import { catalogTable } from './catalog/table.ts';
import { turnsTable } from './catalog/turns.ts';
import { autopilotTable } from './cluster/autopilot.ts';
import { clockTable } from './cluster/clock.ts';
import { idempotencyTable } from './cluster/idempotency.ts';
import { serverWarningsTable } from './cluster/server-warnings.ts';
import { clusterTable } from './cluster/table.ts';
import { timezoneTable } from './cluster/timezone.ts';
import { enrollmentTable } from './enrollment/table.ts';
import { cursorsTable } from './events/cursors.ts';
import { skippedIndexesTable } from './events/skipped-indexes.ts';
import { eventsTable } from './events/table.ts';
import { sessionsTable } from './kv/sessions-table.ts';
import { keysTable } from './kv/table.ts';
import { lostContactTable } from './liveness/lost-contact.ts';
import { outagesTable } from './liveness/outages.ts';
import { customerNoticesTable } from './notify/customer-notices.ts';
import { linkKeyTable } from './notify/link-key.ts';
import { messageSettingsTable } from './notify/message-settings.ts';
import { notifyTable } from './notify/table.ts';
import { acknowledgementsTable } from './problems/acknowledgements.ts';
import { problemsTable } from './problems/table.ts';
import { restoreTable } from './restore-table.ts';
import { silencesTable } from './silences/table.ts';
import { sitesTable } from './sites/table.ts';

/** The tables in the order in which they are saved, restored and told about events. */
export const tableList = [
  catalogTable,
  nodeExitsTable,
  restartsTable,
  lostContactTable,
  // This table adds and removes the rows of sites, so it comes before all other tables that follow the
  // catalog.
  sitesTable,
  eventsTable,
  skippedIndexesTable,
  cursorsTable,
  idempotencyTable,
  clusterTable,
  clockTable,
  timezoneTable,
  autopilotTable,
  aclTable,
  enrollmentTable,
  silencesTable,
  customerNoticesTable,
  acknowledgementsTable,
  outagesTable,
  notifyTable,
  linkKeyTable,
  messageSettingsTable,
  serverWarningsTable,
  // The sessions table must come before the problems table. Both handle `node.left`, and the sessions table
  // needs `retiringNodes` (the nodes that are leaving for good) before the problems table removes the node
  // from it.
  sessionsTable,
  keysTable,
  problemsTable,
  appliedTable,
  zonesTable,
  receiverChoicesTable,
  // This table comes after the applied definitions, because a restore erases the rows of those that are back.
  prunedTable,
  // This table comes after the problems table, which decides whether a removed node is expected back.
  maintenanceLimitsTable,
  turnsTable,
  availabilityTable,
  responseTimesTable,
  restoreTable,
  // This table comes last, because it tells subscribers what the other tables have decided about a node.
  listedNodesTable,
] as const;
