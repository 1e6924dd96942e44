/** History of one check, node or service from the event log: status changes, their number and the uptime. */

import { type Access, fullAccess } from '../../proto/acl/access.ts';
import { canReadEvent } from '../../proto/acl/event-access.ts';
import type { Clock } from '../../proto/host.ts';
import type { HistoryAnswer, HistoryQuery, HistorySpan, ServiceHistoryAnswer } from '../../proto/rpc.ts';
import { forEachSliced } from '../../proto/slices/lists.ts';
import { runSliced, type Work } from '../../proto/slices/scheduler.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { type HourMark, hourMs } from '../fsm/core-state.ts';
import type { Gap } from '../fsm/offset-gaps.ts';
import { availabilityNow, availabilityOverTime, type Instance, instancesOf } from './availability.ts';
import { EventIndex, type IndexSource } from './event-index.ts';
import { type Timeline, timelinesOf } from './timelines.ts';

/** Maximum number of spans in one answer; the oldest are omitted. */
const spansMax = 10_000;
/** Number of newest spans that include the output, which is read from the log. */
const outputsMax = 1_000;
/** Maximum number of spans of a service, and of the changes from which they are computed. The oldest are omitted. */
const serviceSpansMax = 1_000;
const serviceChangesMax = 50_000;
/** Statuses that count as up. Unknown ones count neither as up nor as down. */
const upStatuses = new Set(['passing', 'alive']);
const unknownStatuses = new Set(['', 'pending']);

export interface HistoryPorts {
  readonly source: IndexSource;
  readonly clock: Clock;
  /** Time of the cluster. */
  elapsedMs(): number;
  state(): {
    readonly catalog: Catalog;
    readonly events: { readonly gaps: readonly Gap[]; readonly hours: readonly HourMark[] };
  };
}

/** Current status in the catalog, which also covers changes before the first stored event. */
interface Present {
  readonly status: string;
  /** Null when the catalog does not store it. */
  readonly sinceMs: number | null;
  readonly output: string;
}

/** A period with one status. It ends where the next span begins. */
interface Span {
  readonly status: string;
  readonly fromMs: number;
  /** Offset of the event that began it; 0 when unknown. */
  readonly offset: number;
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
    const timelines = await runSliced(clock, timelinesOf(this.index.columns, query.node, [query.check]));
    const untilMs = clock.wallMs();
    const { spans, present, statusSinceMs } = this.#spans(
      query,
      timelines.get(query.check),
      knownMs,
      untilMs,
    );
    return {
      spans: await this.#shown(spans, present, access),
      changes: spans.filter((span) => span.offset !== 0 && span.fromMs > query.sinceMs).length,
      ...shares(spans, untilMs),
      untilMs,
      statusSinceMs,
      leaderless:
        query.check === '' ? this.index.leaderLosses.filter(({ toMs }) => toMs > query.sinceMs) : [],
      truncated: knownMs > query.sinceMs || spans.length > spansMax,
      offset,
      logId,
    };
  }

  /** Uses the instances and checks that are registered now. */
  async readService(name: string, sinceMs: number): Promise<ServiceHistoryAnswer> {
    await this.index.catchUp();
    return runSliced(this.#ports.clock, this.#service(name, sinceMs, await this.#knownFromMs()));
  }

  *#service(name: string, sinceMs: number, knownMs: number): Work<ServiceHistoryAnswer> {
    const instances = yield* instancesOf(this.#ports.state().catalog, name);
    const timelines = new Map<Instance, Map<string, Timeline>>();
    for (const instance of instances) {
      const checks = instance.parts.map(({ check }) => check);
      timelines.set(instance, yield* timelinesOf(this.index.columns, instance.node, checks));
      yield;
    }
    const untilMs = this.#ports.clock.wallMs();
    const times = [...timelines.values()].flatMap((own) =>
      Array.from(own.values(), ({ timesMs }) => timesMs),
    );
    const fromMs = yield* limitPeriod(times, sinceMs, untilMs);
    const spans = yield* availabilityOverTime(instances, (instance, check) => {
      const query = { node: instance.node, check, sinceMs: fromMs };
      return this.#spans(query, timelines.get(instance)!.get(check), knownMs, untilMs).spans;
    });
    return { status: availabilityNow(instances), spans: spans.slice(-serviceSpansMax), untilMs };
  }

  #spans(query: HistoryQuery, timeline: Timeline | undefined, knownMs: number, untilMs: number) {
    const present = this.#present(query);
    const restored = this.#restored(timeline, present);
    const timesMs = timeline === undefined ? [] : this.#possibleTimes(timeline, untilMs);
    const spans =
      timeline === undefined
        ? unchanged(present?.status ?? '', present?.sinceMs ?? knownMs, query.sinceMs)
        : spansOf({ ...timeline, timesMs }, present !== null, restored, knownMs, {
            fromMs: query.sinceMs,
            untilMs,
          });
    const statusSinceMs = restored?.fromMs ?? timesMs.at(-1) ?? present?.sinceMs ?? null;
    return { spans, present, statusSinceMs };
  }

  /**
   * Corrects times from a clock that was ahead, which would hide all later changes. The time of the cluster tells how old an event is
   * at least. An event with a later time gets the latest possible one, or that of the next change.
   */
  #possibleTimes({ offsets, timesMs }: Pick<Timeline, 'offsets' | 'timesMs'>, nowMs: number): number[] {
    const { hours } = this.#ports.state().events;
    const elapsedMs = this.#ports.elapsedMs();
    const times = [...timesMs];
    let hour = hours.length - 1;
    for (let at = times.length - 1; at >= 0; at--) {
      while (hour > 0 && hours[hour]!.offset > offsets[at]!) hour -= 1;
      const ageMs = elapsedMs - (hours[hour]?.elapsedMs ?? elapsedMs) - hourMs;
      const latestMs = nowMs - Math.max(0, ageMs);
      if (times[at]! > latestMs) times[at] = Math.min(latestMs, times[at + 1] ?? latestMs);
    }
    return times;
  }

  /** Start of the known history; 0 when all events are stored. */
  async #knownFromMs(): Promise<number> {
    const { first } = this.index.columns;
    if (first === 1) return 0;
    const event = await this.index.event(first);
    if (event === null) return 0;
    const change = { offsets: [first], timesMs: [Date.parse(event.Time)] };
    return this.#possibleTimes(change, this.#ports.clock.wallMs())[0]!;
  }

  /** A restored snapshot changes the status without an event. The new status begins at the time of the gap. */
  #restored(timeline: Timeline | undefined, present: Present | null): Span | null {
    const status = present?.status ?? '';
    const lastOffset = timeline?.offsets.at(-1);
    if (lastOffset === undefined || timeline?.last === status || timeline?.removedMs !== null) return null;
    const gap = this.#ports.state().events.gaps.findLast(({ from }) => from > lastOffset);
    return gap?.time === undefined ? null : { status, fromMs: Date.parse(gap.time), offset: 0 };
  }

  #present({ node, check }: HistoryQuery): Present | null {
    const catalog = this.#ports.state().catalog;
    if (check === '') {
      const row = catalog.node(node);
      return row === undefined ? null : { status: row.state, sinceMs: null, output: '' };
    }
    const row = catalog.check(node, check);
    if (row === undefined) return null;
    return { status: row.status, sinceMs: Date.parse(row.lastChange), output: row.output };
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
      shown.push({ ...span, toMs: next?.fromMs ?? null, output });
    }
    return shown;
  }

  async #output(offset: number, access: Access): Promise<string> {
    const event = await this.index.event(offset);
    return event !== null && canReadEvent(access, event) ? event.Output : '';
  }
}

