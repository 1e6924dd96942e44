/** Reads the recorded availability. The history, the report and both web pages use only this, so they agree. */
import type { Access } from '../../../proto/acl/access.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type {
  AvailabilityAnswer,
  AvailabilityQuery,
  ReportAnswer,
  ReportQuery,
  ReportRow,
} from '../../../proto/rpc.ts';
import { consulServiceName } from '../../../proto/schema/constants.ts';
import { filterSliced, sortSliced } from '../../../proto/slices/lists.ts';
import type { Work } from '../../../proto/slices/scheduler.ts';
import type { Status } from './periods.ts';
import { type AvailabilityState, subjectKinds, trackOf } from './state.ts';
import { Subject } from './subject.ts';
import { advance, keptFromRecordedMs, type RecordTime, wallOf, withGap } from './time.ts';
import { statusNow, type Track } from './track.ts';

/** The moment of a read, by the clocks of this server. */
export interface Now {
  readonly wallMs: number;
  readonly clusterMs: number;
  /** Unix milliseconds; null while there is a leader. */
  readonly leaderlessSinceWallMs: number | null;
}

/** Days and incidents in one answer. */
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
  return withGap(time, time.nowRecordedMs - Math.round(now.wallMs - now.leaderlessSinceWallMs));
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
  // A change of this millisecond has no period yet.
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

/** Has the services and nodes that `access` may read and that were registered at some time of the period. Throws BAD_REQUEST. */
export function* readReport(
  current: () => readonly [AvailabilityState, Now],
  query: ReportQuery,
  access: Access,
): Work<ReportAnswer> {
  // The work may begin later than it was asked for.
  const [state, now] = current();
  const time = timeAt(state, now);
  const recordedSinceWallMs = wallOf(time, Math.max(time.sinceRecordedMs, keptFromRecordedMs(time)));
  const nowWallMs = wallOf(time, time.nowRecordedMs);
  const { sinceWallMs, dayStartsWallMs } = query;
  const untilWallMs = Math.min(query.untilWallMs ?? nowWallMs, nowWallMs);
  const kinds = subjectKinds.filter((kind) => query.kind === '' || query.kind === kind);
  // Copied in one step: commands are applied between the later ones.
  const lists = kinds.map((kind) => {
    const { present, removed } = state.tracks[kind];
    return { kind, tracks: [...present, ...removed] };
  });
  const forgottenRecordedMs = Math.max(...kinds.map((kind) => state.tracks[kind].forgottenRecordedMs));
  const isWanted = selectionOf(query);
  let found: Array<ReportRow & { readonly track: Track }> = [];
  for (const { kind, tracks } of lists) {
    const rows: typeof found = [];
    const readable = ([name]: [string, Track]) => isWanted(kind, name) && access.allows(`${kind}:read`, name);
    for (const [name, track] of yield* filterSliced(tracks, readable)) {
      const figures = new Subject(track, time).figures(sinceWallMs, untilWallMs);
      const { upMs, downMs, maintenanceMs, unknownMs } = figures;
      const isRemoved = statusNow(track) === 'absent';
      if (upMs + downMs + maintenanceMs + unknownMs > 0)
        rows.push({ kind, name, isRemoved, figures, days: [], incidents: [], track });
      yield;
    }
    found = found.concat(yield* sortSliced(rows, worstFirst));
  }
  const rows: ReportRow[] = [];
  let details = 0;
  for (const { track, ...row } of found.slice(query.offset, query.offset + (query.limit ?? found.length))) {
    const subject = new Subject(dayStartsWallMs.length > 0 || query.withIncidents ? track : undefined, time);
    const days = subject.days(dayStartsWallMs, untilWallMs);
    const incidents = query.withIncidents ? subject.incidents(sinceWallMs, untilWallMs) : [];
    details += days.length + incidents.length;
    if (details > detailsMax) throw new ExpectedError('BAD_REQUEST', tooMany);
    rows.push({ ...row, days, incidents });
    yield;
  }
  const forgottenUntilWallMs = forgottenRecordedMs === 0 ? null : wallOf(time, forgottenRecordedMs);
  return { rows, matching: found.length, untilWallMs, recordedSinceWallMs, forgottenUntilWallMs };
}

const tooMany = `The report would have more than ${detailsMax} days and incidents: choose fewer names or a shorter period`;

/** The service of the servers has a row only if it is asked for. */
function selectionOf({ names, text }: ReportQuery): (kind: string, name: string) => boolean {
  const wanted = new Set(names);
  const part = text.trim().toLowerCase();
  return (kind, name) =>
    (wanted.size === 0 ? kind === 'node' || name !== consulServiceName : wanted.has(name)) &&
    name.toLowerCase().includes(part);
}

function worstFirst(a: ReportRow, b: ReportRow): number {
  const downShare = ({ figures: { upMs, downMs } }: ReportRow) => downMs / (upMs + downMs || 1);
  return downShare(b) - downShare(a) || (a.name < b.name ? -1 : 1);
}
