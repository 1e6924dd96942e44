/** The state and the order of the notices and planned work on the status page. */
import type { Notice } from '../schema/status-page.ts';

const states = ['Ongoing', 'Planned', 'Resolved'] as const;

export function stateOf({ Start, End }: Notice, nowWallMs: number): (typeof states)[number] {
  if (Date.parse(Start) > nowWallMs) return 'Planned';
  return End === '' || Date.parse(End) > nowWallMs ? 'Ongoing' : 'Resolved';
}

/** Returns the word that customers read beside the title. */
export function labelOf(notice: Notice, nowWallMs: number): string {
  const state = stateOf(notice, nowWallMs);
  if (notice.Kind === 'information') return state === 'Resolved' ? 'Ended' : 'Information';
  return notice.Kind === 'maintenance' && state === 'Resolved' ? 'Completed' : state;
}

/** Returns the ongoing entries (newest first), the planned ones (soonest first), and the past ones (newest first). */
export function inPageOrder<Entry extends Notice>(entries: readonly Entry[], nowWallMs: number): Entry[] {
  return states.flatMap((state) =>
    entries
      .filter((entry) => stateOf(entry, nowWallMs) === state)
      .sort((a, b) => (Date.parse(a.Start) - Date.parse(b.Start)) * (state === 'Planned' ? 1 : -1)),
  );
}
