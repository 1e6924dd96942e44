/** An event log with two events per page that counts how much is read. */
import { ExpectedError } from '../../proto/errors.ts';
import { StoredEvent } from '../../proto/rpc/event-page.ts';
import type { FsmHarness } from './fsm-harness.ts';

export function logOf(harness: FsmHarness, firstKept = 1) {
  return {
    logId: 'log-1',
    first: firstKept,
    pagesRead: 0,
    get last(): number {
      return harness.log.length;
    },
    async read(after: number, { limit }: { readonly limit: number }) {
      this.pagesRead += 1;
      if (after + 1 < this.first) throw new ExpectedError('OFFSET_TRIMMED');
      return harness.log.slice(after, after + Math.min(2, limit)).map(StoredEvent.from);
    },
  };
}
