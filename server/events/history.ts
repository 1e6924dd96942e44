/** History of one check or node from the event log: status changes, their number and the uptime. */

import { type Access, fullAccess } from '../../proto/acl/access.ts';
import { canReadEvent } from '../../proto/acl/event-access.ts';
import type { Clock } from '../../proto/host.ts';
import type { HistoryAnswer, HistoryQuery, HistorySpan } from '../../proto/rpc.ts';
import { runSliced } from '../../proto/slices/scheduler.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { type Now, readAvailability } from '../fsm/availability/read.ts';
import type { AvailabilityState } from '../fsm/availability/state.ts';
import { type HourMark, hourMs } from '../fsm/core-state.ts';
import type { Gap } from '../fsm/offset-gaps.ts';
import { EventIndex, type IndexSource } from './event-index.ts';
import { type Timeline, timelinesOf } from './timelines.ts';

/** Maximum number of spans in one answer; the oldest are omitted. */
const spansMax = 10_000;
/** Number of newest spans that include the output, which is read from the log. */
const outputsMax = 1_000;
/** Statuses of a check that count neither as up nor as down. */
const unknownStatuses = new Set(['', 'pending', 'unknown']);

export interface HistoryPorts {
  readonly source: IndexSource;
  readonly clock: Clock;
  now(): Now;
  state(): AvailabilityState & {
    readonly catalog: Catalog;
    readonly events: { readonly gaps: readonly Gap[]; readonly hours: readonly HourMark[] };
  };
}

/** Current status in the catalog, which also covers changes before the first stored event. */
interface Present {
  readonly status: string;
  /** Null when the catalog does not store it. */
  readonly sinceWallMs: number | null;
  readonly output: string;
}

/** A period with one status. It ends where the next span begins. */
interface Span {
  readonly status: string;
  readonly fromWallMs: number;
  /** Offset of the event that began it; 0 when unknown. */
  readonly offset: number;
}

interface Statuses {
  readonly spans: readonly Span[];
  readonly statusSinceWallMs: number | null;
}

export class History {
  readonly index: EventIndex;
  readonly #ports: HistoryPorts;

  constructor(ports: HistoryPorts) {
    this.#ports = ports;
    this.index = new EventIndex(ports.source, ports.clock);
  }

  /** The id of the check may have belonged to another service before: `access` decides about each output. */
  async read(query: HistoryQuery, access: Access = fullAccess): Promise<HistoryAnswer> {
    const { source, clock } = this.#ports;
    await this.index.catchUp();
    const { last: offset, logId } = source;
    const knownMs = await this.#knownFromMs();
    const ids = [query.check, ''];
    const timelines = await runSliced(clock, timelinesOf(this.index.columns, query.node, ids));
    const untilWallMs = clock.wallMs();
    const [own, ofNode] = ids.map((check) =>
      this.#spans({ ...query, check }, timelines.get(check), knownMs, untilWallMs),
    );
    const { present } = own!;
    const { spans, statusSinceWallMs, ...uptime } =
      query.check === '' ? this.#ofNode(query, own!) : this.#ofCheck(query, own!, ofNode!, untilWallMs);
    return {
      spans: await this.#shown(spans, present, access),
      ...uptime,
      untilWallMs,
      statusSinceWallMs,
      leaderless:
        query.check === ''
          ? this.index.leaderLosses.filter(({ toWallMs }) => toWallMs > query.sinceWallMs)
          : [],
      truncated: knownMs > query.sinceWallMs || spans.length > spansMax,
      offset,
      logId,
    };
  }

  /** The uptime is the recorded one. A node without an agent is always alive, so its spans are the recorded ones too. */
  #ofNode({ node: name, sinceWallMs }: HistoryQuery, own: Statuses) {
    const state = this.#ports.state();
    const query = { kind: 'node', name, sinceWallMs, dayStartsWallMs: [] } as const;
    const recorded = readAvailability(state, query, this.#ports.now());
    const { upMs, downMs } = recorded.figures;
    const uptime = { upMs, knownMs: upMs + downMs };
    if (!state.catalog.node(name)?.external)
      return {
        spans: own.spans,
        statusSinceWallMs: own.statusSinceWallMs,
        changes: changesOf(own, sinceWallMs),
        ...uptime,
      };
    const known =
      recorded.spans.length > 0 ? recorded.spans : [{ status: '', fromWallMs: recorded.untilWallMs }];
    const spans = known.map(({ status, fromWallMs }) => ({
      status: status || 'unknown',
      fromWallMs,
      offset: 0,
    }));
    return { spans, statusSinceWallMs: recorded.statusSinceWallMs, changes: spans.length - 1, ...uptime };
  }

