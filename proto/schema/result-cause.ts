/**
 * Why a result is not passing. Decisions and titles use these fields, so the output can be reworded freely.
 */
import * as z from 'zod';
import { boundedCheckId, boundedName } from './bounded.ts';

/** The status that each agent of a target reports for one check. */
export const votes = z
  .array(z.object({ node: boundedName, status: boundedName }))
  .max(10_000)
  .readonly();
export type Votes = z.infer<typeof votes>;

/** The cause of a result of a check that an agent has run. */
export const checkCause = z.object({
  kind: z
    .enum([
      // Nothing came back before the timeout, or there is no route.
      'no-answer',
      // A name server has answered that the name has no such record.
      'name-not-found',
      // The name could not be looked up, for example because the name servers have failed.
      'lookup-failed',
      // The connection was refused or broken off, or its protocol was violated.
      'connection-failed',
      'other',
    ])
    // The result of a newer agent must not be refused because of its cause.
    .catch('other'),
});
export type CheckCause = z.infer<typeof checkCause>;

/** Our own connection may be why a target is silent. With `lost`, that is so likely that the time is unknown. */
const uplinkDoubt = z.enum(['doubted', 'lost']);
export type UplinkDoubt = z.infer<typeof uplinkDoubt>;

export const resultCause = z.union([
  z.object({ kind: z.enum(['job-not-run', 'job-not-finished', 'too-few-instances', 'no-instance']) }),
  z.object({ kind: z.literal('job-failed'), exitCode: z.number().optional() }),
  z.object({ kind: z.literal('uplink'), doubt: uplinkDoubt }),
  /** The checks of a target about which its agents disagree. */
  z.object({ kind: z.literal('tie'), ties: z.array(z.object({ check: boundedCheckId, votes })).max(10_000) }),
]);
export type ResultCause = z.infer<typeof resultCause>;
