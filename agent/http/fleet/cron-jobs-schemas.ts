/** Schemas and descriptions of the routes in `cron-jobs.ts`. */
import { z } from 'zod';
import { text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const job = z.object({
  Name: text,
  Status: text,
  Output: text,
  LastRun: text.describe("When a run last reported its end, or ''."),
  LateAfter: text.describe('The job is critical without a success until then.'),
  Schedule: text.describe('Such as `every 15m` or `0 3 * * * (Europe/Berlin)`.'),
  GraceSeconds: z.number(),
  NextRun: text.describe(
    'The scheduled time of the first run that the job has not reported. It may have passed.',
  ),
  RunningSince: text.describe("When the run that is in progress reported its start, or ''."),
  Runs: z
    .array(
      z.object({
        Time: text.describe('When the run ended, or when the job became late.'),
        Result: z.enum(['succeeded', 'failed', 'late']),
        Seconds: z.number().nullable().describe('Length of the run; null if it reported no start.'),
        ExitCode: z.number().nullable().describe('Of a failed run that reported one.'),
      }),
    )
    .describe('The last 10, newest first.'),
});
export type ApiCronJob = JsonOf<typeof job>;

const ping = {
  summary:
    'A cron job reports its success; with `/start`, `/fail` or `/EXIT_CODE` after the secret, that. Needs no token. The only parameter is `rid`, the id of the run. Status 202 means that the agent keeps the report until a leader takes it.',
  answer: 'text/plain',
};

export const operations = {
  'GET /v1/cron-jobs': {
    summary: 'All cron jobs.',
    query: { name: 'Only the job with this name.' },
    answer: z.array(job),
  },
  'GET /v1/cron-jobs/paths': {
    summary: 'The path of the secret URL of each job, by its name. It works at every agent.',
    answer: z.record(text, text),
  },
  'GET /v1/ping/{secret}': ping,
  'HEAD /v1/ping/{secret}': ping,
  'POST /v1/ping/{secret}': { ...ping, body: 'text/plain' },
  'PUT /v1/ping/{secret}': { ...ping, body: 'text/plain' },
} satisfies Operations;
