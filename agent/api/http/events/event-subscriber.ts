import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { needsCatalog } from '../../../../proto/filter/event-filter.ts';
import { type PageOrMessage, pageAfter } from '../../../../proto/rpc/event-page.ts';
import type { EventFilter } from '../../../../proto/rpc/rpc.ts';
import type { StreamMessage } from '../../../../proto/schema/event.ts';
import { isRewind, keepaliveMs, positionOf, skippedMax } from '../../../../proto/schema/stream-position.ts';
import { type EventStreamRequest, followEvents } from '../../../link/servers/event-feed.ts';
import type { RouteContext } from '../route.ts';
import type { EventFanOut, FanOutTarget } from './event-fan-out.ts';
import { isTrimmedStart } from './event-request.ts';
import type { EventSink } from './event-sinks.ts';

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
  /**
   * Whether the subscriber can use the event feed that many subscribers share. It cannot if it reads with a
   * cursor, or if it filters by site, tag or label: for old events, only the servers' catalog has these.
   */
  readonly #canAttach: boolean;
  /**
   * Offset after which the subscriber starts when it reads the event log directly from the servers. Null
   * means that it starts at the offset of its cursor, which the servers know.
   */
  #after: number | null;
  #position: number;
  /** The position that the client knows. */
  #sentPosition: number;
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
    this.#position = this.#sentPosition = start.position;
    this.#mustReadDirectly = start.position > start.lastOffset;
    this.#after = cursor === undefined ? start.position : after;
    this.#canAttach = cursor === undefined && !needsCatalog(filter);
    this.#sentMs = context.clock.nowMs();
  }

  get filter(): EventFilter {
    return this.#start.request.filter;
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

  /** What lies at or before this subscriber's position is ignored. */
  receive(item: PageOrMessage): boolean {
    if (positionOf(item, 0) <= this.#position && !isRewind(item)) return true;
    return this.#send('Lines' in item ? pageAfter(item, this.#position)! : item);
  }

  onPosition(Position: number): void {
    this.#advance({ Position });
  }

  onDetached(feedFailed: boolean): void {
    this.#mustReadDirectly = feedFailed;
    this.#onDetached();
  }

  onTick(nowMs: number): void {
    const isQuiet = nowMs - this.#sentMs >= keepaliveMs || this.#position - this.#sentPosition >= skippedMax;
    if (isQuiet && this.#sink.hasRoom) this.#send({ Position: this.#position });
  }

  #isNearEnd(): boolean {
    return this.#canAttach && this.#position >= this.#start.lastOffset;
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
      if (isTrimmedStart(request.after, record)) this.#advance(record);
      else this.#send(record);
      if ('Error' in record) return true;
      if (!this.#sink.hasRoom) await this.#sink.drained();
      if (this.#signal.aborted) return false;
      this.#mustReadDirectly = false;
      if (this.#isNearEnd() && fanOut.hasCaughtUp(this, logId)) return false;
    }
    return true;
  }

  #advance(item: PageOrMessage): void {
    this.#position = positionOf(item, this.#position);
    this.#after = this.#position;
  }

  #send(item: PageOrMessage): boolean {
    if (!('Error' in item)) this.#advance(item);
    this.#sentPosition = this.#position;
    this.#sentMs = this.#context.clock.nowMs();
    return this.#sink.write(item);
  }
}

function errorRecord({ code, message }: ExpectedError): StreamMessage {
  return { Error: { Code: code, Message: message } };
}
