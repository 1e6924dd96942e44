/**
 * From level 8 (release 2.0) to level 9 (release 2.1). Events get a `Scope`, and each service and check that
 * comes or goes gets an event of its own. The results that the servers decide get their cause.
 */

import { listAllSites, listedSiteOf, scopeOfEvent, tellNewSites } from '../fsm/catalog/listed-nodes.ts';
import { isListed, keepMaintenance } from '../fsm/catalog/listed-rows.ts';
import { logOnly } from '../fsm/change.ts';
import { siteOrMetaOf } from '../fsm/site-members.ts';
import { acknowledgements } from './level-9-acknowledgements.ts';
import { causes } from './level-9-causes.ts';
import { choices } from './level-9-choices.ts';
import { dependents } from './level-9-dependents.ts';
import { health } from './level-9-health.ts';
import { pruned } from './level-9-pruned.ts';
import { receipts } from './level-9-receipts.ts';
import { secrets } from './level-9-secrets.ts';
import { silenceEvents } from './level-9-silence-events.ts';
import { snapshots } from './level-9-snapshots.ts';
import { times } from './level-9-times.ts';
import { uplink } from './level-9-uplink.ts';
import { zones } from './level-9-zones.ts';
import { type Step, was } from './step.ts';

const parts = [
  acknowledgements,
  causes,
  choices,
  dependents,
  health,
  pruned,
  receipts,
  secrets,
  silenceEvents,
  snapshots,
  times,
  uplink,
  zones,
];

export const level9: Step = {
  level: 9,
  formerRules: [
    was(scopeOfEvent, () => undefined),
    // Rows went with their node or service, and got other labels, tags and sites, without an event.
    was(logOnly, () => {}),
    was(keepMaintenance, () => {}),
    // A check could be added before its service.
    was(isListed, () => true),
    // Sites were looked up whenever they were needed.
    was(listedSiteOf, siteOrMetaOf),
    was(listAllSites, () => {}),
    was(tellNewSites, () => {}),
    ...parts.flatMap((part) => part.formerRules),
  ],
  migrate(state) {
    listAllSites(state);
    for (const part of parts) part.migrate?.(state);
  },
};
