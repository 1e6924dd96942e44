/**
 * Searches the whole event log for the newest events that match a filter. The in-memory index selects the
 * candidates, so only those are read from disk.
 */

import type { Access } from '../../proto/acl/access.ts';
import { canReadEvent, canReadService, readableEvent } from '../../proto/acl/event-access.ts';
import { compileEventFilter, compileNameFilter } from '../../proto/filter/event-filter.ts';
import { eventView } from '../../proto/filter/event-view.ts';
import { compileSearch } from '../../proto/filter/word-search.ts';
import type { EventSearch, FoundEvents } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { runPromptly, runSliced, type Work } from '../../proto/runtime/slices/scheduler.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { editedName } from '../../proto/wording/node-title.ts';
import { shownCheckName } from '../../proto/wording/plain-words.ts';
import type { Catalog } from '../state/catalog/catalog.ts';
import type { State } from '../state/fsm/state.ts';
import { catalogLookups } from './catalog-lookups.ts';
import type { EventIndex } from './event-index.ts';
import type { IndexColumns } from './index-columns.ts';

/**
 * `examinedMax` is the maximum number of events that one search examines, and `readsMax` is the maximum
 * number of reads that it makes. A search with a filter expression or search text must read the full events,
 * because the index contains no outputs.
 */
const examinedMax = 10_000;
const readsMax = 1_000;
/**
 * Maximum computing time of one search, which a slow regular expression can reach. The response then tells
 * where the next search should continue.
 */
const computingMsMax = 1_000;
/**
 * Number of nearby offsets that are fetched in one read, since a disk read scans that many records anyway.
 */
const readEvents = 64;
const eventsPerStep = 1_024;

export interface SearchPorts {
  readonly index: EventIndex;
  readonly clock: Clock;
  state(): Readonly<State>;
}

/**
 * Returns the newest events that match the search and that `access` may read. Throws BAD_REQUEST for an
 * invalid filter.
 */
export async function searchEvents(
  { index, clock, state }: SearchPorts,
  search: EventSearch,
  access: Access,
): Promise<Omit<FoundEvents, 'logId' | 'gaps'>> {
  const { filter, text, limit, sinceWallMs } = search;
  const view = eventView(filter, compileEventFilter(filter, ...catalogLookups(state)));
  const hasWords = compileSearch(text);
  await index.catchUp();
  const { columns, last: offset } = index;
  const countMax = filter.expression === '' && text === '' && sinceWallMs === undefined ? limit : examinedMax;
  const bounded = { ...search, before: Math.min(search.before ?? offset + 1, offset + 1) };
  const { offsets, isComplete } = await runSliced(
    clock,
    candidates(columns, bounded, state, access, countMax + 1),
    'reads',
  );
  const events: FoundEvents['events'][number][] = [];
  let usedMs = 0;
  let examined = 0;
  // If the candidates reach their limit, the last one only shows that there are more.
  for await (const stored of readAll(index, isComplete ? offsets : offsets.slice(0, -1))) {
    examined += 1;
    const event = stored && readableEvent(access, stored);
    if (!event) continue;
    if (sinceWallMs !== undefined && Date.parse(event.Time) < sinceWallMs) continue;
    const checkName = checkNameOf(state().catalog, event, access);
    const titles = titlesOf(state().catalog, event, access);
    const { Node, Service, ServiceName, Check, Output, Kind } = event;
    const texts = [
      Node,
      Service,
      ServiceName,
      Check,
      checkName,
      Output,
      Kind,
      ...Object.values(titles ?? {}),
    ];
    const select = () => {
      const beganMs = clock.nowMs();
      const selected = hasWords(texts) ? view(event) : null;
      usedMs += clock.nowMs() - beganMs;
      return selected;
    };
    const shown = await runPromptly(clock, select, 'reads');
    if (shown !== null) events.push({ event: shown, checkName, ...(titles && { titles }) });
    if (events.length === limit || usedMs >= computingMsMax) break;
  }
  const before = examined < offsets.length ? offsets[examined - 1]! : 0;
  const oldest = await index.event(before || columns.first);
  const isWholeLog = before === 0 && columns.first === 1;
  return { events, offset, before, since: isWholeLog ? '' : (oldest?.Time ?? '') };
}

