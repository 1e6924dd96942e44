/** The block `status_page`, in the file of an agent and in a file for `rollcall apply`. */
import { z } from 'zod';
import { isTimezone } from './notify/hours.ts';

/** Maximum length of the applied block as JSON, in characters. */
export const appliedPageLengthMax = 256 * 1024;

const name = z.string().min(1).max(200);
const time = z.iso.datetime({
  offset: true,
  error: 'must be a time with a zone, such as 2026-11-22T03:00:00+01:00',
});

const service = z
  .strictObject({
    service: name.optional().describe('Name of the service in the catalog.'),
    node: name
      .optional()
      .describe(
        'Name of the node to show: a host, a site, a target (a website or device without an agent) or a cron job. Set either this key or `service`.',
      ),
    name: name
      .optional()
      .describe(
        'Name on the page; default: the `title` of a target or cron job, or else the name in the catalog.',
      ),
  })
  .refine((entry) => (entry.service === undefined) !== (entry.node === undefined), {
    error: 'needs either service or node',
  });

const group = z.strictObject({
  name: name.describe('Heading of the group.'),
  services: z
    .array(service)
    .min(1)
    .max(50)
    .describe('Services and nodes of the group, in the order of the page.'),
});

const incident = z
  .strictObject({
    title: name.describe('Heading of the note.'),
    text: z.string().max(10_000).optional().describe('Plain text; line breaks are kept.'),
    start: time.describe('Start of the problem or work. A time in the future announces planned work.'),
    end: time.optional().describe('End of the problem or work; default: it is ongoing.'),
  })
  .refine(({ start, end = start }) => !(Date.parse(end) < Date.parse(start)), {
    path: ['end'],
    error: 'must not be before start',
  });

/** Schema of `status_page`. Every key is optional, so that the notes can be kept in a separate file. */
export const statusPageSchema = z
  .strictObject({
    title: name.describe('Title of the page; default: Status.'),
    timezone: z
      .string()
      .refine(isTimezone, { error: 'must be a time zone such as Europe/Berlin' })
      .describe(
        'Time zone in which the days on the status page begin and end; default: the time zone of this host.',
      ),
    groups: z.array(group).max(20).describe('Groups of published services.'),
    incidents: z.array(incident).max(100).describe('Notes for visitors about problems and planned work.'),
    cron_reports: z
      .boolean()
      .describe(
        'Let cron jobs report their runs on `ports.status_page` too, so that a host without an agent needs no access to the HTTP API; default: false.',
      ),
  })
  .partial();
export type StatusPageSettings = z.output<typeof statusPageSchema>;

/** `cron_reports` cannot be applied, because each host decides what its ports accept. */
export const appliedPageSchema = statusPageSchema.omit({ cron_reports: true });
export type AppliedPage = z.output<typeof appliedPageSchema>;
