/**
 * Fetches missing events from another server: those before a snapshot that this server received, and those that its disk has
 * lost. Until then, subscribers get them through this server from a server that has them.
 */

import { isExpected, messageOf } from '../../proto/errors.ts';
import { everyEvent } from '../../proto/filter/event-filter.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { ServerId } from '../../proto/raft.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { StoredEvent } from './event-cache.ts';
import type { EventLog } from './event-log.ts';

export interface OtherServers {
  /** All other servers, the leader first. */
  otherServers(): readonly ServerId[];
  rpc(server: ServerId): Rpc;
}

/**
 * The events after `after` without interruption, from the first server that has them. Ends when that server disconnects or has
 * a gap, and without events when no server has them.
 */
export async function* fetchFromPeers(
  { otherServers, rpc }: OtherServers,
  { after, logId }: { readonly after: number; readonly logId: string },
  signal: AbortSignal,
): AsyncGenerator<HealthEvent, void, undefined> {
  let at = after;
  for (const id of otherServers()) {
    try {
      const { firstOffset } = await rpc(id).call('status', {});
      if (firstOffset > at + 1) continue;
      const params = { after: at, logId, filter: everyEvent };
      for await (const record of rpc(id).stream('events.read', params, { signal })) {
        if ('Gap' in record) break;
        if (!('Offset' in record)) continue;
        at = record.Offset;
        yield record;
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
    if (signal.aborted || at > after) return;
  }
}

export interface BackfillPorts extends OtherServers {
  readonly events: EventLog;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Time between two checks for missing events; a snapshot can arrive at any time. */
const lookMs = 1_000;
/** Number of events per write. */
const batchMax = 256;

export class EventBackfill {
  readonly #ports: BackfillPorts;
  readonly #abort = new AbortController();
  #timer: Timer | null = null;
  #work: Promise<void> = Promise.resolve();

  constructor(ports: BackfillPorts) {
    this.#ports = ports;
  }

  start(): void {
    this.#timer = this.#ports.clock.after(lookMs, () => {
      this.#work = this.#fill().then(() => {
        if (!this.#abort.signal.aborted) this.start();
      });
    });
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    this.#timer?.cancel();
    await this.#work;
  }

  async #fill(): Promise<void> {
    const { events, logger } = this.#ports;
    const missing = events.missing;
    if (missing === null) return;
    try {
      await this.#fetch(missing.from - 1, missing.to);
    } catch (error) {
      if (!isExpected(error)) throw error;
      logger.warn(`cannot fetch events ${missing.from} to ${missing.to} yet: ${messageOf(error)}`);
    }
    if (events.missing === null)
      logger.info(`fetched events ${missing.from} to ${missing.to} from another server`);
  }

  async #fetch(after: number, to: number): Promise<void> {
    const { events } = this.#ports;
    let batch: StoredEvent[] = [];
    for await (const event of fetchFromPeers(
      this.#ports,
      { after, logId: events.logId },
      this.#abort.signal,
    )) {
      batch.push(StoredEvent.from(event));
      if (batch.length < batchMax && event.Offset < to) continue;
      if (!(await this.#keep(batch))) return;
      batch = [];
      if (event.Offset >= to) return;
    }
    if (batch.length > 0) await this.#keep(batch);
  }

  /** False when the missing range has changed, because events were trimmed or the log was reset. */
  async #keep(batch: readonly StoredEvent[]): Promise<boolean> {
    const { events } = this.#ports;
    const missing = events.missing;
    const fitting = batch.filter(
      ({ offset }) => missing !== null && offset >= missing.from && offset <= missing.to,
    );
    if (fitting[0]?.offset !== missing?.from) return false;
    await events.backfill(fitting);
    return true;
  }
}
