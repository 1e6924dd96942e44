/** Schemas of the routes with which editors post notices for customers on the status page. */
import * as z from 'zod';
import { customerNoticeLimits, noticeKinds } from '../constants.ts';
import { count, text } from './fields.ts';
import type { JsonOf } from './operation.ts';

const plainText = (lengthMax: number, allowed: RegExp) =>
  z
    .string({ error: 'must be a text' })
    .trim()
    .max(lengthMax, `must have at most ${lengthMax.toLocaleString('en')} characters`)
    .refine((given) => allowed.test(given), 'must not contain control characters');

const timeError = { error: 'must be a date with a time and a zone, such as 2027-01-01T14:15:00+01:00' };
const time = z.iso
  .datetime({ offset: true, abort: true, ...timeError })
  .refine((given) => /^2\d{3}/.test(given), 'must be in a year from 2000 to 2999');

export const noticeInput = z.strictObject({
  Kind: z.enum(noticeKinds).optional().describe('Default: `incident`.'),
  Title: plainText(customerNoticeLimits.titleLength, /^\P{Cc}*$/u).min(1, 'must not be empty'),
  Text: plainText(customerNoticeLimits.textLength, /^[\P{Cc}\t\r\n]*$/u)
    .default('')
    .describe('Plain text; line breaks are kept.'),
  Start: z
    .union([time, z.literal('now')], timeError)
    .default('now')
    .describe('RFC 3339, or `now`.'),
  End: z
    .union([time, z.literal(['now', ''])], timeError)
    .default('')
    .describe("RFC 3339, `now`, or '' if the end is not known."),
});

export const customerNotice = z.object({
  ID: text,
  Kind: z.enum(noticeKinds).optional(),
  Title: text,
  Text: text,
  Start: text.describe('RFC 3339.'),
  End: text.describe("RFC 3339, or ''."),
  Updated: text.describe('When it was last saved.'),
  ChangedBy: text.describe("Its last author, or ''. The status page does not show the author."),
  Revision: count.describe('The value for `cas`.'),
});
export type ApiCustomerNotice = JsonOf<typeof customerNotice>;

export const customerNotices = z.object({
  HasPage: z.boolean().describe('Whether a status page is applied, or is in the files of this agent.'),
  Port: count.describe("This agent's `ports.status_page`, or 0."),
  Notices: z.array(customerNotice),
});
export type ApiCustomerNotices = JsonOf<typeof customerNotices>;
