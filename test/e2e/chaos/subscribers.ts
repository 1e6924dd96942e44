/** A subscriber for each way to read events. Each one resumes after a lost connection. */
import { setTimeout as pause } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { connect } from '../../../agent/api/client/index.ts';
import { readLines } from '../../../agent/api/client/response-body.ts';
import type { HealthEvent, StreamRecord } from '../../../proto/schema/event.ts';

const retryMs = 100;
/** A stopped server never responds. */
const idleTimeoutMs = 20_000;

export abstract class Subscriber {
  readonly name: string;
  /** All received events in order. */
  readonly events: HealthEvent[] = [];
  /** Gaps and rejected requests: there must be none. */
  readonly problems: string[] = [];
  protected readonly base: string;
  protected readonly abort = new AbortController();
  protected position = 0;
  #running: Promise<void> | undefined;

  constructor(name: string, address: string) {
    this.name = name;
    this.base = `http://${address}`;
  }

  start(): void {
    this.#running = this.#read();
  }

  async stop(): Promise<void> {
    this.abort.abort();
    await this.#running;
  }

  /** Everything up to this offset was received or did not match the filter. */
  get reached(): number {
    return this.position;
  }

  protected abstract readOnce(): Promise<void>;

  protected receive(record: StreamRecord): void {
    if ('Gap' in record) this.problems.push(JSON.stringify(record));
    if ('Offset' in record) {
      this.events.push(record);
      this.position = record.Offset;
    }
    if ('Position' in record) this.position = record.Position;
  }

  /** A 5xx status is temporary, every other error status is a bug. */
  protected async handleErrorResponse(answer: Response): Promise<void> {
    const text = await answer.text();
    if (answer.status < 500) this.problems.push(`${answer.status} ${text}`);
  }

  async #read(): Promise<void> {
    while (!this.abort.signal.aborted) {
      // Reconnects after any error.
      await this.readOnce().catch(() => {});
      if (!this.abort.signal.aborted) await pause(retryMs);
    }
  }

  protected fetch(path: string, headers: Record<string, string> = {}, init: RequestInit = {}) {
    return fetch(`${this.base}${path}`, { headers, signal: this.abort.signal, ...init });
  }
}

export class ClientSubscriber extends Subscriber {
  protected async readOnce(): Promise<void> {
    const client = connect(this.base, { retryMsMax: 500 });
    for await (const record of client.records({ after: this.position, signal: this.abort.signal })) {
      this.receive(record);
    }
  }
}

export class LongPollSubscriber extends Subscriber {
  protected async readOnce(): Promise<void> {
    const answer = await this.fetch(`/v1/events?after=${this.position}&wait=2s&limit=100`);
    if (!answer.ok) return this.handleErrorResponse(answer);
    for (const event of (await answer.json()) as HealthEvent[]) this.receive(event);
    this.position = Number(answer.headers.get('x-rollcall-offset'));
  }
}

export class SseSubscriber extends Subscriber {
  protected async readOnce(): Promise<void> {
    const answer = await this.fetch('/v1/events/stream?after=0', {
      accept: 'text/event-stream',
      ...(this.position > 0 && { 'last-event-id': String(this.position) }),
    });
    if (!answer.ok) return this.handleErrorResponse(answer);
    let id = '';
    for await (const line of linesOf(answer)) {
      if (line.startsWith('id: ')) id = line.slice(4);
      if (!line.startsWith('data: ')) continue;
      const record = JSON.parse(line.slice(6)) as StreamRecord;
      this.receive(record);
      if (!('Error' in record) && Number(id) !== this.position) this.problems.push(`id ${id}: ${line}`);
    }
  }
}

/** Reads only one kind of events. */
export class FilteredSubscriber extends Subscriber {
  protected async readOnce(): Promise<void> {
    const query = `after=${this.position}&filter=${encodeURIComponent('Kind == "check.changed"')}`;
    const answer = await this.fetch(`/v1/events/stream?${query}`, { accept: 'application/x-ndjson' });
    if (!answer.ok) return this.handleErrorResponse(answer);
    for await (const line of linesOf(answer)) this.receive(JSON.parse(line));
  }
}

export class WebSocketSubscriber extends Subscriber {
  protected readOnce(): Promise<void> {
    const url = `${this.base.replace('http', 'ws')}/v1/events/stream?after=${this.position}`;
    const socket = new WebSocket(url);
    const { signal } = this.abort;
    return new Promise((resolve) => {
      const end = () => socket.terminate();
      let idle = setTimeout(end, idleTimeoutMs);
      signal.addEventListener('abort', end, { once: true });
      socket.on('message', (data) => {
        clearTimeout(idle);
        idle = setTimeout(end, idleTimeoutMs);
        this.receive(JSON.parse(String(data)));
      });
      socket.on('error', () => {});
      socket.on('close', () => {
        clearTimeout(idle);
        signal.removeEventListener('abort', end);
        resolve();
      });
    });
  }
}

/** Uses a cursor, so unacknowledged events may come again. */
export class CursorSubscriber extends Subscriber {
  #acknowledging: Promise<unknown> = Promise.resolve();

  protected async readOnce(): Promise<void> {
    const answer = await this.fetch('/v1/events/stream?cursor=chaos', { accept: 'application/x-ndjson' });
    if (!answer.ok) return this.handleErrorResponse(answer);
    for await (const line of linesOf(answer)) {
      this.receive(JSON.parse(line));
      const Offset = this.position;
      this.#acknowledging = this.#acknowledging.then(() => this.#acknowledge(Offset)).catch(() => {});
    }
  }

  async #acknowledge(Offset: number): Promise<void> {
    if (Offset < this.position) return;
    const signal = AbortSignal.timeout(idleTimeoutMs);
    await this.fetch(
      '/v1/events/cursors/chaos',
      {},
      { method: 'PUT', body: JSON.stringify({ Offset }), signal },
    );
  }
}

async function* linesOf({ body }: Response): AsyncGenerator<string> {
  for await (const lines of readLines(body!, idleTimeoutMs)) yield* lines;
}
