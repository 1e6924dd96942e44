/** Reads the event log: `alerts` and `events` wait for new events, `read` ends with the newest one. */
import { AgentList, type ConnectOptions, LogChangedError } from './agent-list.ts';
import { Cursor } from './cursor.ts';
import type { CursorCommits } from './cursor-commits.ts';
import { ConnectionError, reasonOf } from './errors.ts';
import type { Alert, HealthEvent, LocalEvent, ProblemEvent } from './event-types.ts';
import { follow } from './follow.ts';
import { type OpenIds, withMissedEvents } from './follow-open.ts';
import { requireKnownOptions } from './options.ts';
import { ReadPosition, type StartPosition } from './position.ts';
import { type EventSelection, type Query, selectionOptions, selectionQuery } from './query.ts';
import { type KeepReceived, ReceivedProblems } from './received-problems.ts';
import {
  type GapRecord,
  isProblemEvent,
  isRewind,
  type LogRecord,
  type PositionRecord,
  parseRecord,
} from './records.ts';

/**
 * Options for following the event log. Without `after` and `cursor`, reading starts with the next new event.
 */
export interface ListenOptions extends StartPosition {
  /** An AbortSignal that stops reading. The `for await` loop then ends without an error. */
  readonly signal?: AbortSignal;
}

export interface AlertOptions extends Omit<ListenOptions, 'after' | 'log'> {
  /**
   * Returns the `Evidence.ID` of each alert that the program holds as open, such as those of its tickets. It
   * is called at the start, at a takeover of the cursor and after each gap. Each of these alerts gets its end,
   * and an open alert that the program lacks is yielded. Without it, a client with a cursor keeps its open alerts
   * in `~/.local/state/rollcall/cursors`.
   */
  readonly open?: OpenIds;
}

export interface ReadOptions extends Omit<ListenOptions, 'cursor' | 'warnAfter'> {
  /** Number of newest events to read. Use it instead of `after`. */
  readonly last?: number;
}

/** The problems that are open at one offset of the event log. */
export interface OpenProblems {
  /**
   * The `problem.opened` event of each problem, oldest first, with its current `To`, `Output` and
   * `Suppressed`.
   */
  readonly events: readonly ProblemEvent[];
  /** Pass `after` and `log` to `Client.events` to get every later change. */
  readonly after: number;
  readonly log: string;
}

type LocalRecord = LocalEvent | GapRecord | PositionRecord;

const filterOptions = [...selectionOptions, 'signal'];
const listenOptions = [...filterOptions, 'after', 'log', 'cursor', 'warnAfter'];

const connectionLost: GapRecord = {
  Gap: { From: 0, To: 0, Reason: 'the connection was lost, events in between are missing' },
};

export class Client {
  readonly #agents: AgentList;
  readonly #options: ConnectOptions;
  readonly #keepReceived: KeepReceived | undefined;
  #log = '';

  constructor(agents: readonly string[], options: ConnectOptions, keepReceived?: KeepReceived) {
    this.#keepReceived = keepReceived;
    this.#agents = new AgentList(agents, options);
    this.#options = options;
  }

  /** Id of the event log to which the offsets belong; '' before the first response. */
  get log(): string {
    return this.#log;
  }

  /**
   * Yields the alerts that are open, and then the beginning, the changes and the end of each alert. A cursor
   * gets the open alerts only once. Each yielded alert gets its end, also if events are missing. An alert can
   * be repeated after a crash, and an id can open again after its end.
   *
   * Reconnects until the AbortSignal in the options aborts. Throws `RequestError` if the request is invalid,
   * or if the token is refused or may read nothing, and `TypeError` for an unknown option.
   */
  async *alerts(options: AlertOptions = {}): AsyncGenerator<Alert, void, undefined> {
    requireKnownOptions('alerts', options, [...filterOptions, 'cursor', 'warnAfter', 'open']);
    const kinds = options.kinds?.length ? [options.kinds].flat() : ['alert.*'];
    const other = kinds.find((kind) => !kind.startsWith('alert.'));
    if (other !== undefined)
      throw new TypeError(`alerts() has no events of the kind ${other}. Use events().`);
    for await (const record of this.recordsFromOpen({ ...options, kinds }))
      if (isProblemEvent(record)) yield { ...record, Title: record.Title ?? record.Output } as Alert;
  }

