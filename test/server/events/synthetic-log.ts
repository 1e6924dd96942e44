/** An event log of any length without a state machine, which counts the events that are read. */
import { ExpectedError } from '../../../proto/errors.ts';
import { StoredEvent } from '../../../proto/rpc/event-page.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import type { PageLimits } from '../../../server/events/event-cache.ts';

export const timeOf = (offset: number) => new Date(Date.UTC(2026, 10, 22) + offset * 1_000).toISOString();

export function syntheticLog(last: number, fieldsOf: (offset: number) => Partial<HealthEvent>) {
  const draft = draftEvent({ Kind: 'check.changed', Check: 'http', From: 'passing', To: 'critical' });
  return {
    logId: 'log-1',
    first: 1,
    last,
    eventsRead: 0,
    async read(after: number, { limit }: PageLimits) {
      if (after + 1 < this.first) throw new ExpectedError('OFFSET_TRIMMED');
      const offsets = Array.from({ length: Math.min(limit, this.last - after) }, (_, at) => after + 1 + at);
      this.eventsRead += offsets.length;
      return offsets.map((Offset) => {
        const event: HealthEvent = { ...draft, Schema: 1, Offset, Time: timeOf(Offset), ...fieldsOf(Offset) };
        return new StoredEvent(Offset, new Uint8Array(), event);
      });
    },
  };
}
