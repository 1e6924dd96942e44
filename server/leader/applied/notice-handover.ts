/** Moves the notices of an applied file to the web page, and back. */
import { customerNoticeLimits } from '../../../proto/schema/constants.ts';
import type { AppliedChange } from '../../../proto/schema/rpc/applied.ts';
import type { AppliedPage } from '../../../proto/schema/status-page-settings.ts';
import { fileNoticeId } from '../../../proto/status-page/notice-id.ts';
import { Calendar } from '../../../proto/time/period.ts';
import type { CustomerNotice } from '../../state/fsm/notify/customer-notices.ts';
import type { State } from '../../state/fsm/state.ts';

export interface NoticeMove {
  readonly change: AppliedChange;
  readonly id: string;
  readonly revision: number;
  /** Null removes the notice of the web page. */
  readonly content: Omit<CustomerNotice, 'id' | 'revision' | 'updatedWallMs' | 'by'> | null;
}

/** A notice that the web page already has is left alone, so that `--for-page` does not undo its end. */
export function planNoticeMoves(
  { customerNotices }: Pick<State, 'customerNotices'>,
  { incidents: notices = [], timezone = 'UTC' }: AppliedPage,
  isForPage: boolean,
): NoticeMove[] {
  const wallMsOf = (time: string) => new Calendar(timezone).parse(time, 0)!;
  const byId = new Map(notices.map((notice) => [fileNoticeId(notice), notice]));
  return [...byId].flatMap(([id, notice]): NoticeMove[] => {
    const { kind, title, text = '', start, end } = notice;
    const revision = customerNotices.get(id)?.revision ?? 0;
    if (revision > 0 === isForPage) return [];
    const change = { kind: 'status_page', name: `notice "${title}"`, hosts: null } as const;
    const after = JSON.stringify(notice);
    if (!isForPage)
      return [
        { change: { ...change, before: after, after, wasFromPage: true }, id, revision, content: null },
      ];
    const times = { startWallMs: wallMsOf(start), endWallMs: end === undefined ? null : wallMsOf(end) };
    const content = { ...(kind && { kind }), title, text, ...times };
    return [{ change: { ...change, before: null, after, isForPage }, id, revision, content }];
  });
}

/** Returns why the web page cannot take these notices, or null. */
export function whyNotPosted(moves: readonly NoticeMove[]): string | null {
  const { count, textLength } = customerNoticeLimits;
  const posted = moves.flatMap(({ content }) => content ?? []);
  const fits = posted.every(({ text, startWallMs }) => text.length <= textLength && startWallMs > 0);
  if (posted.length <= count && fits) return null;
  return `the web page takes at most ${count} notices, each with up to ${textLength} characters and a start after 1970`;
}