  /** A check has no results while its node is failed, although the catalog keeps its last status. */
  #ofCheck({ node, sinceWallMs }: HistoryQuery, own: Statuses, ofNode: Statuses, untilWallMs: number) {
    const spans = unknownWhileFailed(own.spans, ofNode.spans);
    const last = spans.at(-1);
    const changedWallMs =
      last?.fromWallMs === ofNode.spans.at(-1)?.fromWallMs && spans.length > 1 ? last!.fromWallMs : null;
    const statusSinceWallMs =
      last?.status === 'unknown' ? ofNode.statusSinceWallMs : (changedWallMs ?? own.statusSinceWallMs);
    // Nobody checks a node without an agent whose checks are stale.
    const isStaleUnknown = this.#ports.state().catalog.node(node)?.external === true;
    return {
      spans,
      statusSinceWallMs,
      changes: changesOf(own, sinceWallMs),
      ...shares(spans, untilWallMs, isStaleUnknown),
    };
  }

  #spans(query: HistoryQuery, timeline: Timeline | undefined, knownMs: number, untilWallMs: number) {
    const present = this.#present(query);
    const restored = this.#restored(timeline, present);
    const timesWallMs = timeline === undefined ? [] : this.#possibleTimes(timeline, untilWallMs);
    const spans =
      timeline === undefined
        ? unchanged(present?.status ?? '', present?.sinceWallMs ?? knownMs, query.sinceWallMs)
        : spansOf({ ...timeline, timesWallMs }, present !== null, restored, knownMs, {
            fromWallMs: query.sinceWallMs,
            untilWallMs,
          });
    const statusSinceWallMs = restored?.fromWallMs ?? timesWallMs.at(-1) ?? present?.sinceWallMs ?? null;
    return { spans, present, statusSinceWallMs };
  }

  /**
   * Corrects times from a clock that was ahead, which would hide all later changes. The time of the cluster tells how old an event is
   * at least. An event with a later time gets the latest possible one, or that of the next change.
   */
  #possibleTimes(
    { offsets, timesWallMs }: Pick<Timeline, 'offsets' | 'timesWallMs'>,
    nowWallMs: number,
  ): number[] {
    const { hours } = this.#ports.state().events;
    const clusterMs = this.#ports.now().clusterMs;
    const times = [...timesWallMs];
    let hour = hours.length - 1;
    for (let at = times.length - 1; at >= 0; at--) {
      while (hour > 0 && hours[hour]!.offset > offsets[at]!) hour -= 1;
      const ageMs = clusterMs - (hours[hour]?.clusterMs ?? clusterMs) - hourMs;
      const latestWallMs = nowWallMs - Math.max(0, ageMs);
      if (times[at]! > latestWallMs) times[at] = Math.min(latestWallMs, times[at + 1] ?? latestWallMs);
    }
    return times;
  }

  /** Start of the known history; 0 when all events are stored. */
  async #knownFromMs(): Promise<number> {
    const { first } = this.index.columns;
    if (first === 1) return 0;
    const event = await this.index.event(first);
    if (event === null) return 0;
    const change = { offsets: [first], timesWallMs: [Date.parse(event.Time)] };
    return this.#possibleTimes(change, this.#ports.clock.wallMs())[0]!;
  }

  /** A restored snapshot changes the status without an event. The new status begins at the time of the gap. */
  #restored(timeline: Timeline | undefined, present: Present | null): Span | null {
    const status = present?.status ?? '';
    const lastOffset = timeline?.offsets.at(-1);
    if (lastOffset === undefined || timeline?.last === status || timeline?.removedWallMs !== null)
      return null;
    const gap = this.#ports.state().events.gaps.findLast(({ from }) => from > lastOffset);
    return gap?.time === undefined ? null : { status, fromWallMs: Date.parse(gap.time), offset: 0 };
  }

  #present({ node, check }: HistoryQuery): Present | null {
    const catalog = this.#ports.state().catalog;
    if (check === '') {
      const row = catalog.node(node);
      return row === undefined ? null : { status: row.state, sinceWallMs: null, output: '' };
    }
    const row = catalog.check(node, check);
    if (row === undefined) return null;
    return { status: row.status, sinceWallMs: Date.parse(row.lastChange), output: row.output };
  }

  async #shown(spans: readonly Span[], present: Present | null, access: Access): Promise<HistorySpan[]> {
    const firstShown = Math.max(0, spans.length - spansMax);
    const firstTold = spans.length - outputsMax;
    const shown: HistorySpan[] = [];
    for (let at = firstShown; at < spans.length; at++) {
      const span = spans[at]!;
      const next = spans[at + 1];
      let output = '';
      if (span.offset !== 0 && at >= firstTold) output = await this.#output(span.offset, access);
      else if (next === undefined && span.status === present?.status) output = present.output;
      shown.push({ ...span, toWallMs: next?.fromWallMs ?? null, output });
    }
    return shown;
  }

  async #output(offset: number, access: Access): Promise<string> {
    const event = await this.index.event(offset);
    return event !== null && canReadEvent(access, event) ? event.Output : '';
  }
}

