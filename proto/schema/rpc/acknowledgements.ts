/** Acknowledging failures. */
import { z } from 'zod';

import { call, type Nothing } from './wire.ts';

export const acknowledgementRpc = {
  /** `signature`: that of a link in a notification; null if the access was checked already. */
  'notify.acknowledge': call(
    z.object({
      incident: z.string().max(2_000),
      node: z.string().max(512),
      check: z.string().max(1_024),
      by: z.string().min(1).max(256),
      signature: z.string().max(256).nullable(),
    }),
  ).returns<Nothing>(),
};
