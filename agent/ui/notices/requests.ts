/** The requests that read and change the notices for customers. */
import type { ApiCustomerNotice, ApiNoticeInput } from '../../../proto/schema/api/customer-notices.ts';
import { request, userKey, withParams } from '../data/api.ts';

export const noticesPath = '/v1/status/notices';

function pathOf(stored: ApiCustomerNotice | undefined): string {
  const params = { cas: stored?.Revision, by: localStorage.getItem(userKey) ?? '' };
  return withParams(stored ? `${noticesPath}/${stored.ID}` : noticesPath, params);
}

/** Posts a notice, or changes some fields of `stored`. Rejects with status 409 if `stored` is out of date. */
export function saveNotice(changes: Partial<ApiNoticeInput>, stored?: ApiCustomerNotice): Promise<unknown> {
  const { Kind, Title = '', Text, Start, End } = stored ?? {};
  const body = { Kind, Title, Text, Start, End, ...changes };
  return request(pathOf(stored), { method: stored ? 'PUT' : 'POST', body });
}

export function deleteNotice(stored: ApiCustomerNotice): Promise<unknown> {
  return request(pathOf(stored), { method: 'DELETE' });
}
