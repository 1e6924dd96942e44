/** Reads the event log: `alerts` and `events` wait for new events, `read` ends with the newest one. */
import { AgentList, type ConnectOptions, LogChangedError } from './agent-list.ts';
import { type AlertHandler, callHandler, type HandlerOptions, parseHandlerOptions } from './alert-handler.ts';
import { Cursor } from './cursor.ts';
import { ConnectionError, RequestError } from './errors.ts';
import type { Alert, HealthEvent, LocalEvent, ProblemEvent } from './event-types.ts';
import { follow } from './follow.ts';
import { type OpenIds, withMissedEvents } from './follow-open.ts';
import { requireKnownOptions } from './options.ts';
import { ReadPosition, type StartPosition } from './position.ts';
import { type EventSelection, type Query, selectionOptions, selectionQuery } from './query.ts';
import { type KeepReceived, ReceivedProblems } from './received-problems.ts';
import { type GapRecord, isProblemEvent, type LogRecord, type PositionRecord } from './records.ts';
import { readObject, readRecords } from './response-body.ts';
import { Retries } from './retries.ts';
import type { Snapshot, SnapshotResponse } from './snapshot-types.ts';
import { type SubscriptionOptions, subscribe } from './subscription.ts';

/**
 * Options for following the event log. Without `after` and `cursor`, reading starts with the next new event.
 */
