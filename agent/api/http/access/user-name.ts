import { isOnlyEditor } from '../../../../proto/acl/editor.ts';
import type { ApiRequest } from '../request.ts';
import type { RouteContext } from '../route.ts';
import { secretOf } from './secret.ts';

/**
 * Returns the name of the person whose token came with the request, or '' if the request has no personal
 * token. Rejects if the servers have no leader.
 */
export async function userNameOf(request: ApiRequest, { acl, rpc }: RouteContext): Promise<string> {
  const secret = secretOf(request);
  if (acl === null || !secret) return '';
  return (await rpc.call('acl.self', { secret }, { timeoutMs: 5_000 })).userName ?? '';
}

/**
 * Returns the name to record for an action: the name that the request has `given`, or else that of its token. Only
 * an operator who has not signed in can replace the name of the token.
 */
export async function authorOf(
  request: ApiRequest,
  { acl, rpc }: RouteContext,
  given: string,
): Promise<string> {
  const secret = secretOf(request);
  if (acl === null || !secret) return given;
  const { userName = '', isSignedIn } = await rpc.call('acl.self', { secret });
  if (isSignedIn) return userName;
  return isOnlyEditor(request.access) ? userName || given : given || userName;
}
