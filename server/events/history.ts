/** History of one check or node from the event log: status changes, their number and the uptime. */

import { type Access, fullAccess } from '../../proto/acl/access.ts';
import { canReadEvent } from '../../proto/acl/event-access.ts';
import type { HistoryAnswer, HistoryQuery, HistorySpan } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { runSliced } from '../../proto/runtime/slices/scheduler.ts';
import { isSite } from '../../proto/schema/catalog.ts';
import { type Now, readAvailability } from '../state/fsm/availability/read.ts';
import type { AvailabilityState } from '../state/fsm/availability/state.ts';
import { type HourMark, hourMs } from '../state/fsm/core-state.ts';
import { type EstimatesState, estimateOf } from '../state/fsm/estimates.ts';
import type { Gap } from '../state/fsm/offset-gaps.ts';
import { EventIndex, type IndexSource } from './event-index.ts';
import type { IndexFiles } from './index-files.ts';
import { type Timeline, timelinesOf } from './timelines.ts';

/** Maximum number of spans in one answer; the oldest are omitted. */
const spansMax = 10_000;
/** Number of newest spans that include the output, which is read from the log. */
const outputsMax = 1_000;
/** Statuses of a check that count as neither up nor down. */
const unknownStatuses = new Set(['', 'pending', 'unknown']);

export interface HistoryPorts {
  readonly source: IndexSource;
  readonly files?: IndexFiles;
  readonly clock: Clock;
  now(): Now;
  state(): AvailabilityState &
    EstimatesState & {
      readonly events: { readonly gaps: readonly Gap[]; readonly hours: readonly HourMark[] };
    };
}

/**
 * The current status in the catalog. It is known even if the last change is older than the first stored
 * event.
 */
interface Present {
  readonly status: string;
  /** Since when the status has applied, in Unix milliseconds; null if the catalog does not store that. */
  readonly sinceWallMs: number | null;
  readonly output: string;
}

