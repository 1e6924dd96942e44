/**
 * Decides what subscribers of the feed are told. Feed readers do not show an entry again when it changes, so
 * each step of a notice or of planned work is a new entry, which replaces the one before.
 */
import { createHash } from 'node:crypto';
import type { Notice } from '../../../../proto/schema/status-page.ts';
import { labelOf, stateOf } from '../../../../proto/status-page/notice-state.ts';
import { isSameStart } from '../../../../proto/status-page/plan-groups.ts';

/** The newest entry about one notice, or about one time of a planned maintenance. */
export interface FeedEntry {
  readonly id: string;
  /** Such as `Ongoing`, `Ongoing (updated)` or `Cancelled`. */
  readonly label: string;
  /** In whole seconds, and later than that of each earlier entry. */
  readonly wallMs: number;
  readonly notice: Notice;
  /** A hash of what the entry has told, or '' if it has told of a removal. */
  readonly step: string;
  /** Whether no further entry is expected. */
  readonly isLast: boolean;
}

/** What the agent keeps on disk. Only `ports.status_page` serves the applied page, so it has its own feed. */
export type SavedFeeds = Partial<Record<'statusPort' | 'otherPorts', readonly FeedEntry[]>>;

export const announcementIdPrefix = 'maintenance-';
const lastEntryKeptMs = 7 * 24 * 3_600_000;
const entriesMax = 2_000;

const hashOf = (value: unknown) =>
  createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 32);

/**
 * Returns the entries of the feed, newest first. `before` is the previous result. Unless `isComplete`, a notice
 * may be missing in `notices` only because no server has answered. `unlisted` has the ids of the plans that
 * still exist, but are not announced.
 */
export function feedEntries(
  before: readonly FeedEntry[],
  notices: readonly Notice[],
  isComplete: boolean,
  nowWallMs: number,
  unlisted: readonly string[] = [],
): FeedEntry[] {
  const earlier = new Map(before.map((entry) => [entry.notice.ID, entry]));
  const ids = new Set(notices.map(({ ID }) => ID));
  const entries = notices.map((notice) => {
    // A plan for several nodes has the id of the first, which may have left the plan. The id of a repeated
    // plan changes with its time.
    const last =
      earlier.get(notice.ID) ??
      [...earlier.values()].find(
        (entry) =>
          !ids.has(entry.notice.ID) && (isSamePlan(entry, notice) || isMoved(entry, notice, nowWallMs)),
      );
    if (last !== undefined) earlier.delete(last.notice.ID);
    // Without the servers, an old copy in this agent's files may stand for a notice that has ended.
    return !isComplete && last?.isLast ? last : currentEntry(notice, last, nowWallMs);
  });
  for (const last of earlier.values())
    entries.push(isComplete ? entryAfterRemoval(last, nowWallMs, unlisted) : last);
  // Some readers go by the time of an entry instead of its id.
  const knownIds = new Set(before.map(({ id }) => id));
  let newestWallMs = before[0]?.wallMs ?? 0;
  return entries
    .filter(({ isLast, wallMs }) => !isLast || nowWallMs - wallMs <= lastEntryKeptMs)
    .sort((a, b) => a.wallMs - b.wallMs)
    .map((entry) => {
      if (knownIds.has(entry.id)) return entry;
      newestWallMs = Math.max(newestWallMs + 1_000, entry.wallMs - (entry.wallMs % 1_000));
      return { ...entry, wallMs: newestWallMs };
    })
    .sort((a, b) => b.wallMs - a.wallMs)
    .slice(0, entriesMax);
}

function isAnnouncement({ ID }: Notice): boolean {
  return ID.startsWith(announcementIdPrefix);
}

function isSamePlan({ notice, isLast }: FeedEntry, other: Notice): boolean {
  const isSame = notice.Text === other.Text && isSameStart(Date.parse(notice.Start), Date.parse(other.Start));
  return isSame && !isLast && isAnnouncement(notice) && isAnnouncement(other);
}

function isMoved({ notice, isLast }: FeedEntry, other: Notice, nowWallMs: number): boolean {
  const planOf = ({ ID }: Notice) => ID.replace(/-\d{13}$/, '');
  const isAhead = stateOf(notice, nowWallMs) === 'Planned' && stateOf(other, nowWallMs) !== 'Resolved';
  return isAhead && !isLast && isAnnouncement(notice) && planOf(notice) === planOf(other);
}

function currentEntry(notice: Notice, last: FeedEntry | undefined, nowWallMs: number): FeedEntry {
  const { ID, Title, Text, Start, End, Updated } = notice;
  const label = labelOf(notice, nowWallMs);
  const step = hashOf([label, Title, Text, Start, End]);
  if (step === last?.step) return { ...last, notice };
  return {
    // A notice that is opened again, or returns after its removal, must get a new id.
    id: hashOf([ID, step, Updated, last?.step === '' && last.id]),
    label: last?.label.startsWith(label) ? `${label} (updated)` : label,
    wallMs: Date.parse(Updated),
    notice,
    step,
    isLast: stateOf(notice, nowWallMs) === 'Resolved',
  };
}

/** The text is no longer published, because it may be the reason for the removal. */
function entryAfterRemoval(last: FeedEntry, nowWallMs: number, unlisted: readonly string[]): FeedEntry {
  if (last.step === '') return last;
  const notice = { ...last.notice, Text: '' };
  if (last.isLast) return { ...last, notice };
  const entry = { id: hashOf([last.id]), wallMs: Math.floor(nowWallMs), notice, step: '', isLast: true };
  if (unlisted.some((id) => `${notice.ID}-`.startsWith(`${announcementIdPrefix}${id}-`)))
    return { ...entry, label: 'Withdrawn' };
  if (notice.Kind === 'maintenance' && stateOf(notice, nowWallMs) === 'Planned')
    return { ...entry, label: 'Cancelled' };
  if (!isAnnouncement(notice)) return { ...entry, label: 'Withdrawn' };
  // The agent does not know when the work has ended, and perhaps not whether it has begun.
  const label = last.label.startsWith('Ongoing') ? 'Completed' : 'Ended';
  return {
    ...entry,
    label,
    notice: { ...notice, End: '', Text: 'This work is no longer planned or running.' },
  };
}
