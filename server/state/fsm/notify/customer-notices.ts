/** The notices that editors post for customers on the status page. */
import * as z from 'zod';
import { boundedName, unixMs } from '../../../../proto/schema/bounded.ts';
import { customerNoticeLimits, noticeKinds } from '../../../../proto/schema/constants.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { count, defineTable } from '../table.ts';

const content = z.object({
  title: z.string().max(customerNoticeLimits.titleLength),
  text: z.string().max(customerNoticeLimits.textLength),
  startWallMs: unixMs,
  endWallMs: unixMs.nullable(),
  kind: z.enum(noticeKinds).optional(),
});
const row = content.extend({
  id: boundedName,
  revision: count,
  updatedWallMs: unixMs,
  by: boundedName,
});
export type CustomerNotice = z.infer<typeof row>;

/** `revision` is the one that the author has read, or 0 for a new notice. A `content` of null removes it. */
const editBody = z.object({
  id: boundedName,
  revision: count,
  content: content.nullable(),
  author: z.object({ by: boundedName, token: boundedName, isEditor: z.boolean() }),
});

export interface CustomerNoticesState {
  customerNotices: Map<string, CustomerNotice>;
}

export const customerNoticesTable = defineTable({
  name: 'customerNotices',
  empty: (): CustomerNoticesState => ({ customerNotices: new Map() }),
  records: {
    customerNotice: {
      schema: row,
      save: ({ customerNotices }) => customerNotices.values(),
      load: ({ customerNotices }, notice) => customerNotices.set(notice.id, notice),
    },
  },
  /** The current version of a notice is kept, so that a restore does not publish an ended outage again. */
  restore({ state }, saved) {
    state.customerNotices = new Map([...saved.customerNotices, ...state.customerNotices]);
    while (state.customerNotices.size > customerNoticeLimits.count)
      state.customerNotices.delete(firstToEnd(state).id);
  },
  commands: {
    'customerNotice.put': { schema: editBody, apply: applyEdit },
  },
});

function endOf({ endWallMs }: Pick<CustomerNotice, 'endWallMs'>): number {
  return endWallMs ?? Number.POSITIVE_INFINITY;
}

function firstToEnd({ customerNotices }: CustomerNoticesState): CustomerNotice {
  return [...customerNotices.values()].reduce((first, each) => (endOf(each) < endOf(first) ? each : first));
}

function applyEdit(
  change: Change<CustomerNoticesState>,
  { id, revision, content, author: { by, token, isEditor } }: z.infer<typeof editBody>,
): ApplyResult {
  const { state, wallMs } = change;
  const before = state.customerNotices.get(id);
  if ((before?.revision ?? 0) !== revision) {
    const what = before === undefined ? 'deleted' : `changed by ${before.by || 'somebody else'}`;
    return reject('INDEX_CHANGED', `this notice was ${what} in the meantime`);
  }
  const emit = (verb: string, title: string) => {
    change.emit({
      Kind: 'definitions.applied',
      Cause: 'operator',
      Output: `${by || (isEditor ? 'An editor' : 'The operator')} ${verb} the notice “${title}”`,
      Evidence: { By: by, AccessorID: token, Notice: id },
    });
    return {};
  };
  if (content === null) return state.customerNotices.delete(id) ? emit('deleted', before!.title) : unchanged;
  if (before === undefined && state.customerNotices.size >= customerNoticeLimits.count) {
    const oldest = firstToEnd(state);
    if (endOf(oldest) > wallMs)
      return reject('BAD_REQUEST', `${customerNoticeLimits.count} notices have not ended: end or delete one`);
    state.customerNotices.delete(oldest.id);
  }
  // Feed readers compare whole seconds, and ignore a version that does not look newer.
  const updatedWallMs = Math.max(Math.floor(wallMs), (before?.updatedWallMs ?? 0) + 1_000);
  state.customerNotices.set(id, { ...content, id, revision: revision + 1, updatedWallMs, by });
  if (before === undefined) return emit('posted', content.title);
  return emit(endOf(before) > wallMs && endOf(content) <= wallMs ? 'ended' : 'updated', content.title);
}
