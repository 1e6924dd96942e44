/** Applies `rollcall sso set`, which replaces one auth method and all of its binding rules at once. */

import { ssoMethodName } from '../../../../proto/acl/sso.ts';
import type { SsoInput } from '../../../../proto/schema/acl.ts';
import { reject } from '../outcome.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { type AclChange, type AclState, linkError, removeToken } from './state.ts';

const sessionMs = 12 * 3_600_000;

export function applySsoPut(change: AclChange, input: SsoInput) {
  const { acl } = change.state;
  const refusal = ssoRefusal(change.state, input);
  if (refusal !== null) return refusal;
  const endedSessions = keepsAllRights(acl, input) ? 0 : endSessions(change);
  const { index } = change;
  acl.authMethods.set(ssoMethodName, {
    name: ssoMethodName,
    displayName: '',
    description: 'Created by rollcall sso set',
    maxTokenTtlMs: sessionMs,
    tokenLocality: '',
    config: { ClaimMappings: { email: 'email' }, ListClaimMappings: { [input.oidc.groupsClaim]: 'groups' } },
    oidc: input.oidc,
    createIndex: acl.authMethods.get(ssoMethodName)?.createIndex ?? index,
    modifyIndex: index,
  });
  for (const { id } of rulesOf(acl)) acl.bindingRules.delete(id);
  const shared = {
    authMethod: ssoMethodName,
    bindType: 'policy',
    createIndex: index,
    modifyIndex: index,
  } as const;
  for (const rule of input.rules) acl.bindingRules.set(rule.id, { ...rule, ...shared });
  acl.index = index;
  return { endedSessions };
}

export function ssoRefusal({ acl }: AclChange['state'], { rules }: SsoInput) {
  const before = acl.authMethods.get(ssoMethodName);
  if (before !== undefined && before.oidc === undefined)
    return reject(
      'BAD_REQUEST',
      `an auth method of type jwt has the name "${ssoMethodName}": delete it first`,
    );
  if (before === undefined && acl.authMethods.size >= sharedLimits.auth_methods.max)
    return tooMany(sharedLimits.auth_methods);
  if (acl.bindingRules.size - rulesOf(acl).length + rules.length > sharedLimits.binding_rules.max)
    return tooMany(sharedLimits.binding_rules);
  const links = rules.map(({ bindName }) => ({ id: '', name: bindName }));
  const unknown = linkError(acl.policies, links, 'policy');
  return unknown === null ? null : reject('BAD_REQUEST', unknown);
}

function rulesOf({ bindingRules }: AclState) {
  return [...bindingRules.values()].filter(({ authMethod }) => authMethod === ssoMethodName);
}

/**
 * Whether everybody who is signed in would get at least the same rights again, as after a new secret or an
 * additional rule. A token does not record the groups of its owner, so any other change ends all sessions.
 */
function keepsAllRights(acl: AclState, { oidc, rules }: SsoInput): boolean {
  const before = acl.authMethods.get(ssoMethodName)?.oidc;
  const keys = ['issuer', 'clientId', 'groupsClaim', 'trustsEmail'] as const;
  return (
    keys.every((key) => before?.[key] === oidc[key]) &&
    rulesOf(acl).every(
      ({ bindType, bindName, selector }) =>
        bindType === 'policy' &&
        rules.some((rule) => rule.selector === selector && rule.bindName === bindName),
    )
  );
}

/** Deletes the tokens of all sign-ins, and returns how many of them were still valid. */
function endSessions({ state: { acl }, wallMs }: AclChange): number {
  const tokens = [...acl.tokens.values()].filter(({ login }) => login?.authMethod === ssoMethodName);
  for (const token of tokens) removeToken(acl, token);
  return tokens.filter(({ expiresWallMs }) => expiresWallMs === null || expiresWallMs > wallMs).length;
}
