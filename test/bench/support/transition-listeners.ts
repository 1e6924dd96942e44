/**
 * The subscribers of `transitions.ts`, all in one process. Each reads JSON lines from one server and
 * continues with the next one when that server fails. All of them check that no offset is missing, duplicated
 * or out of order. The first one also reads the content of the events.
 */
import { request } from 'undici';
import type { HealthEvent, StreamRecord } from '../../../proto/schema/event.ts';

export interface ListenOptions {
  readonly urls: readonly string[];
  readonly listeners: number;
}

export interface ListenResults {
  /** Last offset that all of them have received. */
  readonly reached: number;
  readonly lost: number;
  readonly duplicated: number;
  readonly early: number;
  /** Number of reconnects. */
  readonly resumed: number;
  /** Last serial number of each agent. */
  readonly received: Readonly<Record<string, number>>;
  /**
   * Time from the change on its agent to the first subscriber, in milliseconds, in the order of the events.
   */
  readonly delaysMs: readonly number[];
}

const retryMs = 100;
const offsetPattern = /^\{"Schema":1,"Offset":(\d+),/;

class Results {
  lost = 0;
  duplicated = 0;
  early = 0;
  resumed = 0;
  readonly received: Record<string, number> = {};
  readonly delaysMs: number[] = [];

  /** The serial numbers of each agent are 1, 2, 3 … */
  read(event: HealthEvent): void {
    if (event.Kind !== 'check.changed') return;
    const before = this.received[event.Node] ?? 0;
    this.count(before, Number(event.Output));
    this.received[event.Node] = Math.max(before, Number(event.Output));
    this.delaysMs.push(Date.now() - Date.parse(event.ObservedAt));
  }

  count(before: number, next: number): void {
    if (next > before + 1) this.lost += next - before - 1;
    else if (next === before) this.duplicated += 1;
    else if (next < before) this.early += 1;
  }
}

class Subscriber {
  readonly #urls: readonly string[];
  readonly #tally: Results;
  readonly #reads: boolean;
  #at: number;
  position = 0;

  constructor(urls: readonly string[], number: number, results: Results) {
    this.#urls = urls;
    this.#at = number;
    this.#reads = number === 0;
    this.#tally = results;
  }

  async run(): Promise<never> {
    for (;;) {
      await this.#subscribe().catch(() => {});
      this.#tally.resumed += 1;
      this.#at += 1;
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }

  async #subscribe(): Promise<void> {
    const url = `${this.#urls[this.#at % this.#urls.length]}/v1/events/stream?after=${this.position}`;
    const { statusCode, body } = await request(url, { headers: { accept: 'application/x-ndjson' } });
    if (statusCode !== 200) {
      await body.dump();
      return;
    }
    let rest = '';
    for await (const chunk of body.setEncoding('utf8')) {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop()!;
      for (const line of lines) this.#onLine(line);
    }
  }

  #onLine(line: string): void {
    const offset = Number(offsetPattern.exec(line)?.[1]);
    if (Number.isNaN(offset)) {
      const record = JSON.parse(line) as StreamRecord;
      if ('Gap' in record) this.#tally.lost += 1;
      return;
    }
    this.#tally.count(this.position, offset);
    this.position = Math.max(this.position, offset);
    if (this.#reads) this.#tally.read(JSON.parse(line) as HealthEvent);
  }
}

let results = new Results();
let listeners: Subscriber[] = [];

/** The first message starts the subscribers; all others request the current results. */
process.on('message', (message: ListenOptions | 'results') => {
  if (message !== 'results') {
    results = new Results();
    listeners = Array.from({ length: message.listeners }, (_, n) => new Subscriber(message.urls, n, results));
    for (const listener of listeners) void listener.run();
    return;
  }
  const { lost, duplicated, early, resumed, received, delaysMs } = results;
  const reached = Math.min(...listeners.map(({ position }) => position));
  process.send!({ reached, lost, duplicated, early, resumed, received, delaysMs } satisfies ListenResults);
});

// End with the parent process.
process.once('disconnect', () => process.exit());
