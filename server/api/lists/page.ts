/**
 * Searches, groups and counts a list in one pass, and returns one page of it. The rows with the worst status
 * come first.
 */

import { compileSearch } from '../../../proto/filter/word-search.ts';
import type { ListQuery } from '../../../proto/rpc/rpc.ts';
import { forEachSliced, mapSliced, sortSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { ListPage } from '../../../proto/schema/lists.ts';
import { withoutMiddle } from '../../../proto/text/shorten.ts';
import { isFailedRun } from '../../../proto/wording/check-output.ts';

/**
 * Describes how to read the items of a list. All functions except `statusOf` are called only if the query
 * needs them.
 */
export interface List<Item, Row> {
  statusOf(item: Item): string;
  /** Returns the texts that a search looks through, such as names and addresses. */
  textsOf(item: Item): readonly string[];
  tagsOf(item: Item): readonly string[];
  /** Returns the item's labels as `key=value`. */
  labelsOf(item: Item): readonly string[];
  rowOf(item: Item): Row;
}

type Group = ListPage<never>['Groups'][number];

const choicesMax = 300;
const statusOrder = [
  'failed',
  'missing',
  'critical',
  'stale',
  'degraded',
  'warning',
  'expected',
  'shutdown',
  'maintenance',
  'pending',
  'passing',
  'left',
];

/**
 * Compares two statuses so that the worst sorts first. Unknown statuses, which only external checks can have,
 * sort before all others.
 */
export function byWorst(a: string, b: string): number {
  return statusOrder.indexOf(a) - statusOrder.indexOf(b);
}

/** Returns the worst of the statuses, or `passing` if there are none. */
export function worstStatus(statuses: readonly string[]): string {
  return statuses.filter((status) => statusOrder.includes(status)).sort(byWorst)[0] ?? 'passing';
}

/**
 * Returns the requested page of the items, worst status first. Items with the same status keep their order.
 * Throws BAD_REQUEST for an invalid search.
 */
export function* pageOf<Item, Row>(
  items: Iterable<Item>,
  list: List<Item, Row>,
  query: ListQuery,
): Work<ListPage<Row>> {
  const { offset, limit, group, inGroup, withChoices } = query;
  const matches = compileQuery(list, query);
  const byStatus = new Map<string, { count: number; readonly first: Item[] }>();
  const groups = new Map<string, Group>();
  const [tags, labels] = [new Set<string>(), new Set<string>()];
  let matching = 0;
  yield* forEachSliced(items, (item) => {
    const status = list.statusOf(item);
    const same = byStatus.getOrInsertComputed(status, () => ({ count: 0, first: [] }));
    same.count += 1;
    if (withChoices) for (const tag of list.tagsOf(item)) tags.add(tag);
    if (withChoices) for (const label of list.labelsOf(item)) labels.add(label);
    if (!matches(item, status)) return;
    matching += 1;
    if (group !== '' && inGroup === '')
      for (const name of groupsOf(list, item, group)) addTo(groups, name, status);
    else if (same.first.length < offset + limit) same.first.push(item);
  });
  const statuses = [...byStatus].sort(([a], [b]) => byWorst(a, b));
  const shown = ([] as Item[])
    .concat(...statuses.map(([, { first }]) => first))
    .slice(offset, offset + limit);
  const sorted = yield* sortSliced(
    [...groups.values()],
    (a, b) => byWorst(a.Status, b.Status) || byName(a.Name, b.Name),
  );
  return {
    Rows: yield* mapSliced(shown, list.rowOf),
    Total: statuses.reduce((sum, [, { count }]) => sum + count, 0),
    Statuses: statuses.map(([Status, { count }]) => ({ Status, Count: count })),
    Matching: matching,
    Groups: sorted.slice(offset, offset + limit),
    GroupCount: groups.size,
    Choices: withChoices
      ? {
          Tags: yield* choicesOf(tags),
          Labels: yield* choicesOf(labels),
          LabelKeys: yield* choicesOf(new Set(yield* mapSliced(labels, (label) => label.split('=')[0]!))),
        }
      : null,
  };
}

function compileQuery<Item>(
  list: List<Item, unknown>,
  { text, statuses, tag, label, group, inGroup }: ListQuery,
): (item: Item, status: string) => boolean {
  const hasWords = compileSearch(text);
  return (item, status) =>
    (statuses.length === 0 || statuses.includes(status)) &&
    (tag === '' || list.tagsOf(item).includes(tag)) &&
    (label === '' || list.labelsOf(item).includes(label)) &&
    (inGroup === '' || groupsOf(list, item, group).includes(inGroup)) &&
    (text === '' || hasWords([...list.textsOf(item), ...list.tagsOf(item), ...list.labelsOf(item)]));
}

/**
 * Returns the groups of an item when grouping by tag or by a label. An item with several values belongs to
 * several groups.
 */
function groupsOf<Item>(list: List<Item, unknown>, item: Item, by: string): string[] {
  const names =
    by === 'tag' ? list.tagsOf(item) : list.labelsOf(item).filter((label) => label.startsWith(`${by}=`));
  return names.length === 0 ? [`No ${by}`] : [...new Set(names)];
}

function addTo(groups: Map<string, Group>, name: string, status: string): void {
  const group = groups.getOrInsert(name, { Name: name, Status: status, Passing: 0, Count: 0 });
  if (byWorst(status, group.Status) < 0) group.Status = status;
  if (status === 'passing') group.Passing += 1;
  group.Count += 1;
}

function* choicesOf(values: ReadonlySet<string>): Work<{ Values: string[]; Count: number }> {
  return { Values: (yield* sortSliced([...values], byName)).slice(0, choicesMax), Count: values.size };
}

let collator: Intl.Collator | undefined;

/** Compares names in natural order, so that `rack-2` comes before `rack-10`. */
export function byName(a: string, b: string): number {
  collator ??= new Intl.Collator('en', { numeric: true });
  return collator.compare(a, b);
}

/**
 * Cuts a text to `lengthMax` characters, and marks it with "… (cut)" if it was longer. The log of a failed
 * cron job loses its middle instead, if there is room for both ends, because the error is usually last.
 */
export function cutText(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  if (isFailedRun(text) && lengthMax >= 200) return withoutMiddle(text, lengthMax);
  return lengthMax === 0 ? '' : `${text.slice(0, lengthMax).replace(/[\ud800-\udbff]$/, '')} … (cut)`;
}
