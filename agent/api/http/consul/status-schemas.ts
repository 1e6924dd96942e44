/** Schemas of the routes in `status.ts`. */
import * as z from 'zod';
import { count } from '../../../../proto/schema/api/fields.ts';

export const upgradeStatus = z.object({ Finalized: z.boolean(), FinalizesInMs: count.exactOptional() });
