/** The block `status_page`, in the file of an agent and in a file for `rollcall apply`. */
import * as z from 'zod';
import { logoRule, readLogo } from '../status-page/logo.ts';
import { Calendar, hasZone } from '../time/period.ts';
import { noticeKinds } from './constants.ts';
import { timezone } from './notify/settings.ts';

/** Maximum length of the applied block as JSON, in characters. */
export const appliedPageLengthMax = 256 * 1024;
export const pageSizeMax = {
  groups: 20,
  entries: 50,
  noticeLength: 10_000,
  descriptionLength: 1_000,
} as const;

const name = z.string().min(1).max(200, 'must have at most 200 characters');
const utc = new Calendar('UTC');
const timeError = {
  error: 'must be a date with a time, such as 2027-01-01 14:15 or 2027-01-01T14:15:00+01:00',
};
const withZone = z.iso.datetime({ offset: true });
const isLocalTime = (text: string) => /^[\d-]{10}[T ][\d:]{5,8}$/.test(text) && utc.parse(text, 0) !== null;
const time = z
  .string(timeError)
  .refine((text) => isLocalTime(text) || withZone.safeParse(text).success, timeError);

/** A time with a zone cannot be compared with one without, because the page's zone may be in another file. */
function isBefore(time: string, other: string): boolean {
  const wallMsOf = (text: string) => utc.parse(text, 0) ?? Number.NaN;
  return hasZone(time) === hasZone(other) && wallMsOf(time) < wallMsOf(other);
}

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
    .max(pageSizeMax.entries, `a group has at most ${pageSizeMax.entries} entries`)
    .describe('Services and nodes of the group, in the order of the page.'),
});

const notice = z
  .strictObject({
    kind: z
      .enum(noticeKinds)
      .optional()
      .describe(
        'Kind of the notice. Only an `incident` makes the headline of the page report an incident, and `information` does not change the headline; default: incident.',
      ),
    title: name.describe('Heading of the notice.'),
    text: z.string().max(pageSizeMax.noticeLength).optional().describe('Plain text; line breaks are kept.'),
    start: time.describe(
      "Start of the problem or work, such as `2027-01-01 14:15`; required. A time without a zone is in the page's `timezone`.",
    ),
    end: time.optional().describe('End of the problem or work; default: it is ongoing.'),
  })
  .refine(({ start, end = start }) => !isBefore(end, start), {
    path: ['end'],
    error: 'must not be before start',
  });

/** Schema of `status_page`. Every key is optional, so that the notes can be kept in a separate file. */
export const statusPageSchema = z
  .strictObject({
    title: name.describe('Title of the page; default: Status.'),
    description: z
      .string()
      .max(pageSizeMax.descriptionLength, `must have at most ${pageSizeMax.descriptionLength} characters`)
      .describe('Plain text below the title, such as how to reach your support.'),
    link: z
      .string()
      .max(512)
      .refine((url) => /^https?:\/\/[^\s/@\\]+(?:\/\S*)?$/i.test(url) && URL.canParse(url), {
        error: 'must be an address such as https://example.com, without a password',
      })
      .describe('Address of your home page, to which the status page links.'),
    logo: z
      .string()
      .refine((url) => readLogo(url) !== null, {
        error: `${logoRule}, written as data:image/png;base64,… or uploaded on the web page`,
      })
      .describe('A PNG, JPEG or WebP image of at most 32 KiB, as `data:image/png;base64,…`.'),
    timezone: timezone.describe(
      'Time zone in which the days on the status page begin and end, and of times without a zone in `incidents`; default: that of the cluster.',
    ),
    groups: z
      .array(group)
      .max(pageSizeMax.groups, `a page has at most ${pageSizeMax.groups} groups`)
      .describe('Groups of published services.'),
    incidents: z.array(notice).max(100).describe('Notices for visitors about problems and planned work.'),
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
