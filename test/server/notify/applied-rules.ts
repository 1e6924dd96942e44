import { callLeader } from '../../sim/system/applying.ts';
import type { WholeSystem } from '../../sim/system/cluster.ts';
import { notifySettings } from '../../sim/system/receivers.ts';

export const steady = notifySettings.receivers![0]!;
export const noRules = { receivers: [], routes: [], heartbeat: undefined };
export const apply = (system: WholeSystem, notify: unknown, prune = false) =>
  callLeader(system, 'fleet.put', {
    definitions: [],
    notify: JSON.stringify(notify),
    prune,
    dryRun: false,
    by: '',
  });
