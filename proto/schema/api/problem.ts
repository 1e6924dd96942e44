/** A problem as the HTTP API shows it. */
import * as z from 'zod';
import { count, text, texts } from './fields.ts';
import type { JsonOf } from './operation.ts';

export const acknowledgement = z.object({
  By: text,
  Comment: text.exactOptional(),
  Receiver: text
    .exactOptional()
    .describe(
      'Set if the acknowledgement came through the link of this receiver, and therefore stops only the routes that name this receiver.',
    ),
});

export const problem = z.object({
  ID: text,
  Kind: z.enum(['check', 'node', 'service', 'server']),
  Severity: z.enum(['warning', 'critical']),
  Status: text.describe('`warning`, `critical` or `stale`. For a node, `failed` or `missing`.'),
  Node: text,
  NodeTitle: text.optional().describe('Of a target or cron job that has a title.'),
  ServiceID: text,
  ServiceName: text,
  CheckID: text,
  CheckName: text,
  Notes: text.optional().describe('The first 500 characters of the notes of the check, if it has any.'),
  Labels: texts,
  Since: text,
  SinceEstimated: z
    .boolean()
    .optional()
    .describe('True if `Since` is an estimate, because nobody saw the host go down.'),
  CriticalSince: text.optional().describe('When the problem became critical, if it was a warning before.'),
  HealthySeconds: count.optional().describe('If it has recovered and failed again: the time in between.'),
  Flapping: z
    .boolean()
    .optional()
    .describe(
      'True if the check keeps failing and recovering. Its problem is listed until it is steady, also while it passes.',
    ),
  Passing: z.boolean().optional().describe('True while a flapping problem passes.'),
  Title: text.optional().describe('Unless the kind is `server`: what has happened, for people.'),
  Output: text.describe('The output at the last change of status.'),
  Causes: z
    .array(text)
    .describe(
      'Of a service: IDs of up to 100 problems that keep its instances out of discovery. Of a check or node that has failed because of a parent, such as its site or an entry of `depends_on`: the ID of the problem at the root.',
    ),
  Paused: z.enum(['', 'deregistered', 'left', 'pending']).describe('Why there is no current result.'),
  Expected: z
    .boolean()
    .describe(
      'True if the problem needs no action now, and is not counted as open. Either `Opened` is 0, or the problem or its root cause is silenced or in maintenance.',
    ),
  Opened: count.describe(
    'Offset of its `problem.opened` event; 0 in its start period, and in the first 3 s of a failure of a service or its check.',
  ),
  Suppressed: text.describe('As in its newest `problem.*` event.'),
  Notified: z.array(text).describe('Names of the receivers that were notified.'),
  Withheld: z
    .object({ Reason: text, Text: text })
    .nullable()
    .describe('Why a notification is not sent, or not yet.'),
  AcknowledgedBy: text.describe(
    "The name from one of the `Acknowledgements`. It is '' if there is none, or if a receiver still gets reminders or an escalation despite them.",
  ),
  Comment: text.exactOptional().describe('The newest comment, which is that of `AcknowledgedBy`.'),
  Acknowledgements: z
    .array(acknowledgement)
    .readonly()
    .exactOptional()
    .describe('One for each person, oldest first. Absent if there is none.'),
});
export type ApiProblem = JsonOf<typeof problem>;
