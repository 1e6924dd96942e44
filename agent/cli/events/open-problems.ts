/** The events of `rollcall events --open --follow`: the open problems, and then all later events. */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Client } from '../../api/client/client.ts';
import type { EventSelection } from '../../api/client/query.ts';
import type { LogRecord } from '../../api/client/records.ts';
import type { Api } from '../http-api.ts';
import type { Io } from '../terminal.ts';
import { withClosedGaps } from './close-gaps.ts';
import { makeClient } from './event-client.ts';
import { readCursor, withProgressReports } from './new-cursor.ts';
import { keepInFile, ReceivedProblems } from './received-problems.ts';

/**
 * A cursor that has had its open problems just continues. A command that is stopped before it has handled the
 * last open problem begins again.
 */
export async function* followOpenProblems(
  api: Api,
  following: Client,
  selection: EventSelection & { readonly signal: AbortSignal },
  cursorOptions: { readonly cursor?: string; readonly warnAfter?: string },
  io: Io,
): AsyncGenerator<LogRecord> {
  const { cursor } = cursorOptions;
  const connect = () => makeClient(api);
  const stored = cursor === undefined ? null : await readCursor(api, cursor);
  const isResumed = stored !== null && !stored.PendingProblems;
  const { events, ...position } = await connect().openProblems(selection);
  const start = { ...(!isResumed && position), ...cursorOptions };
  const startOffset = isResumed ? stored.Offset : position.after;
  const received = new ReceivedProblems();
  const save =
    cursor === undefined
      ? null
      : await keepInFile(received, { cursor, log: position.log, kinds: selection.kinds ?? [] }, io);

  async function* upToStart(after: number): AsyncGenerator<LogRecord> {
    if (after >= startOffset) return;
    for await (const record of connect().read({ ...selection, after })) {
      if (('Gap' in record ? record.Gap.From : record.Offset) > startOffset) return;
      yield record;
    }
  }

  try {
    // An earlier run has handled problems up to this offset, and some of them may have ended since.
    const handled = stored?.PendingProblems
      ? stored.Offset
      : received.open.size > 0
        ? received.offset
        : startOffset;
    if (isResumed) {
      // The cursor has passed these ends, so a subscriber has got them.
      for await (const record of upToStart(handled)) if (isEnd(record)) received.add(record);
      for (const event of events)
        if (event.Offset <= startOffset && !received.knows(event)) received.add(event);
    } else {
      // Nobody has got these ends, for example because the cursor is newer than a restored backup.
      for await (const record of withClosedGaps(upToStart(handled), received, selection, connect))
        if (isEnd(record) && record.Ref <= handled) yield record;
      for await (const event of withProgressReports(api, events, start, io)) {
        yield event;
        received.add(event);
      }
    }
    const records = following.records({ ...selection, ...start });
    yield* withClosedGaps(records, received, selection, connect);
  } finally {
    await save?.();
  }
}

function isEnd(record: LogRecord): record is HealthEvent {
  return 'Kind' in record && record.Kind.endsWith('.resolved');
}
