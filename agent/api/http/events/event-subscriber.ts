import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { needsCatalog } from '../../../../proto/filter/event-filter.ts';
import { type EventView, eventView } from '../../../../proto/filter/event-view.ts';
import { compileSubscription } from '../../../../proto/filter/problem-ends.ts';
import type { StreamRecord } from '../../../../proto/schema/event.ts';
import { isRewind, positionOf } from '../../../../proto/schema/stream-position.ts';
import { type EventStreamRequest, followEvents } from '../../../link/servers/event-feed.ts';
import type { RouteContext } from '../route.ts';
import type { EventBatch } from './event-encoding.ts';
import type { EventFanOut, FanOutTarget } from './event-fan-out.ts';
import { isTrimmedStart } from './event-request.ts';
import type { EventSink } from './event-sinks.ts';

/**
 * Keepalive interval of an event stream. When nothing was sent for this long, the agent sends the subscriber
 * its current offset, to show that the connection still works.
 */
export const keepaliveMs = 15_000;
/**
 * After the filter has skipped this many events in a row, the agent tells the subscriber which offset the
 * stream has reached.
 */
const skippedMax = 1_000;

export interface SubscriberStart {
  readonly request: EventStreamRequest;
  /** Offset after which the stream starts. */
  readonly position: number;
  /** Last offset of the log when the request arrived. */
  readonly lastOffset: number;
  readonly logId: string;
}

type SubscriberContext = Pick<RouteContext, 'rpc' | 'clock'> & { readonly fanOut: EventFanOut };

export class EventSubscriber implements FanOutTarget {
  readonly #context: SubscriberContext;
  readonly #sink: EventSink;
  readonly #start: SubscriberStart;
  readonly #signal: AbortSignal;
  readonly #wantsAll: boolean;
  /**
   * The subscriber's filter, which this agent applies to the event feed that many subscribers share. Null if
   * the subscriber can never use the shared feed: either it reads with a cursor, or it filters by tags or
   * labels, which only the servers know.
   */
  readonly #view: EventView | null;
  /**
   * Offset after which the subscriber starts when it reads the event log directly from the servers. Null
   * means that it starts at the offset of its cursor, which the servers know.
   */
  #after: number | null;
  #position: number;
  #skipped = 0;
  #sentMs: number;
  /**
   * True after the event feed that many subscribers share has failed, or if the servers must judge a start
   * offset after the last event. This subscriber then reads the event log directly, and attaches to the
   * shared feed only after that read has delivered a record.
   */
  #mustReadDirectly: boolean;
  #onDetached: () => void = () => {};

  constructor(context: SubscriberContext, sink: EventSink, start: SubscriberStart, signal: AbortSignal) {
    const { filter, cursor, after } = start.request;
    this.#context = context;
    this.#sink = sink;
    this.#start = start;
    this.#signal = signal;
    this.#position = start.position;
    this.#mustReadDirectly = start.position > start.lastOffset;
    this.#after = cursor === undefined ? start.position : after;
    this.#wantsAll = Object.values(filter).every((part) => part !== true && !Object(part).length);
    const canAttach = cursor === undefined && !needsCatalog(filter);
    this.#view = canAttach
      ? eventView(
          filter,
          compileSubscription(filter, () => undefined),
        )
      : null;
    this.#sentMs = context.clock.nowMs();
  }

  get position(): number {
    return this.#position;
  }

  /**
   * Sends events to the client. Resolves when the client disconnects, the agent stops, or the servers reject
   * the request.
   */
  async run(): Promise<void> {
    const { request, logId } = this.#start;
    const { fanOut } = this.#context;
    fanOut.add(this);
    try {
      // Tell a client that named no offset where its stream starts, so that it can resume there after a
      // disconnect.
      if (request.after === null && request.cursor === undefined) this.#send({ Position: this.#position });
      let isOver = false;
      while (!isOver && !this.#signal.aborted) {
        if (!this.#mustReadDirectly && this.#isNearEnd() && fanOut.attach(this, logId))
          await this.#untilDetached();
        else isOver = await this.#catchUp();
        await this.#sink.drained();
      }
      if (this.#signal.aborted) this.#send(errorRecord(new ExpectedError('STOPPING')));
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.#send(errorRecord(error));
    } finally {
      fanOut.remove(this);
      this.#sink.end();
    }
  }

  receive(batch: EventBatch): boolean {
    const first = batch.records[0]!;
    if (this.#wantsAll && 'Offset' in first && first.Offset > this.#position) {
      for (const record of batch.records) this.#advance(record);
      this.#sentMs = this.#context.clock.nowMs();
      return this.#sink.writeBatch(batch);
    }
    let hasRoom = true;
    for (const record of batch.records) hasRoom = this.#receive(record) && hasRoom;
    return hasRoom;
  }

  onDetached(feedFailed: boolean): void {
    this.#mustReadDirectly = feedFailed;
    this.#onDetached();
  }

  onTick(nowMs: number): void {
    if (nowMs - this.#sentMs >= keepaliveMs && this.#sink.hasRoom) this.#send({ Position: this.#position });
  }

  #isNearEnd(): boolean {
    return this.#view !== null && this.#position >= this.#start.lastOffset;
  }

  #untilDetached(): Promise<void> {
    return new Promise((resolve) => {
      const done = () => {
        this.#signal.removeEventListener('abort', done);
        resolve();
      };
      this.#onDetached = done;
      this.#signal.addEventListener('abort', done, { once: true });
    });
  }

  /**
   * Reads the event log directly from the servers until this subscriber can attach to the shared feed.
   * Returns true if the servers have ended the read, which also ends the subscriber's stream.
   */
  async #catchUp(): Promise<boolean> {
    const { rpc, clock, fanOut } = this.#context;
    const { request, logId } = this.#start;
    const ports = { clock, signal: this.#signal, retryFromStart: true };
    const own = { ...request, after: this.#after, logId };
    for await (const record of followEvents(rpc, own, ports)) {
      const hasRoom = isTrimmedStart(request.after, record) ? this.#skip(record) : this.#send(record);
      if ('Error' in record) return true;
      if (!hasRoom) await this.#sink.drained();
      if (this.#signal.aborted) return false;
      this.#mustReadDirectly = false;
      if (this.#isNearEnd() && fanOut.hasCaughtUp(this, logId)) return false;
    }
    return true;
  }

  /** Handles one record of the shared feed. Records at or before this subscriber's position are ignored. */
  #receive(record: StreamRecord): boolean {
    if (positionOf(record, 0) <= this.#position && !isRewind(record)) return true;
    // A `Position` record in the shared feed means that the servers have skipped events that the token may
    // not read. Only remember the new offset here: `onTick` sends it to the client later.
    if ('Position' in record) return this.#skip(record);
    const shown = 'Offset' in record ? this.#view!(record) : record;
    return shown === null ? this.#skip(record) : this.#send(shown);
  }

  #advance(record: StreamRecord): void {
    this.#position = positionOf(record, this.#position);
    this.#after = this.#position;
  }

  #skip(record: StreamRecord): boolean {
    this.#advance(record);
    this.#skipped += 1;
    return this.#skipped < skippedMax || this.#send({ Position: this.#position });
  }

  #send(record: StreamRecord): boolean {
    if (!('Error' in record)) this.#advance(record);
    this.#skipped = 0;
    this.#sentMs = this.#context.clock.nowMs();
    return this.#sink.write(record);
  }
}

function errorRecord({ code, message }: ExpectedError): StreamRecord {
  return { Error: { Code: code, Message: message } };
}
