/**
 * `rollcall/client`: reads the event log from any agent, in Node.js and in browsers.
 *
 *     import { connect } from 'rollcall/client';
 *     const client = connect(['http://10.0.0.1:8500', 'http://10.0.0.2:8500']);
 *     for await (const record of client.events({ cursor: 'pager', kinds: ['problem.*'] })) {
 *       if ('Gap' in record) console.warn('events are missing:', record.Gap.Reason);
 *       else await page(record);
 *     }
 *
 * If an agent fails, the client resumes at the next one, after the last received record. Missing events, such
 * as after a restored snapshot, are one gap record; later events follow.
 *
 * With `cursor` the servers store the acknowledged offset. An event is acknowledged when the loop asks for
 * the next record, so a program that stops or throws gets the same event again: each event is handled **at
 * least once**. If several programs use one cursor, one of them gets the events. The next one takes over when
 * the first has stopped or has not sent a request for 10 s.
 */

export type { EventCause, EventKind, HealthEvent, ProblemEvidence } from '../../../proto/schema/event.ts';
export type { LocalEvent } from '../../../proto/schema/local-event.ts';
export type { ConnectOptions } from './agent-list.ts';
export { Client, type ListenOptions, type OpenProblems, type ReadOptions } from './client.ts';
export { ConnectionError, RequestError } from './errors.ts';
export type { EventSelection } from './query.ts';
export type { Gap, GapRecord, PositionRecord } from './records.ts';

import type { ConnectOptions } from './agent-list.ts';
import { Client } from './client.ts';

/**
 * Creates a client for one or more agents, given as URLs or as `HOST:PORT`. It connects only when reading
 * starts.
 */
export function connect(agents: string | readonly string[], options: ConnectOptions = {}): Client {
  return new Client([agents].flat(), options);
}
