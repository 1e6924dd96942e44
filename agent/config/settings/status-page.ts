/** `status_page`: the services, nodes and incident notes that an agent publishes. */

import { z } from 'zod';
import { isTimezone } from '../../../proto/schema/notify/hours.ts';
import { localTimezone } from '../../../proto/text/period.ts';
import { setting } from '../setting.ts';

export interface StatusPageConfig {
  readonly title: string;
  readonly timezone: string;
  /** Whether `ports.status_page` also serves the URLs to which cron jobs report. */
  readonly takesCronReports: boolean;
  readonly groups: ReadonlyArray<{
    readonly name: string;
    /**
     * The services and nodes of the group. `subject` is the name in the catalog, and `name` is the name shown
     * on the page.
     */
    readonly services: ReadonlyArray<{
      readonly kind: 'service' | 'node';
      readonly subject: string;
      readonly name: string;
    }>;
  }>;
  /** Notes about incidents, newest first. Times are RFC 3339. `end` is '' if it is not known. */
  readonly incidents: ReadonlyArray<Readonly<Record<'title' | 'text' | 'start' | 'end', string>>>;
}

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
    name: name.optional().describe('Name on the page; default: the name in the catalog.'),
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
    start: time.describe('Start of the incident. A time in the future announces planned work.'),
    end: time.optional().describe('End of the incident; default: it is ongoing.'),
  })
  .refine(({ start, end = start }) => !(Date.parse(end) < Date.parse(start)), {
    path: ['end'],
    error: 'must not be before start',
  });

/** Schema of `status_page`. Every key is optional, so that the incidents can be kept in a separate file. */
const statusPageSchema = z
  .strictObject({
    title: name.describe('Title of the page; default: Status.'),
    timezone: z
      .string()
      .refine(isTimezone, { error: 'must be a time zone such as Europe/Berlin' })
      .describe(
        'Time zone in which the days on the status page begin and end; default: the time zone of this host.',
      ),
    groups: z.array(group).max(20).describe('Groups of published services.'),
    incidents: z.array(incident).max(100).describe('Notes about incidents and planned work.'),
    cron_reports: z
      .boolean()
      .describe(
        'Let cron jobs report their runs on `ports.status_page` too, so that a host without an agent needs no access to the HTTP API; default: false.',
      ),
  })
  .partial();

export const statusPageSettings = {
  /** The public status page, or null if this agent publishes none. */
  statusPage: setting({
    key: 'status_page',
    description:
      'A public status page for your customers, which this agent serves at /status. Visitors need no token.',
    schema: statusPageSchema,
    convert: (page) => (page === undefined ? null : statusPageOf(page)),
    reload: 'live',
  }),
};

function statusPageOf({
  title = 'Status',
  timezone = localTimezone(),
  groups = [],
  incidents = [],
  cron_reports: takesCronReports = false,
}: z.output<typeof statusPageSchema>): StatusPageConfig {
  return {
    title,
    timezone,
    takesCronReports,
    groups: groups.map(({ name, services }) => ({
      name,
      services: services.map(({ service, node, name }) => {
        const subject = service ?? node!;
        return { kind: service === undefined ? 'node' : 'service', subject, name: name ?? subject };
      }),
    })),
    incidents: incidents
      .map(({ title, text = '', start, end = '' }) => ({ title, text, start, end }))
      .sort((a, b) => Date.parse(b.start) - Date.parse(a.start)),
  };
}
