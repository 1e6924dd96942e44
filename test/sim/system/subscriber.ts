/** A subscriber that resumes at its last offset after its agent or server has failed. */

import { isExpected } from '../../../proto/errors.ts';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { StreamRecord } from '../../../proto/schema/event.ts';
import { followRecords } from '../../event-records.ts';
import type { SeededRandom } from '../machine/random.ts';

export interface SubscriberPorts {
  readonly clock: Clock;
  readonly random: SeededRandom;
  /** The agent to read from. The signal aborts when that agent ends. */
  source(): { readonly rpc: Rpc; readonly signal: AbortSignal } | null;
  /** Offset of the last record that was received. */
  position(): number;
  receive(record: StreamRecord): void;
  stopped(): boolean;
}

/** Resolves when the subscriber is stopped. Sometimes it reads slowly or reconnects, at random. */
export async function subscribe(ports: SubscriberPorts): Promise<void> {
  const { clock, random } = ports;
  const pause = (fromMs: number, toMs: number) =>
    new Promise<void>((resolve) => clock.after(random.between(fromMs, toMs), resolve));
  while (!ports.stopped()) {
    const source = ports.source();
    if (source === null) {
      await pause(100, 1_000);
      continue;
    }
    const request = { after: ports.position(), logId: '', filter: everyEvent };
    try {
      const records = followRecords(source.rpc, request, { clock, signal: source.signal });
      for await (const record of untilReset(records, source.signal)) {
        if (ports.stopped()) return;
        ports.receive(record);
        if (random.chance(0.02)) await pause(0, 1_000);
        if (random.chance(0.01)) break;
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
      await pause(100, 1_000);
    }
  }
}

/**
 * Ends the stream when the agent is killed, like the connection of a real client. Promises of a killed
 * process never settle, so `followRecords` would wait for ever when the agent was connecting to another
 * server.
 */
async function* untilReset<Item>(
  items: AsyncGenerator<Item, void, undefined>,
  signal: AbortSignal,
): AsyncGenerator<Item, void, undefined> {
  const reset = new Promise<null>((resolve) => {
    signal.addEventListener('abort', () => resolve(null), { once: true });
  });
  try {
    for (;;) {
      const next = await Promise.race([items.next(), reset]);
      if (next === null || next.done) return;
      yield next.value;
    }
  } finally {
    const ended = items.return();
    if (!signal.aborted) await ended;
  }
}
