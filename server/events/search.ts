/**
 * Searches the whole event log for the newest events that match a filter. The in-memory index selects the
 * candidates, so only those are read from disk.
 */

import type { Access } from '../../proto/acl/access.ts';
import { canReadEvent, canReadService, readableEvent } from '../../proto/acl/event-access.ts';
import { compileEventFilter, compileNameFilter } from '../../proto/filter/event-filter.ts';
import { eventView } from '../../proto/filter/event-view.ts';
import { compileSearch } from '../../proto/filter/word-search.ts';
import type { StoredEvent } from '../../proto/rpc/event-page.ts';
import type { EventSearch, FoundEvents } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { runPromptly, runSliced } from '../../proto/runtime/slices/scheduler.ts';
import { affectsDiscovery } from '../../proto/schema/check-labels.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { plainSentence } from '../../proto/wording/event-sentence.ts';
import { editedName } from '../../proto/wording/node-title.ts';
import { shownCheckName } from '../../proto/wording/plain-words.ts';
import type { Catalog } from '../state/catalog/catalog.ts';
import type { State } from '../state/fsm/state.ts';
import { findCandidates } from './candidates.ts';
import { catalogLookups } from './catalog-lookups.ts';
import type { EventIndex } from './event-index.ts';
import type { IndexColumns, IndexedEvent } from './index-columns.ts';

/** After this many reads, a search begins no further batch of events. */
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
  const { filter, text, limit, sinceWallMs, timeline } = search;
  const view = eventView(filter, compileEventFilter(filter, ...catalogLookups(state)));
  const hasWords = compileSearch(text);
  await index.catchUp();
  const { columns, last: offset } = index;
  const isExact = filter.expression === '' && text === '' && (timeline || sinceWallMs === undefined);
  const servicesOf = (event: HostEvent) =>
    timeline
      ? affectedServices(state().catalog, columns, event).filter((name) =>
          access.allows('service:read', name),
        )
      : [];
  // To a filter, the event of a host looks like one of the service that it asks for.
  const forFilter = <Event extends HostEvent>(event: Event): Event => {
    const ServiceName =
      filter.services.length > 0 && servicesOf(event).find((name) => filter.services.includes(name));
    return ServiceName ? { ...event, ServiceName } : event;
  };
  const matches = compileNameFilter(filter, ...catalogLookups(state));
  const isMatch = (event: IndexedEvent) => matches(forFilter(event)) && canReadEvent(access, event);
  const { offsets, isComplete } = await runSliced(
    clock,
    findCandidates(columns, search, offset, isMatch, isExact ? limit + 1 : Infinity),
    'reads',
  );
  const events: FoundEvents['events'][number][] = [];
  let usedMs = 0;
  let examined = 0;
  // If the candidates reach their limit, the last one only shows that there are more.
  for await (const stored of readAll(index, isComplete ? offsets : offsets.slice(0, -1), limit)) {
    examined += 1;
    const event = stored && readableEvent(access, stored);
    if (!event) continue;
    if (!timeline && sinceWallMs !== undefined && Date.parse(event.Time) < sinceWallMs) continue;
    const checkName = checkNameOf(state().catalog, event, access);
    const titles = titlesOf(state().catalog, event, access);
    const services = servicesOf(event);
    const texts = () => [
      ...[event.Node, event.Service, event.ServiceName, event.Check, event.Output, event.Kind, event.To],
      ...[checkName, ...services, ...(timeline ? [plainSentence(event, checkName)] : [])],
      // A sentence has a title in place of a name, and so perhaps with a colon or a full stop.
      ...Object.values(titles ?? {}).flatMap((title) => [`${title}:`, `${title}.`]),
    ];
    const select = () => {
      const beganMs = clock.nowMs();
      const filtered = forFilter(event);
      const selected = text === '' || hasWords(texts()) ? view(filtered) : null;
      usedMs += clock.nowMs() - beganMs;
      return selected === filtered ? event : selected;
    };
    const shown = await runPromptly(clock, select, 'reads');
    if (shown !== null)
      events.push({
        event: shown,
        checkName,
        ...(titles && { titles }),
        ...(services.length > 0 && { services }),
      });
    if (events.length === limit || usedMs >= computingMsMax) break;
  }
  const before = examined < offsets.length ? offsets[examined - 1]! : 0;
  const oldest = await index.event(before || columns.first);
  const isWholeLog = before === 0 && columns.first === 1;
  return { events, offset, before, since: isWholeLog ? '' : (oldest?.Time ?? '') };
}

type HostEvent = Pick<HealthEvent, 'Offset' | 'Kind' | 'Node' | 'Service' | 'ServiceName' | 'Check'>;
const hostKinds = /^(?:node\.(?!enrolled|evidence)|maintenance\.|silence\.|check\.changed|note\.|repair\.)/;

/** Returns the services that the host had, if this event of the host itself concerns them. */
function affectedServices(catalog: Catalog, { hosts }: IndexColumns, event: HostEvent): string[] {
  const { Offset, Kind, Node, Service, Check } = event;
  if (Node === '' || Service !== '' || !hostKinds.test(Kind)) return [];
  const check = /^(?:check|repair|silence)/.test(Kind) && catalog.check(Node, Check);
  if (check && !affectsDiscovery(check)) return [];
  const present = catalog.servicesOf(Node).map(({ name }) => name);
  return hosts.servicesAt(Node, Offset, present);
}

/**
 * Yields the event of each offset, or undefined if it has been trimmed. Ends early after `readsMax` reads. The order
 * of a timeline jumps back and forth in the log, so as many events as a page needs are read together, by offset.
 */
async function* readAll(
  index: EventIndex,
  offsets: readonly number[],
  pageEvents: number,
): AsyncGenerator<HealthEvent | undefined> {
  const batchEvents = Math.max(readEvents, pageEvents);
  for (let at = 0, reads = 0; at < offsets.length && reads < readsMax; at += batchEvents) {
    const batch = offsets.slice(at, at + batchEvents);
    const wanted = new Map<number, StoredEvent | undefined>(batch.map((offset) => [offset, undefined]));
    for (const { first, last } of rangesOf(batch)) {
      reads += 1;
      // Several reads may be needed, because a read stops at a gap and at the first event that is cached in
      // memory.
      for (let after = first - 1; after < last;) {
        const page = await index.read(after, { limit: last - after, bytesMax: 256 * 1024 });
        for (const each of page) if (wanted.has(each.offset)) wanted.set(each.offset, each);
        after = page.at(-1)?.offset ?? after + 1;
      }
    }
    for (const stored of wanted.values()) yield stored?.event;
  }
}

/** Joins the offsets that are near each other into ranges. */
function rangesOf(offsets: readonly number[]): Array<{ first: number; last: number }> {
  const ranges: Array<{ first: number; last: number }> = [];
  for (const offset of offsets.toSorted((a, b) => a - b)) {
    const range = ranges.at(-1);
    if (range !== undefined && offset - range.last < readEvents) range.last = offset;
    else ranges.push({ first: offset, last: offset });
  }
  return ranges;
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
