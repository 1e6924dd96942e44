/** Schemas of the routes in `coordinate.ts`. */
import * as z from 'zod';
import { optionalText, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { nodeCoordinate } from './row-schemas.ts';

export { nodeCoordinate } from './row-schemas.ts';

export const coordinateUpdate = z.strictObject({
  node: z.string(),
  segment: optionalText,
  partition: optionalText,
  coord: z.strictObject({
    vec: z.array(z.number()),
    error: z.number(),
    adjustment: z.number(),
    height: z.number(),
  }),
});

export const datacenters = z.array(
  z.object({ Datacenter: text, AreaID: text, Coordinates: z.array(nodeCoordinate) }),
);
export type Datacenters = JsonOf<typeof datacenters>;
