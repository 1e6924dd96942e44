/** The recorded availability of services and nodes. Times are Unix milliseconds, and lengths are milliseconds. */
import { z } from 'zod';
import { availabilityDays } from '../constants.ts';
import { call } from './wire.ts';

export const subjectKind = z.enum(['service', 'node']);
export type SubjectKind = z.infer<typeof subjectKind>;

/** Ascending. Each day ends where the next begins. The agent computes them, so servers need no time zones. */
const dayStartsWallMs = z
  .array(z.number())
  .max(availabilityDays + 3)
  .readonly();

const availabilityQuery = z.object({
  kind: subjectKind,
  name: z.string().min(1),
  sinceWallMs: z.number(),
  dayStartsWallMs,
});
export type AvailabilityQuery = Readonly<z.infer<typeof availabilityQuery>>;

const reportQuery = z.object({
  /** '' and an empty list select all. `text` is a part of the name. */
  kind: z.enum(['', ...subjectKind.options]),
  names: z.array(z.string().max(1_000)).max(1_000).readonly(),
  text: z.string().max(1_000),
  sinceWallMs: z.number(),
  /** Null: now. */
  untilWallMs: z.number().nullable(),
  dayStartsWallMs,
  withIncidents: z.boolean(),
  offset: z.int().nonnegative(),
  /** Null: all rows. */
  limit: z.int().nonnegative().nullable(),
});
export type ReportQuery = Readonly<z.infer<typeof reportQuery>>;

/** Up, down, maintenance and unknown add up to the time in which the service or node was registered. */
export interface AvailabilityFigures {
  readonly upMs: number;
  /** A part of `upMs`. */
  readonly degradedMs: number;
  readonly downMs: number;
  readonly maintenanceMs: number;
  readonly unknownMs: number;
  /** Those with down time in the period. */
  readonly incidents: number;
  /** Of the incidents that recovered in the period: their number, their whole down time, and the longest. */
  readonly recovered: number;
  readonly recoveryMs: number;
  readonly longestMs: number;
  /** An incident was open at the end of the period. */
  readonly isOngoing: boolean;
  /** The period begins or ends where only totals are kept, or a change came too late to be recorded. */
  readonly isEstimated: boolean;
}

export interface Incident {
  readonly fromWallMs: number;
  /** Null, and `end` is '', while it lasts. */
  readonly untilWallMs: number | null;
  readonly downMs: number;
  readonly end: 'recovered' | 'removed' | '';
}

export interface AvailabilityAnswer {
  /** `passing`, `degraded`, `critical`, `maintenance`, or '' if it is unknown. */
  readonly status: string;
  readonly statusSinceWallMs: number | null;
  /** Oldest first. Each ends where the next begins. The status can also be `flapping`. */
  readonly spans: ReadonlyArray<{ readonly status: string; readonly fromWallMs: number }>;
  readonly untilWallMs: number;
  readonly figures: AvailabilityFigures;
  /** For each of `dayStartsWallMs` that is before `untilWallMs`. */
  readonly days: readonly AvailabilityFigures[];
}

export interface ReportRow extends Pick<AvailabilityAnswer, 'figures' | 'days'> {
  readonly kind: SubjectKind;
  readonly name: string;
  readonly isRemoved: boolean;
  readonly incidents: readonly Incident[];
}

export interface ReportAnswer {
  /** Services, then nodes, each with the lowest uptime first. */
  readonly rows: readonly ReportRow[];
  /** Number of rows without `offset` and `limit`. */
  readonly matching: number;
  /** Not later than now. */
  readonly untilWallMs: number;
  readonly recordedSinceWallMs: number;
  /** Some that were removed up to this time are missing, because there were too many. */
  readonly forgottenUntilWallMs: number | null;
}

export const availabilityRpc = {
  'availability.read': call(availabilityQuery).returns<AvailabilityAnswer>(),
  'availability.report': call(reportQuery).returns<ReportAnswer>(),
};
