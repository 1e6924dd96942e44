/**
 * `rollcall/client`: reads the event log from any agent, in Node.js and in browsers.
 *
 *     import { connect } from 'rollcall/client';
 *     for await (const alert of connect(agents, { token }).alerts({ cursor: 'tickets' })) {
 *       if (alert.Kind === 'alert.opened') await open(alert.Evidence.ID, alert.Title);
 *       else if (alert.Kind === 'alert.resolved') await close(alert.Evidence.ID);
 *     }
 *
 * If an agent fails, the client resumes at the next one, after the last received record. `events` yields all
 * kinds of events, and one gap record where events are missing, such as after a restored backup.
 *
 * With `cursor` the servers store the acknowledged offset. An event is acknowledged when the loop asks for
 * the next record, so a program that stops or throws gets the same event again: each event is handled **at
 * least once**. If several programs use one cursor, one of them gets the events. The next one takes over when
 * the first has stopped or has not sent a request for 10 s.
 */

export type { ConnectOptions } from './agent-list.ts';
export {
  type AlertOptions,
  Client,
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

import type { ConnectOptions } from './agent-list.ts';
import { Client } from './client.ts';

/**
 * Creates a client for one or more agents, given as URLs or as `HOST:PORT`. It connects only when reading
 * starts.
 */
export function connect(agents: string | readonly string[], options: ConnectOptions = {}): Client {
  return new Client([agents].flat(), options);
}
