/** Builds the list `Incidents` of the status page, from which its feed is made too. */

import type { Notice } from '../../../../proto/schema/status-page.ts';
import { fileNoticeId } from '../../../../proto/status-page/notice-id.ts';
import { inPageOrder } from '../../../../proto/status-page/notice-state.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { Calendar, hasZone } from '../../../../proto/time/period.ts';
import type { ZonedPage } from '../../../config/status-page-config.ts';

export class NoticeList {
  /**
   * When each entry of the files got its present content, keyed by that content. A file does not say when it
   * was changed, so the agent compares each version with the previous one. Null before the first version.
   */
  #changedWallMs: Map<string, number> | null = null;

  /** Returns the entries of files and the `stored` ones of the servers, in the order of the page. */
  build(config: ZonedPage, stored: readonly Notice[], isStale: boolean, nowWallMs: number): Notice[] {
    const all = [...this.#fromFiles(config, isStale, nowWallMs), ...stored];
    // A notice that `apply --for-page` has posted replaces its copy in a file.
    return inPageOrder([...new Map(all.map((entry) => [entry.ID, entry])).values()], nowWallMs).map(
      (entry) => {
        // An entry also changes when its start or its end passes.
        const passed = [entry.Start, entry.End].map(Date.parse).filter((wallMs) => wallMs <= nowWallMs);
        return { ...entry, Updated: isoTime(Math.max(Date.parse(entry.Updated), ...passed)) };
      },
    );
  }

  #fromFiles({ notices, timezone }: ZonedPage, isStale: boolean, nowWallMs: number): Notice[] {
    const calendar = new Calendar(timezone);
    const withZone = (time: string) =>
      time === '' || hasZone(time) ? time : isoTime(calendar.parse(time, nowWallMs));
    const known = this.#changedWallMs;
    const changed = new Map<string, number>();
    const entries = notices.map(({ kind = 'incident', title, text, start, end }) => {
      const entry = { Kind: kind, Title: title, Text: text, Start: withZone(start), End: withZone(end) };
      const content = JSON.stringify(entry);
      const wallMs =
        known === null ? Math.min(Date.parse(entry.Start), nowWallMs) : (known.get(content) ?? nowWallMs);
      changed.set(content, wallMs);
      const ID = fileNoticeId({ start, title });
      return { ID, ...entry, Updated: isoTime(wallMs) };
    });
    // Before the first answer of a server, the applied entries are missing. They would later look new.
    if (known !== null || !isStale) this.#changedWallMs = changed;
    return entries;
  }
}
