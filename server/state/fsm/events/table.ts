/**
 * Commands that trim the event log, skip offsets, record lost events, or add a note. This table has no state of its
 * own: the offsets are in `StateHead`, because every table can emit events.
 */

import * as z from 'zod';
import { boundedComment, boundedName, shortenedText } from '../../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import { lostGap, nextOffsetAfterGap, withGap, without } from '../offset-gaps.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { count, defineTable } from '../table.ts';
import { type SkippedIndexesState, skipLostHistory } from './skipped-indexes.ts';

const trimBody = z.object({ firstKept: count });
const skipBody = z.object({ to: count, reason: shortenedText });
const loseBody = z.object({ from: count, to: count });
const noteBody = z.object({ text: boundedComment, node: boundedName, service: boundedName });

export const eventsTable = defineTable({
  name: 'events',
  empty: () => ({}),
  records: {},
  restore: null,
  commands: {
    'events.trim': { schema: trimBody, apply: applyTrim },
    'events.skip': { schema: skipBody, apply: applySkip },
    'events.lose': { level: 9, schema: loseBody, apply: applyLose },
    'note.add': { schema: noteBody, apply: applyNote },
  },
});

/** The names need not be in the catalog, because a deployment may be noted before its first instance runs. */
function applyNote(change: Change, { text, node, service }: z.infer<typeof noteBody>): { offset: number } {
  const ServiceName = change.catalog.service(node, service)?.name ?? service;
  const names = { Node: node, Service: service, ServiceName };
  return { offset: change.emit({ Kind: 'note.added', ...names, Output: text, Cause: 'operator' }) };
}

/**
 * Removes the events before `firstKept`. The log's first offset never decreases, and never moves beyond the
 * end of the log. Lost events count until retention would have removed them, because an older backup that has
 * them is protected only that long.
 */
function applyTrim(change: Change, body: z.infer<typeof trimBody>): ApplyResult {
  const { events } = change.state;
  const skipped = events.gaps.filter(({ isLost }) => !isLost);
  const first = nextOffsetAfterGap(skipped, Math.min(body.firstKept, events.last + 1));
  if (first <= events.first) return unchanged;
  events.first = first;
  events.gaps = without(events.gaps, [{ from: 0, to: first - 1 }]);
  events.hours = events.hours.filter(({ offset }) => offset >= first);
  change.trimmedTo = first;
  return {};
}

/** Turns events that no server has any more into a gap: see `server/events/lost-events.ts`. */
function applyLose(change: Change, body: z.infer<typeof loseBody>): ApplyResult {
  const { events } = change.state;
  const [from, to] = [Math.max(body.from, events.first), Math.min(body.to, events.last)];
  if (from > to) return unchanged;
  change.gap = lostGap({ from, to }, change.time);
  events.gaps = withGap(events.gaps, change.gap);
  return {};
}

/**
 * Skips the offsets and indexes that lost Raft entries may have used: see `recover-quorum.ts` and
 * `lost-history.ts`.
 */
function applySkip(change: Change<SkippedIndexesState>, body: z.infer<typeof skipBody>): ApplyResult {
  if (body.to > change.state.events.last) skipLostHistory(change, body.to, body.reason);
  return {};
}
