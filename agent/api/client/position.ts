/** The position of a subscriber in the event log. */
import { type EventSelection, type Query, selectionQuery } from './query.ts';
import { type GapRecord, isRewind, type LogRecord, logChangedGap, offsetOf } from './records.ts';

export interface StartPosition extends EventSelection {
  /** Offset after which reading starts. With 0, it starts at the oldest event. */
  readonly after?: number;
  /**
   * Id of the event log to which `after` belongs (`client.log`). If the servers have started a new event log
   * since, a `Gap` record is yielded first.
   */
  readonly log?: string;
  /**
   * Name of a cursor, under which the servers store the offset that this subscriber has acknowledged. A new
   * cursor starts at `after`, or with the next event.
   */
  readonly cursor?: string;
  /**
   * How long an event may wait for `cursor` before the servers warn that this subscriber is stuck or gone: a
   * duration such as `26h`, or `never`. The servers store the value with the cursor. A new cursor has `5m`.
   */
  readonly warnAfter?: string;
}

export class ReadPosition {
  readonly #selection: Query;
  /**
   * Everything up to this offset was delivered; undefined until an agent has sent the current end of the log.
   */
  offset: number | undefined;
  /** Id of the event log to which the offset belongs; '' if unknown. */
  log: string;

  constructor(start: StartPosition, log: string) {
    this.offset = start.after;
    this.log = start.log ?? log;
    const cursor: Query =
      start.cursor === undefined ? [] : Object.entries({ cursor: start.cursor, confirms: '' });
    const warnAfter: Query = start.warnAfter === undefined ? [] : [['warn_after', start.warnAfter]];
    this.#selection = [...cursor, ...warnAfter, ...selectionQuery(start)];
  }

  query(): Query {
    if (this.offset === undefined) return this.#selection;
    const log: Query = this.log === '' ? [] : [['log', this.log]];
    return [['after', String(this.offset)], ...log, ...this.#selection];
  }

  /** Moves the position past `record`. Returns false if the record was already delivered. */
  advance(record: LogRecord): boolean {
    const before = isRewind(record) ? -1 : (this.offset ?? 0);
    const next = offsetOf(record);
    this.offset = Math.max(before, next);
    return 'Position' in record || next > before;
  }

  startNewLog(): GapRecord {
    const gap = logChangedGap(this.log);
    this.offset = 0;
    this.log = '';
    return gap;
  }
}
