/**
 * Applies the commands for ACL auth methods and binding rules. The leader has already validated their keys,
 * selectors and names. The error messages match Consul's.
 */

import type { WireBody } from '../../../../proto/schema/command.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { type AclChange, removeToken } from './state.ts';

/**
 * Creates or replaces an auth method, as in Consul. Tokens that were created by logging in with the method
 * stay unchanged.
 */
export function applyAuthMethodPut(
  change: AclChange,
  { method }: WireBody<'acl.authMethod.put'>,
): ApplyResult {
  const { acl } = change.state;
  const before = acl.authMethods.get(method.name);
  if (before?.oidc) return reject('BAD_REQUEST', 'change this auth method with `rollcall sso set`');
  if (before === undefined && acl.authMethods.size >= sharedLimits.auth_methods.max) {
    return tooMany(sharedLimits.auth_methods);
  }
  const { index } = change;
  acl.authMethods.set(method.name, {
    ...method,
    createIndex: before?.createIndex ?? index,
    modifyIndex: index,
  });
  acl.index = index;
  return {};
}

/**
 * Deletes an auth method together with its binding rules and tokens. As in Consul, an unknown name is not an
 * error.
 */
export function applyAuthMethodDelete(
  change: AclChange,
  { name }: WireBody<'acl.authMethod.delete'>,
): ApplyResult {
  const { acl } = change.state;
  if (!acl.authMethods.delete(name)) return unchanged;
  for (const rule of acl.bindingRules.values())
    if (rule.authMethod === name) acl.bindingRules.delete(rule.id);
  for (const token of acl.tokens.values()) if (token.login?.authMethod === name) removeToken(acl, token);
  acl.index = change.index;
  return {};
}

export function applyBindingRulePut(
  change: AclChange,
  { rule, create }: WireBody<'acl.bindingRule.put'>,
): ApplyResult {
  const { acl } = change.state;
  const before = acl.bindingRules.get(rule.id);
  if (create && before !== undefined)
    return reject('BAD_REQUEST', 'Invalid Binding Rule: ID is already in use');
  if (!create && before === undefined) return reject('BAD_REQUEST', `cannot find binding rule ${rule.id}`);
  if (before !== undefined && before.authMethod !== rule.authMethod) {
    return reject('BAD_REQUEST', 'the AuthMethod field of a Binding Rule is immutable');
  }
  if (!acl.authMethods.has(rule.authMethod)) {
    return reject('BAD_REQUEST', `cannot find auth method with name ${JSON.stringify(rule.authMethod)}`);
  }
  if (create && acl.bindingRules.size >= sharedLimits.binding_rules.max) {
    return tooMany(sharedLimits.binding_rules);
  }
  const { index } = change;
  acl.bindingRules.set(rule.id, { ...rule, createIndex: before?.createIndex ?? index, modifyIndex: index });
  acl.index = index;
  return {};
}

/**
 * Deletes a binding rule. Existing tokens keep the permissions that the rule gave them. As in Consul, an
 * unknown id is not an error.
 */
export function applyBindingRuleDelete(
  change: AclChange,
  { id }: WireBody<'acl.bindingRule.delete'>,
): ApplyResult {
  const { acl } = change.state;
  if (!acl.bindingRules.delete(id)) return unchanged;
  acl.index = change.index;
  return {};
}