  /** @internal The records behind `alerts` and `rollcall events --open --follow`. */
  async *recordsFromOpen(
    options: AlertOptions,
    keepReceived = this.#keepReceived,
  ): AsyncGenerator<LogRecord, void, undefined> {
    const { cursor: name, warnAfter: _warnAfter, open, ...selection } = options;
    const cursor = this.#cursorOf(options);
    const received = new ReceivedProblems();
    const records = this.#records(options, cursor?.commits, cursor !== undefined);
    const subscriber = {
      name: `${options.kinds ?? ''} ${name}`,
      agents: this.#agents.name,
      log: () => this.#log,
      report: (message: string) => this.#agents.report(message, ''),
    };
    const keep = cursor && !open && keepReceived ? () => keepReceived(received, subscriber) : undefined;
    yield* withMissedEvents(records, { client: this, selection, received, cursor, open, keep });
  }

  /**
   * Yields events in order, and a `Gap` record where events are missing. Reconnects until the AbortSignal in
   * the options aborts. Throws `RequestError` if the request is invalid.
   */
  async *events(options: ListenOptions = {}): AsyncGenerator<HealthEvent | GapRecord, void, undefined> {
    requireKnownOptions('events', options, listenOptions);
    for await (const record of this.records(options)) if (!('Position' in record)) yield record;
  }

  /**
   * Yields the same as `events`, plus `Position` records, which say up to which offset a filtered stream has
   * read.
   */
  async *records(options: ListenOptions = {}): AsyncGenerator<LogRecord, void, undefined> {
    requireKnownOptions('records', options, listenOptions);
    yield* this.#records(options, this.#cursorOf(options)?.commits, false);
  }

