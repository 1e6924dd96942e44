/** Responses of the HTTP API for the public status page. They contain no nodes, checks, addresses or outputs. */
import { z } from 'zod';

const time = z.string().describe('RFC 3339.');
const end = z.string().describe("RFC 3339, or '' if it has not ended.");

export const availability = z.object({
  Status: z
    .string()
    .describe(
      "`passing`: all instances are healthy; `degraded`: some; `critical`: none; `maintenance`; '' if unknown.",
    ),
  Until: time,
  Spans: z
    .array(z.object({ Status: z.string(), From: time, To: end }))
    .describe('Oldest first, at most 1,000.'),
});
export type Availability = z.infer<typeof availability>;

export const statusPage = z.object({
  Title: z.string(),
  Time: time,
  Stale: z.boolean().describe("The servers cannot record changes, so every `Status` is ''."),
  Groups: z.array(
    z.object({ Name: z.string(), Services: z.array(availability.extend({ Name: z.string() })) }),
  ),
  Incidents: z
    .array(z.object({ Title: z.string(), Text: z.string(), Start: time, End: end }))
    .describe('Newest first.'),
});
export type StatusPage = z.infer<typeof statusPage>;
