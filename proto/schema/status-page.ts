/**
 * Responses of the HTTP API for the public status page. They contain no checks, addresses or outputs, and
 * only the published names.
 */
import * as z from 'zod';
import { noticeKinds } from './constants.ts';
import { figures } from './report.ts';

const time = z.string().describe('RFC 3339.');
const end = z.string().describe("RFC 3339, or '' if it has not ended.");

const day = figures
  .pick({
    UpSeconds: true,
    DownSeconds: true,
    MaintenanceSeconds: true,
    UnknownSeconds: true,
    Estimated: true,
  })
  .extend({ Date: z.string() });

export const availability = z.object({
  Status: z
    .string()
    .describe(
      "`passing`: all instances are healthy; `degraded`: some; `critical`: none; `maintenance`; '' if unknown.",
    ),
  StatusSince: z.string().describe("RFC 3339, or '' if it is unknown."),
  Unmonitored: z
    .literal(true)
    .optional()
    .describe(
      "Set for a target or cron job that is paused or was removed. `Status` is then `maintenance` or ''.",
    ),
  Since: time,
  Until: time,
  Uptime: figures.shape.Uptime,
  Estimated: figures.shape.Estimated,
  Spans: z
    .array(z.object({ Status: z.string(), From: time, To: end }))
    .describe('Oldest first. `flapping` stands for more changes than are kept.'),
  Days: z.array(day).describe('Oldest first.'),
});
export type Availability = z.infer<typeof availability>;

const notice = z.object({
  ID: z.string().describe('Stays the same. For a notice in a file, it follows from `title` and `start`.'),
  Kind: z.enum(noticeKinds).optional(),
  Title: z.string(),
  Text: z.string(),
  Start: time,
  End: end,
  Updated: z.string().describe('RFC 3339. When the entry was last changed, began or ended.'),
});
export type Notice = z.infer<typeof notice>;

export const statusPage = z.object({
  Title: z.string(),
  Description: z.string().optional(),
  Link: z.string().optional().describe('Address of the home page.'),
  Logo: z.string().optional().describe('URL of the logo, relative to the status page.'),
  Time: time,
  Timezone: z.string().describe('Of the days.'),
  Stale: z.boolean().describe("The servers cannot record changes, so every `Status` is ''."),
  Groups: z.array(
    z.object({ Name: z.string(), Services: z.array(availability.extend({ Name: z.string() })) }),
  ),
  Incidents: z
    .array(notice)
    .describe('The ongoing ones, then the planned ones (soonest first), then past ones.'),
});
export type StatusPage = z.infer<typeof statusPage>;