export interface ListenOptions extends StartPosition {
  /**
   * An AbortSignal that stops reading. The `for await` loop then ends without an error. A running turn of the
   * loop keeps the cursor, and its event is acknowledged if it ends normally.
   */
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

export interface HandleAlertsOptions extends AlertOptions, HandlerOptions {}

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
const alertOptions = [...filterOptions, 'cursor', 'warnAfter', 'open'];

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
    requireKnownOptions('alerts', options, alertOptions);
    for await (const record of this.recordsFromOpen(withAlertKinds(options), this.cursorOf(options)))
      if (isProblemEvent(record)) yield alertOf(record);
  }

  /**
   * Calls `handler` for each alert of `alerts`, one after the other. A call that throws or exceeds `timeout`
   * is repeated with growing pauses, while later alerts wait.
   *
   * When the AbortSignal in the options aborts, a running call may finish. Its alert is acknowledged if it
   * succeeds, and then the promise resolves. Rejects with the errors that `alerts` throws.
   */
  async handleAlerts(handler: AlertHandler, options: HandleAlertsOptions = {}): Promise<void> {
    if (typeof handler !== 'function')
      throw new TypeError('handleAlerts() needs a function, and then options.');
    requireKnownOptions('handleAlerts', options, [...alertOptions, 'timeout', 'attempts']);
    const { timeout: _timeout, attempts: _attempts, ...others } = options;
    const { timeoutMs, attempts } = parseHandlerOptions(options);
    const cursor = this.cursorOf(options);
    const retries = new Retries({
      subject: 'the handler',
      attempts,
      signal: options.signal,
      cursor,
      report: (_level, text) => this.#agents.warn(text),
    });
    for await (const record of this.recordsFromOpen(withAlertKinds(others), cursor)) {
      if (!isProblemEvent(record)) continue;
      const attempt = () => callHandler(handler, alertOf(record), timeoutMs);
      if (!(await retries.run(`event ${record.Offset}`, attempt))) break;
    }
  }

  /**
   * Yields events in order, and a `Gap` record where events are missing. Reconnects until the AbortSignal in
   * the options aborts. Throws `RequestError` if the request is invalid.
   */
  events(options: ListenOptions = {}): AsyncGenerator<HealthEvent | GapRecord, void, undefined> {
    const records = subscribe(() => {
      requireKnownOptions('events', options, listenOptions);
      return { ...this.#subscriptionOf(options, this.cursorOf(options)), positions: false };
    });
    return records as AsyncGenerator<HealthEvent | GapRecord, void, undefined>;
  }

  /**
   * Yields the same as `events`, plus `Position` records, which say up to which offset a filtered stream has
   * read.
   */
  records(options: ListenOptions = {}): AsyncGenerator<LogRecord, void, undefined> {
    return this.recordsWith(options, this.cursorOf(options));
  }

  /** @internal The cursor of one subscription, which `Retries` needs too. */
  cursorOf({ cursor, warnAfter }: StartPosition): Cursor | undefined {
    return cursor === undefined ? undefined : new Cursor(this.#agents, cursor, warnAfter);
  }

  /** @internal `records`, with the result of `cursorOf`. */
  recordsWith(
    options: ListenOptions,
    cursor: Cursor | undefined,
  ): AsyncGenerator<LogRecord, void, undefined> {
    return subscribe(() => {
      requireKnownOptions('records', options, listenOptions);
      return this.#subscriptionOf(options, cursor);
    });
  }

  /** @internal The records behind `alerts` and `rollcall events --open --follow`. */
  recordsFromOpen(
    options: AlertOptions,
    cursor: Cursor | undefined,
    keepReceived = this.#keepReceived,
  ): AsyncGenerator<LogRecord, void, undefined> {
    const { cursor: name, warnAfter: _warnAfter, open, ...selection } = options;
    const received = new ReceivedProblems();
    const records = subscribe(() => ({
      ...this.#subscriptionOf(options, cursor),
      opens: cursor !== undefined,
    }));
    const subscriber = {
      name: `${options.kinds ?? ''} ${name}`,
      agents: this.#agents.name,
      log: () => this.#log,
      report: (message: string) => this.#agents.warn(message),
    };
    const keep = cursor && !open && keepReceived ? () => keepReceived(received, subscriber) : undefined;
    return withMissedEvents(records, { client: this, selection, received, cursor, open, keep });
  }

  #subscriptionOf(options: ListenOptions, cursor: Cursor | undefined): SubscriptionOptions {
    const position = new ReadPosition(options, this.#log);
    return {
      agents: this.#agents,
      position,
      cursor,
      opens: false,
      positions: true,
      signal: options.signal,
      retryMsMax: this.#options.retryMsMax,
      onOpen: (headers) => this.#noteLog(position, headers),
    };
  }

  /**
   * Yields the events up to the current end of the log. Without `after` and `last`, it starts at the oldest
   * event. Throws `RequestError` for an invalid request or if no running server has the next event, and
   * `ConnectionError` if no agent responds.
   */
  async *read(options: ReadOptions = {}): AsyncGenerator<HealthEvent | GapRecord, void, undefined> {
    requireKnownOptions('read', options, [...filterOptions, 'after', 'log', 'last']);
    const { last, signal } = options;
    const position = new ReadPosition(options, this.#log);
    if (last === undefined) position.offset ??= 0;
    let end = await this.#logEnd(signal);
    let [isOver, hasStalled] = [false, false];
    while (!isOver && !signal?.aborted) {
      const from = position.offset;
      const isFirst = last !== undefined && from === undefined;
      const query: Query = isFirst ? [['last', String(last)], ...position.query()] : position.query();
      try {
        for (const record of await this.#page(query, position, signal))
          if (position.advance(record) && !('Position' in record)) yield record;
        const at = position.offset ?? 0;
        const isStalled = at < end && position.offset === from && !signal?.aborted;
        // One empty page proves nothing: an agent may have stopped, or turned to a server whose log ends earlier.
        if (isStalled) end = await this.#logEnd(signal);
        isOver = at >= end;
        if (isStalled && hasStalled && !isOver)
          throw new RequestError(503, `no running server has event ${at + 1}: see \`rollcall problems\``);
        hasStalled = isStalled;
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
   * Returns the nodes, services and checks that match the selection, and the position from which to follow
   * them. Throws like `openProblems`.
   */
  async snapshot(options: EventSelection & { readonly signal?: AbortSignal } = {}): Promise<Snapshot> {
    requireKnownOptions('snapshot', options, filterOptions);
    const query = selectionQuery(options);
    const state = await this.#agents.read('/v1/events/snapshot', query, options.signal, ({ body }) =>
      readObject<SnapshotResponse>(body),
    );
    this.#log = state.Log;
    return { ...state, after: state.Offset, log: state.Log };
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
    for await (const records of stream) {
      if (opened > reported) yield connectionLost;
      reported = opened;
      for (const record of records) {
        if (options.signal?.aborted) return;
        yield record;
      }
    }
  }

  #noteLog(position: ReadPosition, headers: Headers): void {
    position.log = headers.get('x-rollcall-log') ?? position.log;
    this.#log = position.log;
  }

  async #logEnd(signal: AbortSignal | undefined): Promise<number> {
    const end = new ReadPosition({}, '');
    for (const record of await this.#page([['limit', '1']], end, signal)) end.advance(record);
    return end.offset ?? 0;
  }

  /** Fetches one page of `/v1/events`. Its last record is a `Position` record with the offset to continue from. */
  #page(
    query: Query,
    position: ReadPosition,
    signal: AbortSignal | undefined,
    path = '/v1/events',
  ): Promise<LogRecord[]> {
    return this.#agents.read(path, query, signal, async ({ headers, body }) => {
      this.#noteLog(position, headers);
      const parts: LogRecord[][] = [];
      for await (const records of readRecords<LogRecord>(body)) parts.push(records);
      return parts.flat();
    });
  }
}

function withAlertKinds(options: AlertOptions): AlertOptions {
  const kinds = options.kinds?.length ? [options.kinds].flat() : ['alert.*'];
  const other = kinds.find((kind) => !kind.startsWith('alert.'));
  if (other !== undefined) throw new TypeError(`Alerts have no events of the kind ${other}. Use events().`);
  return { ...options, kinds };
}

function alertOf(event: ProblemEvent): Alert {
  return { ...event, Title: event.Title ?? event.Output } as Alert;
}
