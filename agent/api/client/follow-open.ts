/**
 * Begins a subscription with the open problems or alerts, and makes up for missing events. At the start, at a
 * takeover of the cursor and after a gap, it passes on the difference between what the subscriber has
 * received and what the servers list. `Client.alerts` and `rollcall events --open --follow` both use it.
 */
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import type { Cursor } from './cursor.ts';
import type { ProblemEvent } from './event-types.ts';
import { retried } from './follow.ts';
import type { EventSelection } from './query.ts';
import { identityOf, type ReceivedProblems } from './received-problems.ts';
import { isProblemEvent, isRewind, type LogRecord, offsetOf } from './records.ts';

/** Returns the `Evidence.ID` of each alert that a program holds as open. */
export type OpenIds = () => Iterable<string> | Promise<Iterable<string>>;

interface Subscription {
  readonly client: {
    openProblems(selection: Subscription['selection']): Promise<{ readonly events: readonly ProblemEvent[] }>;
    read(options: Subscription['selection'] & { readonly after: number }): AsyncIterable<LogRecord>;
  };
  readonly selection: EventSelection & { readonly signal?: AbortSignal };
  readonly received: ReceivedProblems;
  readonly cursor?: Cursor;
  readonly open?: OpenIds;
  /** See `KeepReceived`. */
  readonly keep?: () => Promise<() => Promise<void>>;
}

interface Comparison {
  /** The offset after which the stream continues. */
  readonly at: number;
  /** Earlier runs or other subscribers of the cursor have handled the events after this offset, up to `at`. */
  readonly othersAfter: number;
  /** Whether to pass on open problems that are in `received` too, which a deleted cursor may have left. */
  readonly isFirst: boolean;
  /** The number of problems from the start of a new cursor that earlier runs have left; otherwise 0. */
  readonly pending: number;
  /** The result of `Subscription.open`. */
  readonly held: ReadonlySet<string> | undefined;
}

const problemKinds = ['problem.*', 'alert.*'];

/** Yields `records` and what the subscriber has missed, and adds all of it to `received`. */
export async function* withMissedEvents(
  records: AsyncIterable<LogRecord>,
  subscription: Subscription,
): AsyncGenerator<LogRecord, void, undefined> {
  const { selection, received, cursor, open, keep } = subscription;
  const retry = <Result>(step: () => Promise<Result>) => retried(step, selection.signal);
  /** The offset up to which this process has read. Undefined before the first record. */
  let seen: number | undefined;
  let save: (() => Promise<void>) | undefined;
  try {
    for await (const record of records) {
      // Only now is the event log known. A subscriber that has waited for the cursor also finds the newest file.
      if (keep) save ??= await keep();
      // Restored servers do not know which ends the subscriber has got already.
      if (isProblemEvent(record) && received.isAfterEnd(record)) continue;
      yield record;
      if (cursor?.turn.isUnfinished) continue;
      if (isProblemEvent(record)) received.add(record);
      const at = offsetOf(record);
      const isStart = 'Position' in record && (cursor ? record.Takeover === true : seen === undefined);
      if (isStart || 'Gap' in record) {
        const isNew = isStart && (cursor === undefined || (await retry(() => cursor.takeOver(at))) === true);
        // The ids are read first, so that none of them is newer than the list of the servers.
        const held = open && new Set(await open());
        const othersAfter = isStart && !isNew ? (seen ?? 0) : at;
        const pending = (isNew && cursor?.pendingProblems) || 0;
        const comparison = { at, othersAfter, isFirst: isNew && seen === undefined, pending, held };
        const missed = await retry(() => missedEvents(subscription, comparison));
        if (missed === null) return;
        yield* deliverMissed(missed, subscription, isNew ? at : undefined);
        if (selection.signal?.aborted) return;
        if ('Gap' in record && cursor?.turn.isUnfinished) continue;
      }
      seen = at;
    }
  } finally {
    await save?.();
  }
}

/**
 * Yields these events until the subscription stops or may have lost its cursor. The turn is then unfinished, so
 * a gap is not acknowledged, and the next subscriber finds the rest when it reads that gap. `newAt` is the
 * offset of a new cursor, for which the servers count the rest.
 */
async function* deliverMissed(
  missed: readonly ProblemEvent[],
  { selection: { signal }, received, cursor }: Subscription,
  newAt: number | undefined,
): AsyncGenerator<ProblemEvent, void, undefined> {
  let left = missed.length;
  const store = async () => newAt !== undefined && (await cursor?.store(newAt, left));
  if (left > 0) await retried(store, signal);
  try {
    for (const event of missed) {
      if (cursor?.mayBeLost) cursor.turn.isUnfinished = true;
      if (signal?.aborted || cursor?.turn.isUnfinished) return;
      cursor?.turn.begin();
      yield event;
      if (cursor?.turn.isUnfinished) return;
      received.add(event);
      left -= 1;
      if (cursor && newAt !== undefined) cursor.pendingProblems = left;
    }
  } finally {
    // Make one attempt even after a stop, or the next subscriber would repeat what was handled.
    if (left === 0 || left < missed.length)
      await store().catch(() => (left === 0 ? retried(store, signal) : null));
  }
}

