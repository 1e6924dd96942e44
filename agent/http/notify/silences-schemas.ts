/** Schemas and descriptions of the routes in `silences.ts`. */
import { z } from 'zod';
import { count, optionalText, text } from '../../../proto/schema/api/fields.ts';
import { duration } from '../../../proto/schema/definitions/duration.ts';
import { silenceMsMax } from '../../../proto/schema/rpc/silences.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

export const silenceBody = z.strictObject({
  node: optionalText,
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

const silence = z.object({
  ID: text,
  Node: text,
  Service: text,
  Check: text,
  Tag: text,
  Labels: z.record(z.string(), text),
  By: text,
  ByHost: text.optional().describe('The name of the host, if a host has silenced itself.'),
  Reason: text,
  Start: text,
  For: text,
  Cron: text,
  Timezone: text,
  End: text,
  ActiveUntil: text.describe("End of the silence that applies now, or ''."),
  Next: text.describe("Start of the next one, or ''."),
});
export type ApiSilence = JsonOf<typeof silence>;

const addedSilence = silence.extend({ Nodes: count, Checks: count });
export type AddedSilence = JsonOf<typeof addedSilence>;

export const operations = {
  'GET /v1/silences': {
    summary:
      'Lists all silences. A silence is a rule that stops the notifications about certain nodes or checks for a limited time.',
    answer: z.array(silence),
  },
  'GET /v1/agent/silences': {
    summary: 'Lists the silences that this host has added for itself.',
    answer: z.array(silence),
  },
  'PUT /v1/silences': {
    summary:
      'Creates a silence. While the silence lasts, nobody is notified of the failures that it matches.',
    body: silenceBody,
    answer: addedSilence,
  },
  'DELETE /v1/silences/{id}': {
    summary:
      'Ends a silence, which is a rule that temporarily stops certain notifications. rollcall then sends notifications about the matching failures again.',
  },
} satisfies Operations;
