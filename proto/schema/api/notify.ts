/** Schemas of the routes that show and retry the deliveries of notifications. */
import * as z from 'zod';
import { count, text } from './fields.ts';
import { flagParameter, type JsonOf, textParameter } from './operation.ts';

export const notifyStatusQuery = {
  brief: flagParameter(
    'brief',
    'Compute only the state of the deliveries, as the metrics need it. Do not rely on the other fields.',
  ),
};

export const notification = z.object({
  Time: text,
  Receiver: text,
  Incident: text,
  Number: count,
  Kind: text,
  Title: text,
  Result: text,
  Detail: text,
});
export type ApiNotification = JsonOf<typeof notification>;

const receiver = z.object({
  Name: text,
  Reachable: z.boolean(),
  Waiting: count,
  OldestWaiting: text,
  OpenIncidents: count,
  Delivered: count,
  Failed: count,
  Undelivered: count
    .optional()
    .describe('Those of `Failed` that have not arrived since, and can be sent again.'),
  LastError: text,
  Type: text.optional(),
  Unrouted: z
    .boolean()
    .optional()
    .describe(
      'True if the receiver gets no problems: it gets none by default, and no route or definition names it.',
    ),
  Gets: text.optional().describe('Such as `everything` or `3 websites`.'),
});
export type ApiReceiver = JsonOf<typeof receiver>;

export const notifyStatus = z.object({
  Configured: z.boolean(),
  Applied: z
    .boolean()
    .describe('Whether the rules come from `rollcall apply`, and not from the files of the leader.'),
  Warnings: z
    .array(text)
    .describe(
      'One for each server whose `notify` differs from that of the others, whose files are ignored, or that cannot use an applied receiver.',
    ),
  Unnotified: z
    .array(text)
    .optional()
    .describe('Says which failed hosts would reach nobody, and which definitions name an unknown receiver.'),
  Heartbeat: z.enum(['page', 'file', '']).optional().describe("Who owns the heartbeat; '' if there is none."),
  HeartbeatError: text.describe("Why the leader's last heartbeat failed or was not sent, or ''."),
  PageRefusal: text.optional().describe("Why the web page cannot add a receiver now, or ''."),
  Settings: z
    .object({
      PageURL: text,
      Timezone: text,
      FromFile: z.array(text).describe('Which of `page_url` and `timezone` a file sets.'),
      Saved: z.boolean().describe('Whether the web page has ever set them.'),
      HasSchedules: z
        .boolean()
        .optional()
        .describe('Whether another time zone would move a cron job, a check or a repeated silence.'),
    })
    .optional()
    .describe('The address and the time zone that messages use.'),
  Lag: count.describe('Number of events that the leader has not processed for notifications yet.'),
  Receivers: z.array(receiver),
  Recent: z.array(notification),
});
export type NotifyStatus = JsonOf<typeof notifyStatus>;

export const heartbeatInput = z.object({ URL: text.describe("'' removes the heartbeat.") });

export const receiverChoice = z.object({
  CanChoose: z.boolean().describe('Always true.'),
  Receivers: z.array(
    z.object({
      Name: text,
      Default: z.boolean().describe('Whether the receiver gets problems by default.'),
      Told: z.boolean().describe('Whether the default routes notify the receiver when the node fails.'),
      Routed: z
        .boolean()
        .describe(
          'Whether one of your own routes notifies it, even if only at certain hours or as an escalation.',
        ),
    }),
  ),
  DependsOn: z
    .array(z.object({ Node: text, Title: text, Service: text, Check: text }))
    .optional()
    .describe('The parents in `depends_on`, or else the host at the address of a target.'),
});
export type ReceiverChoice = JsonOf<typeof receiverChoice>;

export const receiverChoiceQuery = {
  node: textParameter('node', 'Name of a host, target or cron job. Default: a new target, without labels.'),
};

export const testedReceiver = z
  .record(z.string(), z.unknown())
  .describe('One entry of `notify.receivers`. `(hidden)` stands for a stored secret.');

export const sampleResult = z.object({
  Receiver: text,
  Type: text,
  Title: text,
  Delivered: z.boolean(),
  Answer: text,
});
export type SampleResult = JsonOf<typeof sampleResult>;

export const retried = z.object({ Count: count });
export type Retried = JsonOf<typeof retried>;

export const explanation = z.object({
  Node: text,
  Check: text,
  Configured: z.boolean(),
  DefaultRoutes: z.boolean().optional().describe('True if no routes are configured.'),
  Suppressed: text.describe("What would hold back a notification now, or ''."),
  ServiceReceivers: z
    .array(text)
    .describe('The receivers that are notified if the failure leaves a service with too few instances.'),
  StartPeriodMs: count,
  Receivers: z.array(
    z.object({
      Severity: z.enum(['critical', 'warning']),
      Receiver: text,
      Route: count.describe('Index in notify.routes, from 0.'),
      Default: z
        .enum(['default', 'receivers'])
        .optional()
        .describe('Set for a default route. `receivers` means that a definition names the receiver.'),
      AfterMs: count,
      Escalation: z.boolean().describe('Only if nobody has acknowledged it.'),
      RepeatMs: count.nullable(),
      Group: z.array(text).nullable(),
      Active: z.boolean().describe('False if the route applies only at other hours.'),
    }),
  ),
});
export type Explanation = JsonOf<typeof explanation>;

export const explainQuery = {
  node: textParameter('node', 'Name of the node.'),
  check: textParameter('check', 'Id of the check; without it, the node itself.'),
};
