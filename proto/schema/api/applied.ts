/** Schemas of the routes that list targets and cron jobs. */
import * as z from 'zod';
import { text } from './fields.ts';
import { type JsonOf, textParameter } from './operation.ts';

export const job = z.object({
  Name: text,
  Status: text,
  Paused: z.boolean().optional().describe('Set while no run is expected.'),
  Output: text,
  LastRun: text.describe("When a run last reported its end, or ''."),
  LateAfter: text.describe('The job becomes critical unless it reports a success by this time.'),
  Schedule: text.describe('Such as `every 15 min` or `0 3 * * * (Europe/Berlin)`.'),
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
        ExitCode: z.number().nullable().describe('The exit code of a failed run, if it reported one.'),
      }),
    )
    .readonly()
    .describe('The last 10, newest first.'),
});
export type ApiCronJob = JsonOf<typeof job>;

const agent = z.object({
  Node: text,
  Status: text.describe(
    'The status of the check on this agent, `refused` if the agent does not run it, or `failed` or `left` if the agent is gone.',
  ),
  Output: text.describe(
    'The output of the newest failure on this agent, or of the run that made the check passing.',
  ),
});

export const target = z.object({
  Name: text,
  Paused: z.boolean().optional().describe('Set during maintenance mode without a time limit.'),
  Withheld: text
    .optional()
    .describe('Says which remote hosts are left out because of a secret. Not in the list of all targets.'),
  Checks: z.array(
    z.object({
      CheckID: text,
      Status: text.describe('The status that most agents report. `stale` means that no agent has a result.'),
      Agents: z.array(agent),
    }),
  ),
});
export type ApiTarget = JsonOf<typeof target>;

export const jobQuery = { name: textParameter('name', 'Only the job with this name.') };
