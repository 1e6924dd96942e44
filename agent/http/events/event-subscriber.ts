import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { compileEventFilter, needsCatalog } from '../../../proto/filter/event-filter.ts';
import type { HealthEvent, StreamRecord } from '../../../proto/schema/event.ts';
import { positionOf } from '../../../proto/schema/stream-position.ts';
import { type EventStreamRequest, followEvents } from '../../server-client/event-feed.ts';
import type { RouteContext } from '../route.ts';
import type { EventBatch } from './event-encoding.ts';
import type { EventFanOut, FanOutTarget } from './event-fan-out.ts';
import { isTrimmedStart } from './event-request.ts';
import type { EventSink } from './event-sinks.ts';

/** When nothing was sent for this long, the position is sent: the client sees that the connection works. */
export const keepaliveMs = 15_000;
/** After this number of events that the filter skipped, the position is sent. */
const skippedMax = 1_000;

export interface SubscriberStart {
  readonly request: EventStreamRequest;
  /** Offset before the first record. */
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
  /** Null if the servers have to filter (by tags or labels) or deliver (a cursor): it never attaches. */
  readonly #matches: ((event: HealthEvent) => boolean) | null;
  /** Where its own feed starts. Null: at the cursor, which the servers know. */
  #after: number | null;
  #position: number;
  #skipped = 0;
  #sentMs: number;
  /** After a failure of the shared feed, its own feed has to deliver something before it attaches again. */
  #feedFailed = false;
  #onDetached: () => void = () => {};

  constructor(context: SubscriberContext, sink: EventSink, start: SubscriberStart, signal: AbortSignal) {
    const { filter, cursor, after } = start.request;
    this.#context = context;
    this.#sink = sink;
    this.#start = start;
    this.#signal = signal;
    this.#position = start.position;
    this.#after = cursor === undefined ? start.position : after;
    this.#wantsAll = Object.values(filter).every((part) => part.length === 0);
    const canAttach = cursor === undefined && !needsCatalog(filter);
    this.#matches = canAttach ? compileEventFilter(filter, () => undefined) : null;
    this.#sentMs = context.clock.nowMs();
  }

  get position(): number {
    return this.#position;
  }

  /** Resolves when the client disconnects, the agent stops, or the log rejects the request. */
  async run(): Promise<void> {
    const { request, logId } = this.#start;
    const { fanOut } = this.#context;
    fanOut.add(this);
    try {
      // A client without an offset learns its start position, so that it can resume there.
      if (request.after === null && request.cursor === undefined) this.#send({ Position: this.#position });
      let isOver = false;
      while (!isOver && !this.#signal.aborted) {
        if (!this.#feedFailed && this.#isNearEnd() && fanOut.attach(this, logId)) await this.#untilDetached();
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
    this.#feedFailed = feedFailed;
    this.#onDetached();
  }

  onTick(nowMs: number): void {
    if (nowMs - this.#sentMs >= keepaliveMs && this.#sink.hasRoom) this.#send({ Position: this.#position });
  }

  #isNearEnd(): boolean {
    return this.#matches !== null && this.#position >= this.#start.lastOffset;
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

  /** Reads the log until this subscriber can attach. Returns true if its feed has ended with an error. */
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
      this.#feedFailed = false;
      if (this.#isNearEnd() && fanOut.hasCaughtUp(this, logId)) return false;
    }
    return true;
  }

  /** A record of the shared feed. It may be older than this subscriber's position. */
  #receive(record: StreamRecord): boolean {
    if (positionOf(record, 0) <= this.#position) return true;
    // The servers have skipped events that the token may not read. `onTick` sends the position.
    if ('Position' in record) return this.#skip(record);
    return 'Offset' in record && !this.#matches!(record) ? this.#skip(record) : this.#send(record);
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
