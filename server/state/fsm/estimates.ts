/**
 * A host that goes down while the servers are down too is seen by nobody, so the time of its failure is only
 * known to lie between two moments. The absence of the host keeps these moments. Events, problems, lists and
 * notifications all ask here whether the time that they show is such an estimate.
 */
import * as z from 'zod';
import { isStartMeasured } from '../../../proto/schema/absence.ts';
import { unixMs } from '../../../proto/schema/bounded.ts';
import { isSite } from '../../../proto/schema/catalog.ts';
import type { EventDraft } from '../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import { isoTime } from '../../../proto/time/iso-time.ts';
import type { CatalogState } from './core-state.ts';
import { hostsOfSite } from './site-members.ts';

export const estimate = z.object({ earliestWallMs: unixMs, latestWallMs: unixMs });
export type Estimate = Readonly<z.infer<typeof estimate>>;

/** When an absence with an estimated start began according to the host, which says so when it returns. */
export const reportedStart = z.object({ goneWallMs: z.number(), isExact: z.boolean() });
export type ReportedStart = Readonly<z.infer<typeof reportedStart>>;

type Absence = {
  readonly goneWallMs: number;
  readonly estimate?: Estimate | undefined;
  readonly reported?: ReportedStart | undefined;
};

/** The part of `NodeExitsState` that has the estimates. */
export interface EstimatesState extends Pick<CatalogState, 'catalog'> {
  readonly nodeExits?: ReadonlyMap<
    string,
    { readonly current: Absence | null; readonly past: readonly Absence[] }
  >;
}

/** A node, a check of that node, or a whole service, for which `node` is ''. */
interface Subject {
  readonly node: string;
  readonly check: string;
  readonly serviceName?: string | undefined;
}

/**
 * Returns the limits of the time `wallMs` at which `subject` has failed, or undefined if that time was observed.
 * A site or a service that has failed with a host shares the estimate of that host.
 */
export function estimateOf(state: EstimatesState, subject: Subject, wallMs: number): Estimate | undefined {
  // The time may come from an event, which has only whole milliseconds.
  const hasThatTime = ({ goneWallMs, reported }: Absence): boolean =>
    Math.abs(goneWallMs - wallMs) < 1 ||
    (reported?.isExact === false && Math.abs(reported.goneWallMs - wallMs) < 1);
  for (const host of hostsOf(state, subject)) {
    const { current = null, past = [] } = state.nodeExits?.get(host) ?? {};
    const absence = current !== null && hasThatTime(current) ? current : past.find(hasThatTime);
    if (absence?.estimate === undefined) continue;
    return { ...absence.estimate, earliestWallMs: Math.min(absence.estimate.earliestWallMs, wallMs) };
  }
  return undefined;
}

/**
 * Returns what a host that returns at `returnedWallMs` says about the start of its absence. Returns undefined
 * unless the servers have only estimated that start, and the host was really down.
 */
export function reportedStartOf(
  absence: Absence | null | undefined,
  evidence: unknown,
  returnedWallMs: number,
): ReportedStart | undefined {
  const { Absence, AbsentMs } = (evidence ?? {}) as AbsenceEvidence;
  if (absence?.estimate === undefined || Absence === 'unreachable' || typeof AbsentMs !== 'number')
    return undefined;
  const goneWallMs = Math.min(absence.goneWallMs, Math.max(0, returnedWallMs - AbsentMs));
  return { goneWallMs, isExact: isStartMeasured(Absence) };
}

function hostsOf({ catalog }: EstimatesState, { node, check, serviceName = '' }: Subject): readonly string[] {
  if (check !== '') return [];
  if (node === '') return catalog.nodesWithService(serviceName);
  return isSite(catalog.node(node)) ? hostsOfSite(catalog, node).map(({ name }) => name) : [node];
}

/** The rule that says what the state machine keeps of the estimate in a command. */
export function keptEstimate(given: Estimate | undefined): Estimate | undefined {
  return given;
}

/** Returns the fields of an event that has happened at about `wallMs`, or none without an estimate. */
export function estimateFields(
  given: Estimate | undefined,
  wallMs: number,
): Partial<Pick<EventDraft, 'ObservedAt' | 'Estimate'>> {
  if (given === undefined) return {};
  const Estimate = { Earliest: isoTime(given.earliestWallMs), Latest: isoTime(given.latestWallMs) };
  return { ObservedAt: isoTime(wallMs), Estimate };
}
