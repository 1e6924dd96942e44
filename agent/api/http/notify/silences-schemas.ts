/** Schemas of the routes in `silences.ts`. */
import * as z from 'zod';
import { count, optionalText, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { announcementLengthMax } from '../../../../proto/schema/constants.ts';
import { duration } from '../../../../proto/schema/definitions/duration.ts';
import { silenceMsMax } from '../../../../proto/schema/rpc/silences.ts';
import { fitsCharacters } from '../../../../proto/text/characters.ts';

export const silenceBody = z.strictObject({
  node: optionalText,
  site: optionalText.describe('All that belongs to these sites. It is stored as the label `site`.'),
  maintenance: z
    .boolean()
    .default(false)
    .describe('With `Node` or `Site` alone: the time also counts as maintenance. DNS stays as it is.'),
  announcement: optionalText
    .refine(
      (text) => fitsCharacters(text, announcementLengthMax),
      `must have at most ${announcementLengthMax} characters`,
    )
    .refine((text) => !/[^\P{Cc}\n]/u.test(text), 'must have no control characters')
    .describe('With `Maintenance`: a text for the status page. It needs `editor:write` or `operator:write`.'),
  service: optionalText,
  check: optionalText,
  tag: optionalText,
  labels: z.record(z.string(), z.string()).default({}),
  by: optionalText,
  reason: optionalText,
  for: duration.refine((ms) => ms >= 1_000 && ms <= silenceMsMax, 'must be between 1s and 8784h (366 days)'),
  start: optionalText,
  cron: optionalText,
  timezone: optionalText,
  end: optionalText,
});

export const silence = z.object({
  ID: text,
  Node: text,
  Title: text.optional().describe('In a list: the title of `Node`, if it has one.'),
  Service: text,
  Check: text,
  Tag: text,
  Labels: z.record(z.string(), text),
  By: text,
  ByHost: text.optional().describe('The name of the host, if a host has silenced itself.'),
  Maintenance: z
    .boolean()
    .optional()
    .describe('True if the silence puts its nodes or sites into maintenance.'),
  Announcement: text.optional().describe('The text for the status page, if the maintenance is announced.'),
  Reason: text,
  Start: text,
  For: text,
  Cron: text,
  Timezone: text,
  InClusterZone: z
    .boolean()
    .optional()
    .describe('Set if no zone was given, so that `Timezone` follows the cluster.'),
  End: text,
  ActiveUntil: text.describe("End of the silence that applies now, or ''."),
  Next: text.describe("Start of the next one, or ''."),
  Revision: text.optional().describe('In a list: the value for `cas`.'),
});
export type ApiSilence = JsonOf<typeof silence>;

export const addedSilence = silence.extend({ Nodes: count, Checks: count });
export type AddedSilence = JsonOf<typeof addedSilence>;

export const publishedEntries = z.object({ Entries: z.array(text).describe('The published names.') });
export type PublishedEntries = JsonOf<typeof publishedEntries>;
