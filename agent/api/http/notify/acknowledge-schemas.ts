/** Schemas of the routes in `acknowledge.ts`. */
import { z } from 'zod';
import { optionalText, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export const incidentAck = z.strictObject({
  incident: optionalText,
  node: optionalText,
  check: optionalText,
  by: optionalText,
});

export const acknowledgement = z.object({ Incident: text, Node: text, Check: text, By: text });
export type Acknowledgement = JsonOf<typeof acknowledgement>;
