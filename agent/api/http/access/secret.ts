/** Finds the token that a client has sent. */
import type { ApiRequest } from '../request.ts';

/**
 * Returns the ACL token of a request, looking in Consul's order: `?token`, `X-Consul-Token`, then
 * `Authorization: Bearer`. `Authorization: Basic` is not treated as a token, because Prometheus always sends
 * that header.
 */
export function secretOf({ query, headers }: Pick<ApiRequest, 'query' | 'headers'>): string {
  const header = headers['x-consul-token'];
  const [, bearer = ''] = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '') ?? [];
  return query.get('token') || (typeof header === 'string' ? header.trim() : '') || bearer;
}
