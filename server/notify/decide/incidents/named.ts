/**
 * The incident of a receiver that has read of a problem only in a warning about the servers. It lets that
 * receiver hear the end, and replaces no notification that its own routes send.
 */
import { hash } from 'node:crypto';
import type { Incident, ToldAlert } from '../../../state/fsm/notify/incidents.ts';

export function namedIncident(logId: string, receiver: string, told: ToldAlert): Incident {
  const { key, alert, notifiedClusterMs } = told;
  // A problem can return and be named again. With the same id, its second end would have the key of the first.
  const outage = hash('sha256', `${key} ${alert.sinceWallMs}`).slice(0, 8);
  return {
    ...{ receiver, kind: 'single', lane: key, scope: '', hasEnded: false, number: 0, notifiedClusterMs },
    id: `${logId.slice(0, 8)}-${alert.offset}-${outage}`,
    alerts: [{ ...told, number: 0, notifiesEnd: true }],
  };
}
