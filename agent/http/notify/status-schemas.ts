/** Schemas and descriptions of the routes in `status.ts`. */
import { z } from 'zod';
import { count, text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const notification = z.object({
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
  LastError: text,
});
export type ApiReceiver = JsonOf<typeof receiver>;

const notifyStatus = z.object({
  Configured: z.boolean(),
  Warnings: z.array(text).describe('One for each server whose `notify` differs from that of the others.'),
  Lag: count.describe('Number of events that were not looked at yet.'),
  Receivers: z.array(receiver),
  Recent: z.array(notification),
});
export type NotifyStatus = JsonOf<typeof notifyStatus>;

const retried = z.object({ Count: count });
export type Retried = JsonOf<typeof retried>;

export const operations = {
  'GET /v1/notify/status': {
    summary: 'The receivers of notifications, and what they were told last.',
    answer: notifyStatus,
  },
  'GET /v1/notify/failed': {
    summary: 'Notifications that could not be delivered.',
    answer: z.array(notification),
  },
  'PUT /v1/notify/retry': { summary: 'Send them again.', answer: retried },
} satisfies Operations;
