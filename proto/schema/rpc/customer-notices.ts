/**
 * RPC methods for the notices that editors post on the status page. The writes reject with
 * INDEX_CHANGED if the notice is no longer the one in `seen`.
 */
import * as z from 'zod';
import { type ApiCustomerNotices, noticeInput } from '../api/customer-notices.ts';
import { call, type Nothing, noParams } from './wire.ts';

const by = z.string().max(256);
const seen = z.object({ id: z.string().max(64), revision: z.number().int().positive() });

export const customerNoticesRpc = {
  /** `HasPage` is only about the applied page. */
  'customerNotice.list': call(noParams).returns<Omit<ApiCustomerNotices, 'Port'>>(),
  /** `seen` is null for a new notice, which gets `newId` if that is given. The `data` of a BAD_REQUEST can be `ApiFieldErrors`. */
  'customerNotice.put': call(
    z.object({ notice: noticeInput, seen: seen.nullable(), by, newId: seen.shape.id.optional() }),
  ).returns<{
    id: string;
  }>(),
  'customerNotice.remove': call(z.object({ seen, by })).returns<Nothing>(),
};
