/**
 * Why a result is not passing. Decisions and titles use these fields, so the output can be reworded freely.
 */
import * as z from 'zod';
import { boundedCheckId, boundedName } from './bounded.ts';
import { checkCause } from './check-cause.ts';

/** The status that each agent of a target reports for one check. */
export const votes = z
  .array(z.object({ node: boundedName, status: boundedName }))
  .max(10_000)
  .readonly();
export type Votes = z.infer<typeof votes>;

/** `cause` is that of the worst result. */
const tie = z.object({ check: boundedCheckId, votes, cause: checkCause.optional() });
export type Tie = z.infer<typeof tie>;

/** Our own connection may be why a target is silent. With `lost`, that is so likely that the time is unknown. */
const uplinkDoubt = z.enum(['doubted', 'lost']);
export type UplinkDoubt = z.infer<typeof uplinkDoubt>;

export const resultCause = z.union([
  checkCause,
  z.object({ kind: z.enum(['job-not-run', 'job-not-finished', 'too-few-instances', 'no-instance']) }),
  z.object({ kind: z.literal('job-failed'), exitCode: z.number().optional() }),
  z.object({ kind: z.literal('uplink'), doubt: uplinkDoubt }),
  /** The checks of a target about which its agents disagree. */
  z.object({ kind: z.literal('tie'), ties: z.array(tie).max(10_000) }),
]);
export type ResultCause = z.infer<typeof resultCause>;
