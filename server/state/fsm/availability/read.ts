/**
 * Reads the stored uptime history. The history of a single service or node, the availability report and both
 * web pages all use this module, so their numbers agree.
 */

import type { Access } from '../../../../proto/acl/access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type {
  AvailabilityAnswer,
  AvailabilityQuery,
  ReportAnswer,
  ReportQuery,
  ReportRow,
} from '../../../../proto/rpc/rpc.ts';
import { filterSliced, sortSliced } from '../../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { consulServiceName } from '../../../../proto/schema/constants.ts';
import { nodeKindOf, reportKinds } from '../../../../proto/schema/node-kind.ts';
import { sortKeyOf } from '../../../../proto/wording/node-title.ts';
import { type MemberState, membersOf } from '../site-members.ts';
import type { Status } from './periods.ts';
import { type AvailabilityState, subjectKinds, trackOf } from './state.ts';
import { Subject } from './subject.ts';
import { advance, keptFromRecordedMs, type RecordTime, wallOf, withUnrecordedSpan } from './time.ts';
import { statusNow, type Track } from './track.ts';

/** The time at which availability is read, according to this server's clocks. */
export interface Now {
  readonly wallMs: number;
  readonly clusterMs: number;
  /** Since when the cluster has had no leader, in Unix milliseconds; null while there is a leader. */
  readonly leaderlessSinceWallMs: number | null;
}

/** Maximum total number of days and interruptions in one report. */
const detailsMax = 100_000;

const apiStatuses: Readonly<Record<Status, string>> = {
  up: 'passing',
  degraded: 'degraded',
  down: 'critical',
  failed: 'critical',
  maintenance: 'maintenance',
  unknown: '',
  absent: '',
  flapping: 'flapping',
};

export function timeAt({ recordTime }: Pick<AvailabilityState, 'recordTime'>, now: Now): RecordTime {
  const time = advance(recordTime, now.wallMs, now.clusterMs);
  if (now.leaderlessSinceWallMs === null) return time;
  return withUnrecordedSpan(time, time.nowRecordedMs - Math.round(now.wallMs - now.leaderlessSinceWallMs));
}

export function readAvailability(
  state: AvailabilityState,
  { kind, name, sinceWallMs: wantedWallMs, dayStartsWallMs }: AvailabilityQuery,
  now: Now,
): AvailabilityAnswer {
  const time = timeAt(state, now);
  const row = trackOf(state.tracks[kind], name);
  const subject = new Subject(row, time);
  const [sinceWallMs, untilWallMs] = [
    Math.max(wantedWallMs, subject.keptWallMs),
    wallOf(time, time.nowRecordedMs),
  ];
  const isKnown = row !== undefined && now.leaderlessSinceWallMs === null;
  const status = isKnown ? apiStatuses[statusNow(row)] : '';
  const all = subject.periods.map((period) => ({
    fromWallMs: period.fromMs,
    status: apiStatuses[period.status],
  }));
  // Append the current status explicitly. If the status changed in this very millisecond, its period has
  // length zero and is missing from `subject.periods`.
  if (isKnown) all.push({ fromWallMs: untilWallMs, status });
  const changes = all.filter((period, at) => period.status !== (all[at - 1]?.status ?? ''));
  const spans = changes
    .filter((_, at) => (changes[at + 1]?.fromWallMs ?? Number.POSITIVE_INFINITY) > sinceWallMs)
    .map((period) => ({ status: period.status, fromWallMs: Math.max(period.fromWallMs, sinceWallMs) }));
  return {
    status,
    statusSinceWallMs: changes.at(-1)?.status === status ? changes.at(-1)!.fromWallMs : null,
    spans: spans[0]?.status === '' ? spans.slice(1) : spans,
    untilWallMs,
    figures: subject.figures(sinceWallMs, untilWallMs),
    days: subject.days(dayStartsWallMs, untilWallMs),
  };
}

/**
 * Builds the availability report. It covers the services and nodes that `access` may read and that were
 * registered at some time in the period. Throws BAD_REQUEST if the report would be too large.
 */