/**
 * Returns the offsets of the readable events that match the filter apart from its expression, newest first.
 * The index does not know what an alert stands for, so all alerts that stand for something are included.
 */
function* candidates(
  columns: IndexColumns,
  { filter, after, before, sinceWallMs }: EventSearch & { readonly before: number },
  state: SearchPorts['state'],
  access: Access,
  countMax: number,
): Work<{ offsets: number[]; isComplete: boolean }> {
  const matches = compileNameFilter(filter, ...catalogLookups(state));
  const wantsAlerts = filter.kinds.length === 0 || filter.kinds.some((kind) => kind.startsWith('alert.'));
  const hasLarger = wantsAlerts && columns.lastLargerOffset > Math.max(after, columns.first - 1);
  const isOfNode = filter.nodes.length === 1 && !hasLarger;
  const offsets: number[] = [];
  let [count, matched] = [0, 0];
  for (const event of isOfNode ? columns.ofNode(filter.nodes[0]!) : columns.upTo(before)) {
    if (event.Offset <= after) break;
    if (++count % eventsPerStep === 0) yield;
    const mayBeRecent = sinceWallMs === undefined || columns.mayBeWrittenSince(event.Offset, sinceWallMs);
    if (event.Offset >= before || !mayBeRecent) continue;
    if (matches(event) && canReadEvent(access, event)) matched += 1;
    else if (!(wantsAlerts && event.isLarger)) continue;
    if (offsets.push(event.Offset) > examinedMax || matched === countMax)
      return { offsets, isComplete: false };
  }
  return { offsets, isComplete: true };
}

/**
 * Yields the event of each of these descending offsets, or undefined if it has been trimmed. Ends early after
 * `readsMax` reads.
 */
async function* readAll(
  index: EventIndex,
  offsets: readonly number[],
): AsyncGenerator<HealthEvent | undefined> {
  for (let at = 0, reads = 0; at < offsets.length && reads < readsMax; reads++) {
    const near = offsets.slice(at, at + readEvents).filter((offset) => offset > offsets[at]! - readEvents);
    const stored = new Map<number, { readonly event: HealthEvent }>();
    // Several reads may be needed, because a read stops at a gap and at the first event that is cached in
    // memory.
    for (let after = near.at(-1)! - 1; after < near[0]!; ) {
      const page = await index.read(after, { limit: near[0]! - after, bytesMax: 1024 * 1024 });
      for (const each of page) stored.set(each.offset, each);
      after = page.at(-1)?.offset ?? after + 1;
    }
    for (const offset of near) yield stored.get(offset)?.event;
    at += near.length;
  }
}

/** Returns the current titles of the readable targets and cron jobs that the event names, or null. */
function titlesOf(catalog: Catalog, { Kind, Node, Output }: HealthEvent, access: Access) {
  const names = Kind === 'definitions.applied' ? Output.split(editedName).filter((_, at) => at % 2) : [Node];
  const titles = names.flatMap((name) => {
    const title = catalog.node(name)?.title;
    return title !== undefined && access.allows('node:read', name) ? [[name, title] as const] : [];
  });
  return titles.length === 0 ? null : Object.fromEntries(titles);
}

/**
 * Returns the current name of the event's check, or '' if the token may not read it. Access is checked again
 * because the check id may now belong to another service.
 */
function checkNameOf(catalog: Catalog, { Node, Check }: HealthEvent, access: Access): string {
  const row = catalog.check(Node, Check);
  return row !== undefined && canReadService(access, row.serviceId, row.serviceName)
    ? shownCheckName(row.name)
    : '';
}
