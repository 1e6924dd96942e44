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
import { advance, keptFromMs, type RecordTime, wallOf, withGap } from './time.ts';
import { statusNow, type Track } from './track.ts';

/** The moment of a read, by the clocks of this server. */
export interface Now {
  readonly wallMs: number;
  readonly elapsedMs: number;
  /** Unix milliseconds; null while there is a leader. */
  readonly leaderlessSinceMs: number | null;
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
  const time = advance(recordTime, now.wallMs, now.elapsedMs);
  if (now.leaderlessSinceMs === null) return time;
  return withGap(time, time.nowMs - Math.round(now.wallMs - now.leaderlessSinceMs));
}

export function readAvailability(
  state: AvailabilityState,
  { kind, name, sinceMs: wantedMs, dayStartsMs }: AvailabilityQuery,
  now: Now,
): AvailabilityAnswer {
  const time = timeAt(state, now);
  const row = trackOf(state.tracks[kind], name);
  const subject = new Subject(row, time);
  const [sinceMs, untilMs] = [Math.max(wantedMs, subject.keptMs), wallOf(time, time.nowMs)];
  const isKnown = row !== undefined && now.leaderlessSinceMs === null;
  const status = isKnown ? apiStatuses[statusNow(row)] : '';
  const all = subject.periods.map((period) => ({
    fromMs: period.fromMs,
    status: apiStatuses[period.status],
  }));
  // A change of this millisecond has no period yet.
  if (isKnown) all.push({ fromMs: untilMs, status });
  const changes = all.filter((period, at) => period.status !== (all[at - 1]?.status ?? ''));
  const spans = changes
    .filter((_, at) => (changes[at + 1]?.fromMs ?? Number.POSITIVE_INFINITY) > sinceMs)
    .map((period) => ({ status: period.status, fromMs: Math.max(period.fromMs, sinceMs) }));
  return {
    status,
    statusSinceMs: changes.at(-1)?.status === status ? changes.at(-1)!.fromMs : null,
    spans: spans[0]?.status === '' ? spans.slice(1) : spans,
    untilMs,
    figures: subject.figures(sinceMs, untilMs),
    days: subject.days(dayStartsMs, untilMs),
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
  const recordedSinceMs = wallOf(time, Math.max(time.sinceMs, keptFromMs(time)));
  const nowMs = wallOf(time, time.nowMs);
  const { sinceMs, dayStartsMs } = query;
  const untilMs = Math.min(query.untilMs ?? nowMs, nowMs);
  const kinds = subjectKinds.filter((kind) => query.kind === '' || query.kind === kind);
  // Copied in one step: commands are applied between the later ones.
  const lists = kinds.map((kind) => {
    const { present, removed } = state.tracks[kind];
    return { kind, tracks: [...present, ...removed] };
  });
  const forgottenMs = Math.max(...kinds.map((kind) => state.tracks[kind].forgottenMs));
  const isWanted = selectionOf(query);
  let found: Array<ReportRow & { readonly track: Track }> = [];
  for (const { kind, tracks } of lists) {
    const rows: typeof found = [];
    const readable = ([name]: [string, Track]) => isWanted(kind, name) && access.allows(`${kind}:read`, name);
    for (const [name, track] of yield* filterSliced(tracks, readable)) {
      const figures = new Subject(track, time).figures(sinceMs, untilMs);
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
    const subject = new Subject(dayStartsMs.length > 0 || query.withIncidents ? track : undefined, time);
    const days = subject.days(dayStartsMs, untilMs);
    const incidents = query.withIncidents ? subject.incidents(sinceMs, untilMs) : [];
    details += days.length + incidents.length;
    if (details > detailsMax) throw new ExpectedError('BAD_REQUEST', tooMany);
    rows.push({ ...row, days, incidents });
    yield;
  }
  const forgottenUntilMs = forgottenMs === 0 ? null : wallOf(time, forgottenMs);
  return { rows, matching: found.length, untilMs, recordedSinceMs, forgottenUntilMs };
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
