/** All tables. The state, the commands and the snapshot follow from this list. */

import { acknowledgementsTable } from './acknowledgements.ts';
import { aclTable } from './acl.ts';
import { appliedTable } from './applied.ts';
import { autopilotTable } from './autopilot.ts';
import { availabilityTable } from './availability.ts';
import { catalogTable } from './catalog.ts';
import { clusterTable } from './cluster.ts';
import { cursorsTable } from './cursors.ts';
import { enrollmentTable } from './enrollment.ts';
import { eventsTable } from './events.ts';
import { idempotencyTable } from './idempotency.ts';
import { keysTable } from './keys.ts';
import { linkKeyTable } from './link-key.ts';
import { nodeExitsTable } from './node-exits.ts';
import { notifyTable } from './notify.ts';
import { outagesTable } from './outages.ts';
import { problemsTable } from './problems.ts';
import { restoreTable } from './restore.ts';
import { serverWarningsTable } from './server-warnings.ts';
import { sessionsTable } from './sessions.ts';
import { silencesTable } from './silences.ts';

/** Tables are saved, are restored and get events in this order. */
export const tableList = [
  catalogTable,
  nodeExitsTable,
  eventsTable,
  cursorsTable,
  idempotencyTable,
  clusterTable,
  autopilotTable,
  aclTable,
  enrollmentTable,
  silencesTable,
  acknowledgementsTable,
  outagesTable,
  notifyTable,
  linkKeyTable,
  serverWarningsTable,
  // Before the problems, which forget at `node.left` that a node leaves for good.
  sessionsTable,
  keysTable,
  problemsTable,
  appliedTable,
  availabilityTable,
  restoreTable,
] as const;