  async *#records(
    options: ListenOptions,
    commits: CursorCommits | undefined,
    opens: boolean,
  ): AsyncGenerator<LogRecord, void, undefined> {
    const { signal } = options;
    const position = new ReadPosition(options, this.#log);
    // A subscriber that waits for the cursor has no position. With one, the leader would take it for the
    // subscriber that had the cursor before an election.
    let isWaiting = opens;
    const begin = (start: number | undefined) => {
      position.offset ??= start;
      commits?.begin(position.offset ?? 0, options.after === undefined);
    };
    const onOpen = (headers: Headers) => {
      this.#noteLog(position, headers);
      const start = headers.get('x-rollcall-offset');
      if (!isWaiting) begin(start === null ? undefined : Number(start));
    };
    async function* afterWait(stream: AsyncIterable<LogRecord>) {
      for await (const record of stream) {
        if (isWaiting && 'Position' in record && !record.Takeover) continue;
        if (isWaiting) begin('Position' in record ? record.Position : undefined);
        isWaiting = false;
        yield record;
      }
    }
    const { retryMsMax } = this.#options;
    try {
      while (!signal?.aborted) {
        const query = (): Query => (opens ? [...position.query(), ['open', '']] : position.query());
        const stream = follow<LogRecord>(this.#agents, '/v1/events/stream', query, {
          signal,
          retryMsMax,
          onOpen,
        });
        try {
          yield* deliver(afterWait(stream), position, commits);
        } catch (error) {
          if (!(error instanceof LogChangedError)) throw error;
          commits?.reset();
          yield position.startNewLog();
        }
      }
    } finally {
      await commits?.end();
    }
  }

  /**
   * Yields the events up to the current end of the log. Without `after` and `last`, it starts at the oldest
   * event. Throws `RequestError` for an invalid request or if the agents reach no server, and
   * `ConnectionError` if no agent responds.
   */
  async *read(options: ReadOptions = {}): AsyncGenerator<HealthEvent | GapRecord, void, undefined> {
    requireKnownOptions('read', options, [...filterOptions, 'after', 'log', 'last']);
    const { last, signal } = options;
    const position = new ReadPosition(options, this.#log);
    if (last === undefined) position.offset ??= 0;
    const logEnd = new ReadPosition({}, '');
    for (const record of await this.#page([['limit', '1']], logEnd, signal)) logEnd.advance(record);
    let isOver = false;
    while (!isOver && !signal?.aborted) {
      const from = position.offset;
      const isFirst = last !== undefined && from === undefined;
      const query: Query = isFirst ? [['last', String(last)], ...position.query()] : position.query();
      try {
        for (const record of await this.#page(query, position, signal))
          if (position.advance(record) && !('Position' in record)) yield record;
        isOver = position.offset === from || (position.offset ?? 0) >= (logEnd.offset ?? 0);
      } catch (error) {
        if (!(error instanceof LogChangedError)) throw error;
        yield position.startNewLog();
      }
    }
  }

  /**
   * Returns the open problems that match the selection, and the position from which to follow them. Throws
   * `RequestError` for an invalid request or if the servers have no leader, and `ConnectionError` if no agent
   * responds.
   */
  async openProblems(
    options: EventSelection & { readonly signal?: AbortSignal } = {},
  ): Promise<OpenProblems> {
    requireKnownOptions('openProblems', options, filterOptions);
    const position = new ReadPosition({}, '');
    const records = await this.#page(
      selectionQuery(options),
      position,
      options.signal,
      '/v1/events/problems',
    );
    const last = records.at(-1);
    if (last === undefined || !('Position' in last)) throw new ConnectionError('the response is incomplete');
    return {
      events: records.filter(isProblemEvent),
      after: last.Position,
      log: position.log,
    };
  }

  /**
   * Yields new events that the agent receives by gossip; needs no servers. Yields a gap after a lost
   * connection.
   */
  async *localEvents(
    options: EventSelection & { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<LocalRecord, void, undefined> {
    requireKnownOptions('localEvents', options, filterOptions);
    const query = selectionQuery(options);
    let opened = 0;
    const stream = follow<LocalRecord>(this.#agents, '/v1/events/local/stream', () => query, {
      signal: options.signal,
      retryMsMax: this.#options.retryMsMax,
      onOpen: () => {
        opened += 1;
      },
    });
    let reported = 1;
    for await (const record of stream) {
      if (opened > reported) yield connectionLost;
      reported = opened;
      yield record;
    }
  }

  #cursorOf({ cursor, warnAfter }: StartPosition): Cursor | undefined {
    return cursor === undefined ? undefined : new Cursor(this.#agents, cursor, warnAfter);
  }

  #noteLog(position: ReadPosition, headers: Headers): void {
    position.log = headers.get('x-rollcall-log') ?? position.log;
    this.#log = position.log;
  }

  /**
   * Fetches one page of `/v1/events`. Its last record is a `Position` record with the offset to continue
   * from. Tries the next agent if a response is incomplete.
   */
  async #page(
    query: Query,
    position: ReadPosition,
    signal: AbortSignal | undefined,
    path = '/v1/events',
  ): Promise<LogRecord[]> {
    for (let attempt = 1; ; attempt++) {
      const { headers, lines } = await this.#agents.open(path, query, signal);
      this.#noteLog(position, headers);
      const records: LogRecord[] = [];
      try {
        for await (const line of lines) records.push(parseRecord<LogRecord>(line));
        return records;
      } catch (error) {
        this.#agents.useNext(error);
        if (attempt >= this.#agents.count) throw new ConnectionError(reasonOf(error), { cause: error });
      }
    }
  }
}

/**
 * Yields records to the consumer, and acknowledges each record when the consumer asks for the next. It ends
 * early if the process was paused so long that another subscriber may have taken over the cursor. The caller
 * must then request the remaining records again.
 */
async function* deliver(
  records: AsyncIterable<LogRecord>,
  position: ReadPosition,
  commits: CursorCommits | undefined,
): AsyncGenerator<LogRecord, void, undefined> {
  for await (const record of records) {
    if (commits?.wasPaused) return;
    if (!position.advance(record)) continue;
    const offset = position.offset ?? 0;
    if (isRewind(record)) {
      commits?.reset();
      commits?.begin(offset);
    }
    commits?.deliver(offset);
    yield record;
    commits?.markHandled(offset);
  }
}
