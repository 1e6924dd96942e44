/** Collects events. The client reconnects by itself. */
import { connect } from '../../agent/api/client/index.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { until } from './fleet.ts';

export class Subscriber {
  readonly events: HealthEvent[] = [];
  readonly #abort = new AbortController();
  readonly #ended: Promise<void>;
  #failure: unknown = null;

  constructor(addresses: readonly string[], after: number, onEvent: (event: HealthEvent) => void = () => {}) {
    this.#ended = this.#subscribe(addresses, after, onEvent).catch((error: unknown) => {
      this.#failure = error;
    });
  }

  async #subscribe(
    addresses: readonly string[],
    after: number,
    onEvent: (event: HealthEvent) => void,
  ): Promise<void> {
    // The demo kills agents on purpose, and says so itself.
    const client = connect(addresses, { onError: () => {} });
    for await (const record of client.events({ after, signal: this.#abort.signal })) {
      if ('Gap' in record) throw new Error(`events are missing: ${record.Gap.Reason}`);
      this.events.push(record);
      onEvent(record);
    }
  }

  get lastOffset(): number {
    return this.events.at(-1)?.Offset ?? 0;
  }

  /** Waits for the first event that `fits`, searching from `events[position]` on. */
  async next(
    what: string,
    position: number,
    timeoutMs: number,
    fits: (event: HealthEvent) => boolean,
  ): Promise<HealthEvent> {
    return until(what, timeoutMs, async () => {
      if (this.#failure !== null) throw this.#failure;
      return this.events.slice(position).find(fits);
    });
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#ended;
  }
}
