/**
 * Why a result that the servers have decided is not passing. Decisions and titles use these fields, so the
 * output can be reworded freely.
 */
import * as z from 'zod';
import { boundedCheckId, boundedName } from './bounded.ts';

/** The status that each agent of a target reports for one check. */
export const votes = z
  .array(z.object({ node: boundedName, status: boundedName }))
  .max(10_000)
  .readonly();
export type Votes = z.infer<typeof votes>;

export const resultCause = z.union([
  z.object({ kind: z.enum(['job-not-run', 'job-not-finished', 'too-few-instances', 'no-instance']) }),
  z.object({ kind: z.literal('job-failed'), exitCode: z.number().optional() }),
  /** The checks of a target about which its agents disagree. */
  z.object({ kind: z.literal('tie'), ties: z.array(z.object({ check: boundedCheckId, votes })).max(10_000) }),
]);
export type ResultCause = z.infer<typeof resultCause>;