/** A period with one status. It ends where the next span begins. */
interface Span {
  readonly status: string;
  readonly fromWallMs: number;
  /** Offset of the event that began this span; 0 if it is unknown. */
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
    this.index = new EventIndex(ports.source, ports.clock, undefined, ports.files);
  }

  /**
   * Returns the history of a check or node. `access` is checked for each output separately, because the
   * check's id may have belonged to another service earlier.
   */
  async read(query: HistoryQuery, access: Access = fullAccess): Promise<HistoryAnswer> {
    const { source, clock } = this.#ports;
    await this.index.catchUp();
    const { last: offset, logId } = source;
    const knownMs = await this.#knownFromMs();
    const ids = [query.check, ''];
    const timelines = await runSliced(clock, timelinesOf(this.index.columns, query.node, ids), 'reads');
    const untilWallMs = clock.wallMs();
    const [own, ofNode] = ids.map((check) =>
      this.#spans({ ...query, check }, timelines.get(check), knownMs, untilWallMs),
    );
    const { present } = own!;
    const { spans, statusSinceWallMs, ...uptime } =
      query.check === '' ? this.#ofNode(query, own!) : this.#ofCheck(query, own!, ofNode!, untilWallMs);
    return {
      spans: await this.#shown(query.node, spans, present, access),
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

  /**
   * Builds the status history of a node. The uptime comes from the stored uptime history
   * (`server/state/fsm/availability/`). For a node without an agent, the periods of each status come from
   * there too, because the node's events show it as always alive.
   */
  #ofNode({ node: name, sinceWallMs }: HistoryQuery, own: Statuses) {
    const state = this.#ports.state();
    const query = { kind: 'node', name, sinceWallMs, dayStartsWallMs: [] } as const;
    const recorded = readAvailability(state, query, this.#ports.now());
    const { upMs, downMs } = recorded.figures;
    const uptime = { upMs, knownMs: upMs + downMs };
    const row = state.catalog.node(name);
    if (!row?.external || isSite(row))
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

  /**
   * Builds the history of a check. The check counts as unknown while its node is failed, even though the
   * catalog keeps its last status.
   */
  #ofCheck({ node, sinceWallMs }: HistoryQuery, own: Statuses, ofNode: Statuses, untilWallMs: number) {
    const spans = unknownWhileFailed(own.spans, ofNode.spans);
    const last = spans.at(-1);
    const changedWallMs =
      last?.fromWallMs === ofNode.spans.at(-1)?.fromWallMs && spans.length > 1 ? last!.fromWallMs : null;
    const statusSinceWallMs =
      last?.status === 'unknown' ? ofNode.statusSinceWallMs : (changedWallMs ?? own.statusSinceWallMs);
    const state = this.#ports.state();
    const row = state.catalog.node(node);
    const query = { kind: 'node', name: node, sinceWallMs, dayStartsWallMs: [] } as const;
    const counted =
      row?.appliedAs === 'targets'
        ? unknownWhileCutOff(spans, readAvailability(state, query, this.#ports.now()).spans)
        : spans;
    return {
      spans,
      statusSinceWallMs,
      changes: changesOf(own, sinceWallMs),
      // On a node without an agent, `stale` only means that no agent is checking it, so that time counts as
      // unknown rather than down.
      ...shares(counted, untilWallMs, row?.external === true),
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
   * Corrects event times that came from a clock that was ahead, because a time in the future would hide all
   * later changes. The cluster time, which is stored for one event per hour, tells how old each event must at
   * least be. An event whose time is too recent for that age is moved back to the latest possible time, but
   * not past the next change.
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

  /**
   * Returns the time of the oldest indexed event, where the known history starts; 0 if no event has been
   * removed.
   */
  async #knownFromMs(): Promise<number> {
    const { first } = this.index.columns;
    if (first === 1) return 0;
    const event = await this.index.event(first);
    if (event === null) return 0;
    const change = { offsets: [first], timesWallMs: [Date.parse(event.Time)] };
    return this.#possibleTimes(change, this.#ports.clock.wallMs())[0]!;
  }

  /**
   * A snapshot restore can change a status without writing an event. If that has happened, returns a span
   * with the current status that begins at the time of the restore. If the event was lost instead, the catalog
   * still has the time of a check's change. Otherwise returns null.
   */
  #restored(timeline: Timeline | undefined, present: Present | null): Span | null {
    const status = present?.status ?? '';
    const lastOffset = timeline?.offsets.at(-1);
    if (lastOffset === undefined || timeline?.last === status || timeline?.removedWallMs !== null)
      return null;
    const later = this.#ports.state().events.gaps.filter(({ from }) => from > lastOffset);
    const gap = later.findLast(({ isLost }) => !isLost) ?? later.at(-1);
    if (gap?.time === undefined) return null;
    return { status, fromWallMs: (gap.isLost && present?.sinceWallMs) || Date.parse(gap.time), offset: 0 };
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

  async #shown(
    node: string,
    spans: readonly Span[],
    present: Present | null,
    access: Access,
  ): Promise<HistorySpan[]> {
    const firstShown = Math.max(0, spans.length - spansMax);
    const firstTold = spans.length - outputsMax;
    const shown: HistorySpan[] = [];
    for (let at = firstShown; at < spans.length; at++) {
      const span = spans[at]!;
      const next = spans[at + 1];
      const hasEvent = span.offset !== 0 && at >= firstTold;
      const event = hasEvent ? await this.index.event(span.offset) : null;
      let output = event !== null && canReadEvent(access, event) ? event.Output : '';
      if (!hasEvent && next === undefined && span.status === present?.status) output = present.output;
      // A check becomes unknown with the failure of its host, and has no event for that.
      const estimate =
        span.status === 'unknown'
          ? estimateOf(this.#ports.state(), { node, check: '' }, span.fromWallMs)
          : event?.Estimate;
      shown.push({
        ...span,
        ...(estimate && { isEstimated: true }),
        toWallMs: next?.fromWallMs ?? null,
        output,
      });
    }
    return shown;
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
    // The check's own changes count even while the node is failed, because an agent that was only cut off
    // reports its results later.
    const isFailed = !isOwn && span.status === 'failed';
    if (own === undefined) continue;
    const shown = isFailed && own.status !== '' ? { status: 'unknown', offset: 0 } : own;
    if (spans.at(-1)?.fromWallMs === span.fromWallMs && !isOwn && shown.status !== spans.at(-1)!.status)
      spans.pop();
    if (shown.status !== spans.at(-1)?.status) spans.push({ ...shown, fromWallMs: span.fromWallMs });
  }
  return spans;
}

type Period = Pick<Span, 'status' | 'fromWallMs'>;

/**
 * A check of a target is also critical when the uplink or a parent has failed. The uptime of the target has ''
 * for that time, and the uptime of the check must not count it either.
 */
function unknownWhileCutOff(ofCheck: readonly Period[], ofTarget: readonly Period[]): Period[] {
  const changes = [
    ...ofCheck.map(({ status, fromWallMs }) => ({ fromWallMs, check: status })),
    ...ofTarget.map(({ status, fromWallMs }) => ({ fromWallMs, target: status })),
  ].sort((a, b) => a.fromWallMs - b.fromWallMs);
  const now = { check: '', target: '' };
  return changes.map((change) => {
    const { check, target, fromWallMs } = Object.assign(now, change);
    return { fromWallMs, status: check === 'critical' && target === '' ? 'unknown' : check };
  });
}

/**
 * Returns the spans for a status that has not changed as far as the event log shows: one span, or none if the
 * status is ''.
 */
function unchanged(status: string, statusSinceWallMs: number, sinceWallMs: number): Span[] {
  return status === '' ? [] : [{ status, fromWallMs: Math.max(sinceWallMs, statusSinceWallMs), offset: 0 }];
}

/**
 * Converts the status changes of a check or node to spans of time with one status each. Wrong clocks can
 * produce times that go backwards, in which case the order of the event log wins.
 */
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
  spans: readonly Period[],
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
