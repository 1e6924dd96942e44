/** Applies the commands for ACL roles. The error messages match Consul's. */

import type { WireBody } from '../../../../proto/schema/command.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { type AclChange, linkError, linkedId, linkedIds, putToken } from './state.ts';

export function applyRolePut(change: AclChange, { role, create }: WireBody<'acl.role.put'>): ApplyResult {
  const { acl } = change.state;
  const { policies, ...rest } = role;
  const before = acl.roles.get(role.id);
  if (create && before !== undefined) return reject('BAD_REQUEST', 'Invalid Role: ID is already in use');
  if (!create && before === undefined) return reject('BAD_REQUEST', `cannot find role ${role.id}`);
  if ((linkedId(acl.roles, { id: '', name: role.name }) ?? role.id) !== role.id) {
    return reject(
      'BAD_REQUEST',
      `Invalid Role: A Role with Name ${JSON.stringify(role.name)} already exists`,
    );
  }
  const unknown = linkError(acl.policies, policies, 'policy');
  if (unknown !== null) return reject('BAD_REQUEST', unknown);
  if (create && acl.roles.size >= sharedLimits.roles.max) return tooMany(sharedLimits.roles);
  const { index } = change;
  const policyIds = linkedIds(acl.policies, policies);
  acl.roles.set(role.id, {
    ...rest,
    policyIds,
    createIndex: before?.createIndex ?? index,
    modifyIndex: index,
  });
  acl.index = index;
  return {};
}

/** Deletes a role and removes it from all tokens. As in Consul, an unknown id is not an error. */
export function applyRoleDelete(change: AclChange, { id }: WireBody<'acl.role.delete'>): ApplyResult {
  const { acl } = change.state;
  if (!acl.roles.delete(id)) return unchanged;
  for (const token of acl.tokens.values()) {
    if (!token.roleIds?.includes(id)) continue;
    putToken(acl, {
      ...token,
      roleIds: token.roleIds.filter((other) => other !== id),
      modifyIndex: change.index,
    });
  }
  acl.index = change.index;
  return {};
}
