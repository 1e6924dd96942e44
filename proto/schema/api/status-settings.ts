/** Schemas of the routes with which the web page edits the status page. */
import * as z from 'zod';
import { editablePageKeys } from '../constants.ts';
import { appliedPageSchema } from '../status-page-settings.ts';
import { count, text } from './fields.ts';
import type { JsonOf } from './operation.ts';

export { statusPage } from '../status-page.ts';

const values = z.partialRecord(z.enum(editablePageKeys), z.unknown());

export const statusSettingsInput = z.strictObject({
  Values: values.describe('New values for keys of `status_page`. Null removes a key.'),
  Seen: values.default({}).describe('The values that you have read, with null for a missing key.'),
});

export const statusSettings = z.object({
  Values: appliedPageSchema.omit({ incidents: true }).describe('The stored keys of `status_page`.'),
  FromFile: z.array(text).describe('The keys that belong to a file.'),
  FromPage: z.array(text).describe('The keys that belong to the web page.'),
  Port: count.describe("This agent's `ports.status_page`, or 0."),
  OnlyLoopback: z.boolean().describe('Whether other computers cannot reach that port.'),
});
export type ApiStatusSettings = JsonOf<typeof statusSettings>;