function changesOf({ spans }: Statuses, sinceWallMs: number): number {
  return spans.filter((span) => span.offset !== 0 && span.fromWallMs > sinceWallMs).length;
}

function unknownWhileFailed(ofCheck: readonly Span[], ofNode: readonly Span[]): readonly Span[] {
  if (!ofNode.some(({ status }) => status === 'failed')) return ofCheck;
  const changes = [
    ...ofCheck.map((span) => ({ span, isOwn: true })),
    ...ofNode.map((span) => ({ span, isOwn: false })),
  ].sort((a, b) => a.span.fromWallMs - b.span.fromWallMs);
  const spans: Span[] = [];
  let own: Span | undefined;
  for (const { span, isOwn } of changes) {
    if (isOwn) own = span;
    // An agent that was only cut off reports its results later.
    const isFailed = !isOwn && span.status === 'failed';
    if (own === undefined) continue;
    const shown = isFailed && own.status !== '' ? { status: 'unknown', offset: 0 } : own;
    if (spans.at(-1)?.fromWallMs === span.fromWallMs && !isOwn && shown.status !== spans.at(-1)!.status)
      spans.pop();
    if (shown.status !== spans.at(-1)?.status) spans.push({ ...shown, fromWallMs: span.fromWallMs });
  }
  return spans;
}

/** The status has not changed as far as the log shows. */
function unchanged(status: string, statusSinceWallMs: number, sinceWallMs: number): Span[] {
  return status === '' ? [] : [{ status, fromWallMs: Math.max(sinceWallMs, statusSinceWallMs), offset: 0 }];
}

/** Wrong clocks can produce times that go backwards. The order of the log counts. */
function spansOf(
  timeline: Pick<Timeline, 'before' | 'offsets' | 'timesWallMs' | 'statuses' | 'removedWallMs'>,
  isThere: boolean,
  restored: Span | null,
  knownMs: number,
  { fromWallMs: sinceWallMs, untilWallMs }: { readonly fromWallMs: number; readonly untilWallMs: number },
): Span[] {
  const { before, offsets, timesWallMs, statuses, removedWallMs } = timeline;
  let spans = unchanged(before, knownMs, sinceWallMs);
  const turn = (status: string, givenWallMs: number, offset: number) => {
    const atWallMs = Math.min(givenWallMs, untilWallMs);
    if (atWallMs <= sinceWallMs) spans = [{ status, fromWallMs: sinceWallMs, offset }];
    else
      spans.push({ status, fromWallMs: Math.max(atWallMs, spans.at(-1)?.fromWallMs ?? sinceWallMs), offset });
  };
  for (const [at, offset] of offsets.entries()) turn(statuses[at]!, timesWallMs[at]!, offset);
  if (removedWallMs !== null && !isThere) turn('', removedWallMs, 0);
  if (restored !== null) turn(restored.status, restored.fromWallMs, restored.offset);
  if (spans[0]?.status === '') spans.shift();
  return spans;
}

function shares(
  spans: readonly Span[],
  untilWallMs: number,
  isStaleUnknown: boolean,
): { upMs: number; knownMs: number } {
  let upMs = 0;
  let knownMs = 0;
  for (const [at, { status, fromWallMs }] of spans.entries()) {
    if (unknownStatuses.has(status) || (isStaleUnknown && status === 'stale')) continue;
    const lengthMs = (spans[at + 1]?.fromWallMs ?? untilWallMs) - fromWallMs;
    knownMs += lengthMs;
    if (status === 'passing') upMs += lengthMs;
  }
  return { upMs, knownMs };
}
