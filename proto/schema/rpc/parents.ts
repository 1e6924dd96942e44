/** The RPC method with which an agent asks about the parents of a check, before an attempt of `rollcall repair`. */
import * as z from 'zod';
import { boundedCheckId, boundedName } from '../bounded.ts';
import type { Dependency } from '../check-labels.ts';
import { restartedChecksMax } from '../constants.ts';
import { call } from './wire.ts';

/** What the servers know about the parents in the `depends_on` of a check and of its node. */
export interface ParentsVerdict {
  /** The name of a parent that is down, such as `service postgres`, or ''. */
  readonly down: string;
  /** The parents that hold nothing back even if they fail on the check's host, such as those in a cycle. */
  readonly harmless: readonly Dependency[];
  readonly hasNodeParents: boolean;
  /** How long after the check a parent may be found to have failed. */
  readonly verdictMs: number;
}

export const parentsRpc = {
  'check.parents': call(
    z.object({
      node: boundedName,
      check: boundedCheckId,
      /** How long ago the check has last worked. Missing if it never has. */
      workedAgoMs: z.number().optional(),
      /** The checks of that node that watch the very program which the repair restarts. */
      restarted: z.array(boundedCheckId).max(restartedChecksMax).optional(),
    }),
  ).returns<ParentsVerdict>(),
};