/** Halves the period until it has few enough changes, and returns its start. Sorting millions of changes would block the server. */
function* limitPeriod(
  times: ReadonlyArray<readonly number[]>,
  sinceMs: number,
  untilMs: number,
): Work<number> {
  let fromMs = sinceMs;
  for (; fromMs < untilMs; fromMs = Math.ceil((fromMs + untilMs) / 2)) {
    let changes = 0;
    yield* forEachSliced(times, (list) => {
      changes += list.length - 1 - list.findLastIndex((atMs) => atMs <= fromMs);
    });
    if (changes <= serviceChangesMax) break;
  }
  return fromMs;
}

/** The status has not changed as far as the log shows. */
function unchanged(status: string, statusSinceMs: number, sinceMs: number): Span[] {
  return status === '' ? [] : [{ status, fromMs: Math.max(sinceMs, statusSinceMs), offset: 0 }];
}

/** Wrong clocks can produce times that go backwards. The order of the log counts. */
function spansOf(
  timeline: Pick<Timeline, 'before' | 'offsets' | 'timesMs' | 'statuses' | 'removedMs'>,
  isThere: boolean,
  restored: Span | null,
  knownMs: number,
  { fromMs: sinceMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
): Span[] {
  const { before, offsets, timesMs, statuses, removedMs } = timeline;
  let spans = unchanged(before, knownMs, sinceMs);
  const turn = (status: string, givenMs: number, offset: number) => {
    const atMs = Math.min(givenMs, untilMs);
    if (atMs <= sinceMs) spans = [{ status, fromMs: sinceMs, offset }];
    else spans.push({ status, fromMs: Math.max(atMs, spans.at(-1)?.fromMs ?? sinceMs), offset });
  };
  for (const [at, offset] of offsets.entries()) turn(statuses[at]!, timesMs[at]!, offset);
  if (removedMs !== null && !isThere) turn('', removedMs, 0);
  if (restored !== null) turn(restored.status, restored.fromMs, restored.offset);
  if (spans[0]?.status === '') spans.shift();
  return spans;
}

function shares(spans: readonly Span[], untilMs: number): { upMs: number; knownMs: number } {
  let upMs = 0;
  let knownMs = 0;
  for (const [at, { status, fromMs }] of spans.entries()) {
    if (unknownStatuses.has(status)) continue;
    const lengthMs = (spans[at + 1]?.fromMs ?? untilMs) - fromMs;
    knownMs += lengthMs;
    if (upStatuses.has(status)) upMs += lengthMs;
  }
  return { upMs, knownMs };
}