export function* readReport(
  current: () => readonly [AvailabilityState & MemberState, Now],
  query: ReportQuery,
  access: Access,
): Work<ReportAnswer> {
  // Fetch the state and time only here, because this generator may start running some time after the request.
  const [state, now] = current();
  const time = timeAt(state, now);
  const recordedSinceWallMs = wallOf(time, Math.max(time.sinceRecordedMs, keptFromRecordedMs(time)));
  const nowWallMs = wallOf(time, time.nowRecordedMs);
  const { sinceWallMs, dayStartsWallMs } = query;
  const untilWallMs = Math.min(query.untilWallMs ?? nowWallMs, nowWallMs);
  const kinds = subjectKinds.filter(
    (kind) => query.kind === '' || (query.kind === 'service') === (kind === 'service'),
  );
  // Copy all lists before the first `yield`, because Raft commands can change the maps while this generator
  // is paused.
  const lists = kinds.map((kind) => {
    const { present, removed } = state.tracks[kind];
    if (query.names.length === 0) return { kind, tracks: [...present, ...removed] };
    const named = [...new Set(query.names)].map((name) => [name, trackOf(state.tracks[kind], name)] as const);
    return {
      kind,
      tracks: named.flatMap(([name, row]): Array<[string, Track]> => (row ? [[name, row]] : [])),
    };
  });
  const forgottenRecordedMs = Math.max(...kinds.map((kind) => state.tracks[kind].forgottenRecordedMs));
  const isWanted = selectionOf(query);
  const ofSite = query.site ? namesOfSite(state, query.site, access) : null;
  let found: Array<ReportRow & { readonly track: Track }> = [];
  for (const { kind, tracks } of lists) {
    const rows: typeof found = [];
    const titleOf = (name: string) => (kind === 'node' ? state.catalog.titleOf(name) : undefined);
    const readable = ([name]: [string, Track]) =>
      isWanted(kind, name, titleOf(name)) &&
      (ofSite?.[kind].has(name) ?? true) &&
      access.readsWhole(kind, name);
    for (const [name, track] of yield* filterSliced(tracks, readable)) {
      const rowKind = kind === 'service' ? kind : nodeKindOf(track);
      if (query.kind !== '' && query.kind !== rowKind) continue;
      const figures = new Subject(track, time).figures(sinceWallMs, untilWallMs);
      const { upMs, downMs, maintenanceMs, unknownMs } = figures;
      const isRemoved = statusNow(track) === 'absent';
      const title = titleOf(name);
      if (upMs + downMs + maintenanceMs + unknownMs > 0)
        rows.push({
          kind: rowKind,
          name,
          ...(title && { title }),
          isRemoved,
          figures,
          days: [],
          incidents: [],
          track,
        });
      yield;
    }
    found = found.concat(yield* sortSliced(rows, worstFirst));
  }
  const rows: ReportRow[] = [];
  let details = 0;
  for (const { track, ...row } of found.slice(query.offset, query.offset + (query.limit ?? found.length))) {
    const subject = new Subject(dayStartsWallMs.length > 0 || query.withIncidents ? track : undefined, time);
    const days = subject.days(dayStartsWallMs, untilWallMs);
    const interruptions = query.withIncidents ? subject.interruptions(sinceWallMs, untilWallMs) : [];
    details += days.length + interruptions.length;
    if (details > detailsMax) throw new ExpectedError('BAD_REQUEST', tooMany);
    rows.push({ ...row, days, incidents: interruptions });
    yield;
  }
  const forgottenUntilWallMs = forgottenRecordedMs === 0 ? null : wallOf(time, forgottenRecordedMs);
  return { rows, matching: found.length, untilWallMs, recordedSinceWallMs, forgottenUntilWallMs };
}

/** The services come from the uptime history, because the catalog has none for a host that is shut down. */
function namesOfSite(state: AvailabilityState & MemberState, site: string, access: Access) {
  const nodes = membersOf(state, site).filter((node) => access.allows('node:read', node));
  const parts = nodes.flatMap((node) => state.countedNodes.get(node)?.parts ?? []);
  return { node: new Set(nodes), service: new Set(parts.map(({ service }) => service)) };
}

const tooMany = `The report would have more than ${detailsMax} days and down times: choose fewer names or a shorter period, or read it in parts with limit and offset`;

/**
 * Returns the filter for the names that the query asks for. The servers' own `consul` service is included
 * only if the query names it.
 */
function selectionOf({ names, text }: ReportQuery): (kind: string, name: string, title?: string) => boolean {
  const wanted = new Set(names);
  const part = text.trim().toLowerCase();
  return (kind, name, title = '') =>
    (wanted.size === 0 ? kind === 'node' || name !== consulServiceName : wanted.has(name)) &&
    [name, title].some((each) => each.toLowerCase().includes(part));
}

/** Sorts by kind, and within a kind the lowest uptime first. */
function worstFirst(a: ReportRow, b: ReportRow): number {
  const downShare = ({ figures: { upMs, downMs } }: ReportRow) => downMs / (upMs + downMs || 1);
  return (
    Number(a.isRemoved) - Number(b.isRemoved) ||
    reportKinds.indexOf(a.kind) - reportKinds.indexOf(b.kind) ||
    downShare(b) - downShare(a) ||
    (`${sortKeyOf(a)} ${a.name}` < `${sortKeyOf(b)} ${b.name}` ? -1 : 1)
  );
}
