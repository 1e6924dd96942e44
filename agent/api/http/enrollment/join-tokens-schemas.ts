/** Schemas of the routes in `join-tokens.ts`. */

import * as z from 'zod';
import { roles } from '../../../../proto/enrollment/join-token.ts';
import { servicePatterns } from '../../../../proto/schema/api/allowed-services.ts';
import { text } from '../../../../proto/schema/api/fields.ts';
import { joinToken } from '../../../../proto/schema/api/join-tokens.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { duration } from '../../../../proto/schema/definitions/duration.ts';
import { joinTokenMsMax, nodePatterns, siteName } from '../../../../proto/schema/rpc/enrollment.ts';

const ttlRule = 'must be between 1s and 8784h (366 days), or never';

export const joinTokenBody = z.strictObject({
  role: z.enum(roles),
  ttl: z.union(
    [z.literal('never'), duration.refine((ms) => ms >= 1_000 && ms <= joinTokenMsMax, ttlRule)],
    ttlRule,
  ),
  max_uses: z.int().min(1, 'must be at least 1; leave it out for any number of hosts').optional(),
  description: text.max(256).default(''),
  services: servicePatterns
    .unwrap()
    .optional()
    .describe(
      'Patterns for the services that its hosts may register. Default: any, or none for the role `remote`.',
    ),
  nodes: nodePatterns.optional().describe('Patterns for the names that its hosts may take. Default: any.'),
  replace: z
    .boolean()
    .optional()
    .describe(
      'Lets a host take the name of a remote host of the same site that is not running. Needs `site` or `nodes`.',
    ),
  site: siteName.optional().describe('The site of its hosts. Only for the role `remote`. Default: none.'),
});

export const createdJoinToken = joinToken.extend({
  Token: text.describe('For `rollcall enroll`; shown only here.'),
});
export type CreatedJoinToken = JsonOf<typeof createdJoinToken>;
