/**
 * Makes up for a gap in the event log, for `rollcall events --open --follow`. The command of `--exec` is
 * never run for a gap. So this code passes on the difference between the problems that the reader has
 * received and those that the servers list.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { isAboutProblem } from '../../../proto/schema/constants.ts';
import type { EventKind, HealthEvent } from '../../../proto/schema/event.ts';
import type { Client } from '../../api/client/client.ts';
import { ConnectionError, RequestError } from '../../api/client/errors.ts';
import type { EventSelection } from '../../api/client/query.ts';
import { type Gap, isRewind, type LogRecord } from '../../api/client/records.ts';
import { identityOf, type ReceivedProblems } from './received-problems.ts';

/** Returns a client that has not read anything yet, because the servers may have started a new event log. */
type Connect = () => Pick<Client, 'openProblems' | 'read'>;

/**
 * Yields `records`, and after each gap the ends, changes and beginnings that the reader has missed. Adds all
 * of them to `received`.
 */
export async function* withClosedGaps(
  records: AsyncIterable<LogRecord>,
  received: ReceivedProblems,
  selection: EventSelection & { readonly signal?: AbortSignal },
  connect: Connect,
): AsyncGenerator<LogRecord> {
  for await (const record of records) {
    const missed =
      'Gap' in record
        ? await retried(() => missedEvents(received, record.Gap, selection, connect), selection.signal)
        : [];
    if (missed === null) return;
    for (const each of [record, ...missed]) {
      if (!('Kind' in each && isAboutProblem(each.Kind))) yield each;
      // Restored servers do not know which ends the reader has got already.
      else if (!received.isAfterEnd(each)) {
        yield each;
        received.add(each);
      }
    }
  }
}

/**
 * Repeats `read` until the servers answer, because a command without a cursor forgets the open problems if it
 * exits. Returns null when it is stopped.
 */
async function retried<Result>(
  read: () => Promise<Result>,
  signal: AbortSignal | undefined,
): Promise<Result | null> {
  while (!signal?.aborted) {
    try {
      return await read();
    } catch (error) {
      const isTemporary =
        error instanceof ConnectionError || (error instanceof RequestError && !error.isFinal);
      if (!isTemporary) throw error;
      await pause(1_000);
    }
  }
  return null;
}

async function missedEvents(
  { open: known, ended }: ReceivedProblems,
  gap: Gap,
  selection: EventSelection,
  connect: Connect,
): Promise<HealthEvent[]> {
  // A problem that no longer matches the selection, for example because of its severity, has not ended.
  const kinds = ['problem.*', 'alert.*'];
  const listed = new Set((await connect().openProblems({ kinds })).events.map(identityOf));
  const selected = (await connect().openProblems(selection)).events.filter(({ Offset }) => Offset <= gap.To);
  const followedUp = new Set<string>();
  for await (const later of connect().read({ kinds, after: gap.To }))
    if ('Kind' in later && later.Ref !== 0 && later.Ref <= gap.To) followedUp.add(identityOf(later));

  // Scripts recognize a repeated event by its offset, so these events take offsets from the gap, which the
  // reader has never seen. An earlier run of the command may have used some of them.
  const taken = new Set([...[...selected, ...known.values()].map(({ Offset }) => Offset), ...ended.values()]);
  let offset = gap.To + 1;
  const followUp = (before: HealthEvent, step: string, fields: Partial<HealthEvent>): HealthEvent => {
    do offset -= 1;
    while (taken.has(offset));
    const Kind = before.Kind.replace(/\w+$/, step) as EventKind;
    const Time = new Date().toISOString();
    return {
      ...before,
      ...fields,
      Kind,
      Offset: offset,
      Time,
      ObservedAt: '',
      From: before.To,
      Ref: before.Ref || before.Offset,
    };
  };
  const Output =
    'Events are missing, and the servers no longer list this problem. If it still exists, it is opened again.';
  const ends = [...known.values()]
    .filter((event) => !listed.has(identityOf(event)) && !followedUp.has(identityOf(event)))
    .map((event) =>
      followUp(event, 'resolved', {
        To: 'passing',
        Output,
        ...(event.Title && { Title: `No longer listed: ${event.Title}` }),
      }),
    );
  const byIdentity = new Map([...known.values()].map((event) => [identityOf(event), event]));
  const others = selected.flatMap((event) => {
    const before = byIdentity.get(identityOf(event));
    // Servers that send the reader back announce nothing again, although the reader may have got the end of a
    // problem that they list.
    if (before === undefined) return event.Offset >= gap.From || isRewind({ Gap: gap }) ? event : [];
    const isSame = before.To === event.To && before.Suppressed === event.Suppressed;
    return isSame || followedUp.has(identityOf(event)) ? [] : followUp(before, 'changed', event);
  });
  return [...ends, ...others];
}
