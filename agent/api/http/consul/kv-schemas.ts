/** Schemas of the routes in `kv.ts`. */

import * as z from 'zod';
import { ExpectedError } from '../../../../proto/errors.ts';
import { parseUint64, quoteFlags } from '../../../../proto/parse/flags-json.ts';
import { tryParseJson } from '../../../../proto/parse/try-parse-json.ts';
import type { KeyOperation } from '../../../../proto/rpc/rpc.ts';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import { operationsMax } from '../../../../proto/schema/kv.ts';
import { checkJsonValues } from '../body.ts';
import { decodeBody } from '../decode-body.ts';

const flags = z.number().nonnegative().describe('Any unsigned 64-bit number of the client.');

const pair = z.object({
  LockIndex: count.describe('How often the key was acquired since its last plain write.'),
  Key: text,
  Flags: flags,
  Value: text.nullable().describe('Base64; null if it is empty.'),
  Session: text.optional().describe('The holder of the lock; missing if there is none.'),
  CreateIndex: count,
  ModifyIndex: count,
});

const operationInput = z.strictObject({
  verb: text
    .optional()
    .describe(
      'set, cas, lock, unlock, get, get-or-empty, get-tree, check-index, check-session, check-not-exists, delete, delete-tree or delete-cas.',
    ),
  key: text.optional(),
  value: text.optional().describe('Base64.'),
  // `quoteFlags` turns this number into a string before parsing, so that all 64 bits survive.
  flags: z.union([z.number(), text]).optional(),
  index: z.number().nonnegative().optional(),
  session: text.optional(),
  namespace: z.literal(['', 'default']).optional(),
  partition: z.literal(['', 'default']).optional(),
});
const other = z.unknown().optional().describe('Not supported.');
export const transactionInput = z.array(
  z.strictObject({ kv: operationInput.optional(), node: other, service: other, check: other }),
);

export const transactionAnswer = z.object({
  Results: z.array(z.object({ KV: pair })).nullable(),
  Errors: z.array(z.object({ OpIndex: count, What: text })).nullable(),
  Index: count.optional().describe('This and the following keys only if the transaction writes nothing.'),
  LastContact: count.optional().describe('Nanoseconds.'),
  KnownLeader: z.boolean().optional(),
  ConsistencyLevel: text.optional(),
});

export const pairsOrKeys = z.union([z.array(pair), z.array(text)]);

/** Parses the body of `/v1/txn`. Throws BAD_REQUEST, or TOO_LARGE for too many operations. */
export function parseOperations(body: Buffer): KeyOperation[] {
  checkJsonValues(body);
  const value = tryParseJson(quoteFlags(body.toString()));
  if (!Array.isArray(value)) throw unreadable('expected a JSON list of operations');
  if (value.length > operationsMax) {
    throw new ExpectedError(
      'TOO_LARGE',
      `Transaction contains too many operations (${value.length} > ${operationsMax})`,
    );
  }
  return decodeBody(transactionInput, value).map(({ kv, node, service, check }, at) => {
    if (kv === undefined || (node ?? service ?? check) !== undefined) {
      throw unreadable(
        `operation ${at}: only KV is supported; use /v1/catalog/register for nodes, services and checks`,
      );
    }
    const { verb = '', key = '', index = 0, session = '' } = kv;
    const flags = parseUint64(String(kv.flags ?? 0));
    if (flags === null) throw unreadable(`operation ${at}: Flags must be an unsigned 64-bit number`);
    // Node.js silently skips invalid base64 characters, which would store a different value. Encode the value
    // again to detect that.
    const written = (kv.value ?? '').replace(/[\r\n]/g, '');
    const value = Buffer.from(written, 'base64').toString('base64');
    if (value !== written) throw unreadable(`operation ${at}: Value: illegal base64 data`);
    return { verb, key: Buffer.from(key).toString(), value, flags, index, session };
  });
}

function unreadable(reason: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `Failed to parse body: ${reason}`);
}
