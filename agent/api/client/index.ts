/**
 * `rollcall/client`: reads the event log from any agent, in Node.js and in browsers.
 *
 *     import { connect } from 'rollcall/client';
 *     await connect(agents, { token }).handleAlerts(async (alert) => {
 *       if (alert.Kind === 'alert.opened') await open(alert.Evidence.ID, alert.Title);
 *       else if (alert.Kind === 'alert.resolved') await close(alert.Evidence.ID);
 *     }, { cursor: 'tickets' });
 *
 * If an agent fails, the client resumes at the next one, after the last received record. `events` yields all
 * kinds of events, and one gap record where events are missing, such as after a restored backup.
 *
 * With `cursor` the servers store the acknowledged offset. An event is acknowledged when the handler has
 * succeeded, or when a `for await` loop asks for the next record. So a program that crashes gets the same event
 * again: each event is handled **at least once**. If several programs use one cursor, one of them gets the
 * events. The next one takes over when the first has stopped, has not sent a request for 10 s, or has spent
 * five minutes on one event.
 */

export type { ConnectOptions } from './agent-list.ts';
export type { AlertHandler } from './alert-handler.ts';
export {
  type AlertOptions,
  Client,
  type HandleAlertsOptions,
  type ListenOptions,
  type OpenProblems,
  type ReadOptions,
} from './client.ts';
export { ConnectionError, RequestError } from './errors.ts';
export type {
  AbsenceEvidence,
  Alert,
  EventCause,
  EventKind,
  FailureEvidence,
  HealthEvent,
  LocalEvent,
  ProblemEvidence,
} from './event-types.ts';
export type { EventSelection } from './query.ts';
export type { Gap, GapRecord, PositionRecord } from './records.ts';
export { sampleAlert } from './sample-alert.ts';
export type { Snapshot, SnapshotCheck, SnapshotNode, SnapshotService } from './snapshot-types.ts';

import type { ConnectOptions } from './agent-list.ts';
import { Client } from './client.ts';

/**
 * Creates a client for one or more agents, given as URLs or as `HOST:PORT`. It connects only when reading
 * starts.
 */
export function connect(agents: string | readonly string[], options: ConnectOptions = {}): Client {
  return new Client([agents].flat(), options);
}
