/**
 * The incident of a receiver that has read of a problem only in a warning about the servers. It lets that
 * receiver hear the end, and replaces no notification that its own routes send.
 */
import { hash } from 'node:crypto';
import type { Incident, ToldAlert } from '../../../state/fsm/notify/incidents.ts';

export function namedIncident(logId: string, receiver: string, told: ToldAlert): Incident {
  const { key, alert, notifiedClusterMs } = told;
  return {
    ...{ receiver, kind: 'single', lane: key, scope: '', hasEnded: false, number: 0, notifiedClusterMs },
    id: `${logId.slice(0, 8)}-${alert.offset}-${hash('sha256', key).slice(0, 8)}`,
    alerts: [{ ...told, number: 0, notifiesEnd: true }],
  };
}
