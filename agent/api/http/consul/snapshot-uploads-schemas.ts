/** Schemas of the routes in `snapshot-uploads.ts`. */
import * as z from 'zod';
import { text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export const snapshotUpload = z.object({
  ID: text.describe('Names the upload in `/v1/snapshot/restore/{upload}`.'),
  OtherCA: z.boolean().describe('The snapshot is of a cluster with another CA, whose hosts get no access.'),
  Changes: z.array(
    z.object({
      Effect: z.enum(['returns', 'disappears', 'changes']),
      Kind: text.describe('Such as `token`, `cron job` or `key`.'),
      Name: text,
      Details: text,
    }),
  ),
});
export type SnapshotUpload = JsonOf<typeof snapshotUpload>;
