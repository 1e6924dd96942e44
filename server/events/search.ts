/**
 * Searches the whole event log for the newest events that match a filter. The in-memory index selects the
 * candidates, so only those are read from disk.
 */
import type { Access } from '../../proto/acl/access.ts';
import { canReadEvent, canReadService, withReadableServices } from '../../proto/acl/event-access.ts';
import { compileEventFilter, compileNameFilter, everyEvent } from '../../proto/filter/event-filter.ts';
import { compileSearch } from '../../proto/filter/word-search.ts';
import type { EventSearch, FoundEvents } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { runPromptly, runSliced, type Work } from '../../proto/runtime/slices/scheduler.ts';
import { labelsOf } from '../../proto/schema/check-labels.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { shownCheckName } from '../../proto/text/plain-words.ts';
import type { Catalog } from '../state/catalog/catalog.ts';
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
  catalog(): Catalog;
}

/**
 * Returns the newest events that match the search and that `access` may read. Throws BAD_REQUEST for an
 * invalid filter.
 */
export async function searchEvents(
  { index, clock, catalog }: SearchPorts,
  search: EventSearch,
  access: Access,
): Promise<Omit<FoundEvents, 'logId' | 'gaps'>> {
  const { filter, text, limit, sinceWallMs } = search;
  const hasExpression = compileEventFilter({ ...everyEvent, expression: filter.expression }, () => undefined);
  const hasWords = compileSearch(text);
  await index.catchUp();
  const { columns, last: offset } = index;
  const countMax = filter.expression === '' && text === '' && sinceWallMs === undefined ? limit : examinedMax;
  const bounded = { ...search, before: Math.min(search.before ?? offset + 1, offset + 1) };
  const offsets = await runSliced(
    clock,
    candidates(columns, bounded, catalog(), access, countMax + 1),
    'reads',
  );
  const events: FoundEvents['events'][number][] = [];
  let usedMs = 0;
  let examined = 0;
  for await (const event of readAll(index, offsets.slice(0, countMax))) {
    examined += 1;
    if (event === undefined || !canReadEvent(access, event)) continue;
    if (sinceWallMs !== undefined && Date.parse(event.Time) < sinceWallMs) continue;
    const checkName = checkNameOf(catalog(), event, access);
    const { Node, Service, ServiceName, Check, Output, Kind } = event;
    const texts = [Node, Service, ServiceName, Check, checkName, Output, Kind];
    const matches = () => {
      const beganMs = clock.nowMs();
      const isMatch = hasExpression(event) && hasWords(texts);
      usedMs += clock.nowMs() - beganMs;
      return isMatch;
    };
    if (await runPromptly(clock, matches, 'reads'))
      events.push({ event: withReadableServices(access, event), checkName });
    if (events.length === limit || usedMs >= computingMsMax) break;
  }
  const before = examined < offsets.length ? offsets[examined - 1]! : 0;
  const oldest = await index.event(before || columns.first);
  const isWholeLog = before === 0 && columns.first === 1;
  return { events, offset, before, since: isWholeLog ? '' : (oldest?.Time ?? '') };
}

/**
 * Returns the offsets of the readable events that match the filter apart from its expression, newest first.
 */
function* candidates(
  columns: IndexColumns,
  { filter, after, before, sinceWallMs }: EventSearch & { readonly before: number },
  catalog: Catalog,
  access: Access,
  countMax: number,
): Work<number[]> {
  const matches = compileNameFilter(
    filter,
    (node, id) => catalog.service(node, id),
    (node, check) => labelsOf(catalog.check(node, check)),
  );
  const offsets: number[] = [];
  let count = 0;
  for (const event of filter.nodes.length === 1 ? columns.ofNode(filter.nodes[0]!) : columns.upTo(before)) {
    if (event.Offset <= after || offsets.length === countMax) break;
    const mayBeRecent = sinceWallMs === undefined || columns.mayBeWrittenSince(event.Offset, sinceWallMs);
    if (event.Offset < before && mayBeRecent && matches(event) && canReadEvent(access, event))
      offsets.push(event.Offset);
    if (++count % eventsPerStep === 0) yield;
  }
  return offsets;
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
