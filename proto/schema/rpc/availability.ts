/**
 * The recorded availability of services and nodes. Times are Unix milliseconds, and lengths are milliseconds.
 */
import * as z from 'zod';
import { availabilityDays } from '../constants.ts';
import { type ReportKind, reportKinds } from '../node-kind.ts';
import { responseTimesRpc } from './response-times.ts';
import { call } from './wire.ts';

export const subjectKind = z.enum(['service', 'node']);
export type SubjectKind = z.infer<typeof subjectKind>;

/**
 * The start time of each day to report, in ascending order. A day ends where the next begins. The agent
 * computes these times, so that servers need not know time zones.
 */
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
  /**
   * `kind`, `names` and `text` select the rows, where '' or an empty list selects all. `text` must be a
   * substring of the name or title.
   */
  kind: z.enum(['', ...reportKinds]),
  names: z.array(z.string().max(1_000)).max(1_000).readonly(),
  text: z.string().max(1_000),
  /** Only this site, the nodes that belong to it, and their services. */
  site: z.string().max(1_000).optional(),
  sinceWallMs: z.number(),
  /** End of the reported period, or null for now. */
  untilWallMs: z.number().nullable(),
  dayStartsWallMs,
  withIncidents: z.boolean(),
  offset: z.int().nonnegative(),
  /** Maximum number of rows to return, or null for all rows. */
  limit: z.int().nonnegative().nullable(),
});
export type ReportQuery = Readonly<z.infer<typeof reportQuery>>;

/**
 * Availability totals for one period. The up, down, maintenance and unknown times add up to the time for
 * which the service or node was registered.
 */
export interface AvailabilityFigures {
  readonly upMs: number;
  /** Time in which the service was up but degraded. It is included in `upMs`. */
  readonly degradedMs: number;
  readonly downMs: number;
  readonly maintenanceMs: number;
  readonly unknownMs: number;
  /** Number of interruptions that fall at least partly within the period. */
  readonly incidents: number;
  /**
   * Number of interruptions that ended with a recovery within the period. `recoveryMs` is the total down time of
   * these interruptions, and `longestMs` is the down time of the longest.
   */
  readonly recovered: number;
  readonly recoveryMs: number;
  readonly longestMs: number;
  /** True if an interruption was still open at the end of the period. */
  readonly isOngoing: boolean;
  /**
   * True if the figures are not exact. This happens if the period starts or ends at a time for which only
   * totals are kept instead of each status change, or if a change arrived too late to be recorded.
   */
  readonly isEstimated: boolean;
}

/** A stretch of down time. The API and the transmitted fields call it an incident. */
export interface Interruption {
  readonly fromWallMs: number;
  /** When the interruption ended. While it is ongoing, this is null and `end` is ''. */
  readonly untilWallMs: number | null;
  readonly downMs: number;
  readonly end: 'recovered' | 'removed' | '';
}

export interface AvailabilityAnswer {
  /** The current status: `passing`, `degraded`, `critical`, `maintenance`, or '' if it is unknown. */
  readonly status: string;
  readonly statusSinceWallMs: number | null;
  /** Set for a target or cron job that is paused or was removed. */
  readonly isUnmonitored?: true;
  /** The title of a target or cron job that has one. */
  readonly title?: string;
  /**
   * The status over time, oldest first. Each span ends where the next begins. A span can also have the status
   * `flapping`.
   */
  readonly spans: ReadonlyArray<{ readonly status: string; readonly fromWallMs: number }>;
  readonly untilWallMs: number;
  readonly figures: AvailabilityFigures;
  /** The figures of each day in `dayStartsWallMs` that starts before `untilWallMs`. */
  readonly days: readonly AvailabilityFigures[];
}

export interface ReportRow extends Pick<AvailabilityAnswer, 'figures' | 'days'> {
  readonly kind: ReportKind;
  readonly name: string;
  readonly title?: string;
  readonly isRemoved: boolean;
  readonly incidents: readonly Interruption[];
}

export interface ReportAnswer {
  /**
   * The rows of the report: services, hosts, targets and then cron jobs, each sorted with the lowest uptime
   * first.
   */
  readonly rows: readonly ReportRow[];
  /** Number of matching rows before `offset` and `limit` are applied. */
  readonly matching: number;
  /** End of the reported period. It is never in the future. */
  readonly untilWallMs: number;
  readonly recordedSinceWallMs: number;
  /**
   * Services and nodes that were removed up to this time may be missing from the report, because the servers
   * keep the data of only a limited number of removed ones. Null if none are missing.
   */
  readonly forgottenUntilWallMs: number | null;
}

export const availabilityRpc = {
  'availability.read': call(availabilityQuery).returns<AvailabilityAnswer>(),
  'availability.report': call(reportQuery).returns<ReportAnswer>(),
  ...responseTimesRpc,
};
