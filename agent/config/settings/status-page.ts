/** `status_page`: the services and incident notes that an agent publishes. */
import { z } from 'zod';
import type { StatusPageConfig } from '../agent-config.ts';
import { type SourceObject, toPlain, valueAt } from '../sources/source-tree.ts';

const name = z.string().min(1).max(200);
const time = z.iso.datetime({
  offset: true,
  error: 'must be a time with a zone, such as 2026-11-22T03:00:00+01:00',
});

const service = z.strictObject({
  service: name.describe('Name of the service in the catalog.'),
  name: name.optional().describe('Name on the page; default: the name in the catalog.'),
});

const group = z.strictObject({
  name: name.describe('Heading of the group.'),
  services: z.array(service).min(1).max(50).describe('Services of the group, in the order of the page.'),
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

/** Every key is optional, so that the incidents can be in a file of their own. */
export const statusPageSchema = z
  .strictObject({
    title: name.describe('Title of the page; default: Status.'),
    groups: z.array(group).max(20).describe('Groups of published services.'),
    incidents: z.array(incident).max(100).describe('Notes about incidents and planned work.'),
  })
  .partial();

/** The tree is valid. */
export function resolveStatusPage(tree: SourceObject): StatusPageConfig | null {
  const found = valueAt(tree, ['status_page']);
  if (found === undefined) return null;
  const {
    title = 'Status',
    groups = [],
    incidents = [],
  } = toPlain(found) as z.output<typeof statusPageSchema>;
  return {
    title,
    groups: groups.map(({ name, services }) => ({
      name,
      services: services.map(({ service, name = service }) => ({ service, name })),
    })),
    incidents: incidents
      .map(({ title, text = '', start, end = '' }) => ({ title, text, start, end }))
      .sort((a, b) => Date.parse(b.start) - Date.parse(a.start)),
  };
}
