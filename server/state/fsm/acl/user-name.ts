/** Finds the person behind a token. */
import type { AclState } from './state.ts';

/** Whether the token comes from single sign-on. */
export function isSignedIn({ tokens, authMethods }: AclState, accessorId: string): boolean {
  return authMethods.get(tokens.get(accessorId)?.login?.authMethod ?? '')?.oidc !== undefined;
}

/**
 * Returns the name of the person who uses a token, which is the token's description. Returns '' for an
 * unknown token, and for those that rollcall has described itself, such as the operator token of a server.
 */
export function userNameOf(acl: AclState, accessorId: string): string {
  const token = acl.tokens.get(accessorId);
  if (token === undefined) return '';
  const { description, enrolled, login, secretHash, createIndex } = token;
  const isWorkload = login && !isSignedIn(acl, accessorId);
  const isGenerated = enrolled || isWorkload || secretHash === '' || createIndex === acl.bootstrapIndex;
  return isGenerated ? '' : description.trim().slice(0, 100);
}

/** Whether somebody has created this token under a name, and not for a host or a service. */
export function isPersonal(acl: AclState, accessorId: string): boolean {
  if (userNameOf(acl, accessorId) === '') return false;
  const { login, nodeIdentities, serviceIdentities } = acl.tokens.get(accessorId)!;
  return !login && nodeIdentities.length + serviceIdentities.length === 0;
}

/** Returns the `Evidence` for the event of a maintenance that the token `accessorId` has started or ended. */
export function maintenanceAuthor(
  { acl }: { readonly acl: AclState },
  accessorId: string | undefined,
): { Evidence?: { By: string; AccessorID: string } } {
  if (!accessorId) return {};
  return { Evidence: { By: userNameOf(acl, accessorId), AccessorID: accessorId } };
}
