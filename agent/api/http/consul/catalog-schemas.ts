/** Schemas of the routes in `catalog.ts`. */
import * as z from 'zod';
import { text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { instance, node } from './row-schemas.ts';

export { catalogService, node } from './row-schemas.ts';

export const nodeServices = z.object({ Node: node, Services: z.record(text, instance) }).nullable();
export type NodeServices = JsonOf<typeof nodeServices>;

export const nodeServiceList = z.object({ Node: node.nullable(), Services: z.array(instance).nullable() });
export type NodeServiceList = JsonOf<typeof nodeServiceList>;

export const tagsByService = z.record(text, z.array(text));