/**
 * Returns those of the problems that were open at the start of a new cursor which its subscribers have handled.
 * They go through them oldest first, so all are handled except the `pending` newest ones.
 */
async function handledAtStart(
  { client, selection: { signal } }: Subscription,
  current: readonly ProblemEvent[],
  { at, pending }: Comparison,
): Promise<Set<ProblemEvent>> {
  if (pending === 0 || pending >= current.length) return new Set();
  // A problem that has changed since may not have matched the selection then, and so was not counted.
  const changed = new Set<string>();
  for await (const record of client.read({ kinds: problemKinds, after: at, signal }))
    if ('Gap' in record) return new Set();
    else if (isProblemEvent(record)) changed.add(record.Evidence.ID);
  return new Set(current.filter(({ Evidence }) => !changed.has(Evidence.ID)).slice(0, -pending));
}

/** Returns the ends, and then the changes and beginnings, that the subscriber lacks at the offset `at`. */
async function missedEvents(subscription: Subscription, comparison: Comparison): Promise<ProblemEvent[]> {
  const { client, selection, received } = subscription;
  const { at, othersAfter, isFirst, held } = comparison;
  const selected = (await client.openProblems(selection)).events;
  // A problem that no longer matches the selection, for example because of its severity, has not ended.
  const listed = [
    ...selected,
    ...(await client.openProblems({ kinds: problemKinds, signal: selection.signal })).events,
  ];
  /** The events about earlier problems that the stream will still deliver. */
  const coming: ProblemEvent[] = [];
  const after = received.open.size > 0 ? Math.min(at, Math.max(othersAfter, received.offset)) : at;
  for await (const record of client.read({ ...selection, after })) {
    // The stream is about to go back with this gap, which causes another comparison.
    if (after === at && isRewind(record)) return [];
    if (!isProblemEvent(record)) continue;
    if (record.Offset <= at) received.add(record);
    else if ((record.Ref || record.Offset) <= at || held?.has(record.Evidence.ID)) coming.push(record);
  }
  const current = selected.filter(({ Offset }) => Offset <= at);
  const handled = held ? undefined : await handledAtStart(subscription, current, comparison);
  for (const event of current) {
    const isHandled = held ? held.has(event.Evidence.ID) : event.Offset > othersAfter || handled?.has(event);
    if (isHandled && !received.knows(event)) received.add(event);
  }

  // The added events take the offsets before `at`, which after a gap the subscriber has never seen.
  const known = [...received.open.values()];
  const taken = new Set([...[...current, ...known].map(({ Offset }) => Offset), ...received.ended.values()]);
  let Offset = at + 1;
  const followUp = (before: ProblemEvent, step: string, fields: Partial<ProblemEvent>) => {
    do Offset -= 1;
    while (taken.has(Offset));
    const Kind = before.Kind.replace(/\w+$/, step) as ProblemEvent['Kind'];
    const link = { From: before.To, Ref: before.Ref || before.Offset };
    return { ...before, ...fields, ...link, Kind, Offset, Time: new Date().toISOString(), ObservedAt: '' };
  };
  const continuing = new Set([...listed, ...coming].map(identityOf));
  const knownIds = idsOf([...listed, ...coming, ...known].filter(({ Kind }) => Kind.startsWith('alert.')));
  const ends = [
    ...known.filter((event) => !continuing.has(identityOf(event))),
    ...[...(held ?? [])].filter((id) => !knownIds.has(id)).map(alertOfId),
  ].map((event) =>
    followUp(event, 'resolved', {
      To: 'passing',
      Output: notListed,
      ...(event.Title && { Title: `No longer listed: ${event.Title}` }),
    }),
  );
  const endedIds = idsOf(ends);
  const followedUp = new Set(coming.map(identityOf));
  const others = current.flatMap((event) => {
    const before = received.open.get(identityOf(event));
    // A program that goes by ids takes the end of an earlier alert with this id for the end of this alert.
    if (
      before === undefined ||
      (isFirst && handled && !handled.has(event)) ||
      endedIds.has(event.Evidence.ID)
    )
      return event;
    const isSame = before.To === event.To && before.Suppressed === event.Suppressed;
    return isSame || followedUp.has(identityOf(event)) ? [] : followUp(before, 'changed', event);
  });
  return [...ends, ...others];
}

const notListed =
  'Events are missing, and the servers no longer list this problem. If it still exists, it is opened again.';

function idsOf(events: readonly ProblemEvent[]): Set<string> {
  return new Set(events.map(({ Evidence }) => Evidence.ID));
}

/** Stands for an alert of which only the program knows, and only the id. */
function alertOfId(ID: string): ProblemEvent {
  return {
    ...{ Schema: 1, Offset: 0, Time: '' },
    ...draftEvent({ Kind: 'alert.opened', Suppressed: '', Title: `alert ${ID}` }),
    Kind: 'alert.opened',
    Evidence: { ID, Kind: 'check', Since: '', Tags: [], Labels: {} },
  };
}
