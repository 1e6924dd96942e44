/** The RPC method for acknowledging a failure. */
import { z } from 'zod';

import { call } from './wire.ts';

export const acknowledgementRpc = {
  /**
   * Records that a person has acknowledged an incident or a failure. `signature` comes from the
   * acknowledgement link in a notification, and authorizes the request. It is null if the caller's access was
   * already checked. Returns who has acknowledged, which for a link may be an earlier person.
   */
  'notify.acknowledge': call(
    z.object({
      incident: z.string().max(2_000),
      node: z.string().max(512),
      check: z.string().max(1_024),
      by: z.string().min(1).max(256),
      signature: z.string().max(256).nullable(),
    }),
  ).returns<{ by: string }>(),
};
