/** The uptime report in the HTTP API. */
import * as z from 'zod';
import { reportKinds } from './node-kind.ts';

const time = z.string().describe('RFC 3339.');
const seconds = z.number().nonnegative();

export const figures = z.object({
  Uptime: z
    .number()
    .nullable()
    .describe('Up time divided by up and down time, from 0 to 1; null if there is neither.'),
  UpSeconds: seconds,
  DegradedSeconds: seconds.describe('A part of `UpSeconds`.'),
  DownSeconds: seconds,
  MaintenanceSeconds: seconds,
  UnknownSeconds: seconds,
  Incidents: z.int().describe('Number of times that the service or node was down in the period.'),
  MeanRecoverySeconds: seconds
    .nullable()
    .describe('Mean length of the down times that ended with a recovery in the period; null if none did.'),
  LongestRecoverySeconds: seconds.nullable(),
  Ongoing: z.boolean().describe('The service or node was still down at the end of the period.'),
  Estimated: z
    .boolean()
    .describe(
      'True if these figures are estimates, because the status changed too often to keep every change.',
    ),
});
export type Figures = z.infer<typeof figures>;

const row = z.object({
  Kind: z.enum(reportKinds).describe('A `job` is a cron job.'),
  Name: z.string(),
  Title: z.string().optional().describe('Of a target or cron job that has a title.'),
  Removed: z.boolean().describe('It is not registered now.'),
  ...figures.shape,
  Days: z
    .array(z.object({ Date: z.string(), ...figures.shape }))
    .optional()
    .describe('With `daily`: the days on which it was registered.'),
  IncidentList: z
    .array(
      z.object({
        Start: time,
        End: z.string().describe("RFC 3339, or '' if it has not ended."),
        DownSeconds: seconds.describe('The whole down time, including any part outside of the period.'),
        Outcome: z.enum(['recovered', 'removed', 'ongoing']),
      }),
    )
    .optional()
    .describe('With `incidents`. Oldest first, without those of days that have only totals.'),
});

export const report = z.object({
  Since: time,
  Until: z.string().describe('RFC 3339; not later than now.'),
  Timezone: z.string(),
  RecordedSince: z
    .string()
    .describe('When the record begins, in RFC 3339. The figures include no earlier time.'),
  ForgottenUntil: z
    .string()
    .describe(
      "RFC 3339, or ''. Some rows are missing, because more than 10,000 services or nodes were removed since.",
    ),
  Matching: z.int().describe('Number of rows without `offset` and `limit`.'),
  Rows: z
    .array(row)
    .describe('Services, hosts, targets and then cron jobs, each with the lowest uptime first.'),
});
export type Report = z.infer<typeof report>;
