/** Schemas of the routes in `agent-services.ts`. */
import * as z from 'zod';
import { text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { localService } from './row-schemas.ts';

export { parseServiceDefinition, serviceInput } from '../../../../proto/schema/definitions.ts';

export const hashedService = localService.extend({ ContentHash: text });
export type HashedService = JsonOf<typeof hashedService>;

export const servicesById = z.record(z.string(), localService);
