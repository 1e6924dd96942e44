/**
 * The state machine's table for ACLs. The commands for tokens and policies are in this file; those for roles
 * and auth methods have their own files. The error messages match Consul's.
 */

import * as z from 'zod';
import { anonymousId } from '../../../../proto/acl/access.ts';
import {
  type AclToken,
  aclAuthMethod,
  aclBindingRule,
  aclPolicy,
  aclRole,
  aclToken,
  ssoInput,
  type TokenInput,
  tokenInput,
} from '../../../../proto/schema/acl.ts';
import { boundedName, shortenedText } from '../../../../proto/schema/bounded.ts';
import type { WireBody } from '../../../../proto/schema/command.ts';
import { type ApplyResult, type CommandError, reject, unchanged } from '../outcome.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { type CommandTime, count, defineTable, sortedEntries } from '../table.ts';
import {
  applyAuthMethodDelete,
  applyAuthMethodPut,
  applyBindingRuleDelete,
  applyBindingRulePut,
} from './auth-methods.ts';
import { applyRoleDelete, applyRolePut } from './roles.ts';
import { applySsoPut, ssoRefusal } from './sso.ts';
import {
  type AclChange,
  type AclState,
  builtInPolicies,
  emptyAclState,
  linkError,
  linkedIds,
  managementPolicyId,
  putToken,
  removeToken,
  writtenPolicies,
  writtenTokens,
} from './state.ts';

const loginBody = z.object({
  token: tokenInput,
  authMethod: shortenedText,
  /** `modifyIndex` of the auth method with which the leader has verified the JWT. */
  methodIndex: count,
  jwtHash: boundedName,
});

export const aclTable = defineTable({
  name: 'acl',
  empty: () => ({ acl: emptyAclState() }),
  records: {
    acl: {
      schema: z.object({ bootstrapIndex: count, index: count, cleanedClusterSecond: count.optional() }),
      save: ({ acl: { bootstrapIndex, index, cleanedClusterSecond } }) =>
        index === 1 ? [] : [{ bootstrapIndex, index, cleanedClusterSecond }],
      load({ acl }, row) {
        acl.bootstrapIndex = row.bootstrapIndex;
        acl.index = row.index;
        acl.cleanedClusterSecond = row.cleanedClusterSecond ?? 0;
      },
    },
    aclPolicy: {
      schema: aclPolicy,
      save: ({ acl }) => writtenPolicies(acl),
      load: ({ acl }, row) => acl.policies.set(row.id, row),
    },
    aclRole: {
      schema: aclRole,
      save: ({ acl }) => sortedEntries(acl.roles).map(([, row]) => row),
      load: ({ acl }, row) => acl.roles.set(row.id, row),
    },
    aclAuthMethod: {
      schema: aclAuthMethod,
      save: ({ acl }) => sortedEntries(acl.authMethods).map(([, row]) => row),
      load: ({ acl }, row) => acl.authMethods.set(row.name, row),
    },
    aclBindingRule: {
      schema: aclBindingRule,
      save: ({ acl }) => sortedEntries(acl.bindingRules).map(([, row]) => row),
      load: ({ acl }, row) => acl.bindingRules.set(row.id, row),
    },
    aclToken: {
      schema: aclToken,
      save: ({ acl }) => writtenTokens(acl),
      load: ({ acl }, row) => putToken(acl, row),
    },
  },
  /**
   * Replaces the ACL state with the snapshot's. A snapshot from before the first ACL change is ignored,
   * because restoring it would lock everybody out.
   */
  restore({ state, index }, { acl }, { shiftMs }) {
    if (acl.index === 1) return;
    for (const token of acl.tokens.values()) {
      if (token.expiresClusterMs === undefined) continue;
      putToken(acl, { ...token, expiresClusterMs: token.expiresClusterMs + shiftMs });
    }
    // Keep the tokens of enrolled hosts, so that hosts that enrolled after the snapshot are not locked out.
    for (const token of state.acl.tokens.values()) if (token.enrolled !== undefined) putToken(acl, token);
    Object.assign(state.acl, { ...acl, index });
  },
  onClockStep({ acl }, { stepOf }) {
    for (const token of acl.tokens.values()) {
      if (token.expiresWallMs === null) continue;
      const stepMs = stepOf(token.createdWallMs);
      const [createdWallMs, expiresWallMs] = [token.createdWallMs + stepMs, token.expiresWallMs + stepMs];
      putToken(acl, { ...token, createdWallMs, expiresWallMs });
    }
  },
  commands: {
    'acl.token.put': { apply: applyTokenPut },
    'acl.token.delete': { apply: applyTokenDelete },
    'acl.policy.put': { apply: applyPolicyPut },
    'acl.policy.delete': { apply: applyPolicyDelete },
    'acl.role.put': { apply: applyRolePut },
    'acl.role.delete': { apply: applyRoleDelete },
    'acl.authMethod.put': { apply: applyAuthMethodPut },
    'acl.authMethod.delete': { apply: applyAuthMethodDelete },
    'acl.bindingRule.put': { apply: applyBindingRulePut },
    'acl.bindingRule.delete': { apply: applyBindingRuleDelete },
    'acl.sso.put': { schema: ssoInput, refusal: ssoRefusal, apply: applySsoPut },
    'acl.login': { schema: loginBody, refusal: loginRefusal, apply: applyLogin },
    'acl.bootstrap': { refusal: bootstrapRefusal, apply: applyBootstrap },
  },
});

/**
 * Maximum number of login tokens for one JWT, so that one workload cannot use up the limit that all logins
 * share.
 */
const tokensPerJwtMax = 100;

function applyPolicyPut(change: AclChange, { policy, create }: WireBody<'acl.policy.put'>): ApplyResult {
  const { acl } = change.state;
  const before = acl.policies.get(policy.id);
  if (create && before !== undefined) return reject('BAD_REQUEST', 'Invalid Policy: ID is already in use');
  if (!create && before === undefined) {
    return reject('BAD_REQUEST', `Invalid Policy: no Policy with ID ${JSON.stringify(policy.id)}`);
  }
  const sameName = [...acl.policies.values()].find(({ name }) => name === policy.name);
  if (sameName !== undefined && sameName.id !== policy.id) {
    const message = `Invalid Policy: A Policy with Name ${JSON.stringify(policy.name)} already exists`;
    return reject('BAD_REQUEST', message);
  }
  if (builtInPolicies.has(policy.id)) {
    const message = `Changing the Rules for the builtin ${before!.name} policy is not permitted`;
    return reject('BAD_REQUEST', message);
  }
  if (acl.policies.size >= sharedLimits.policies.max && create) {
    return tooMany(sharedLimits.policies);
  }
  const { index } = change;
  acl.policies.set(policy.id, { ...policy, createIndex: before?.createIndex ?? index, modifyIndex: index });
  acl.index = index;
  return {};
}

/** Deletes a policy and removes it from all tokens and roles. As in Consul, an unknown id is not an error. */
function applyPolicyDelete(change: AclChange, { id }: WireBody<'acl.policy.delete'>): ApplyResult {
  const { acl } = change.state;
  const builtIn = builtInPolicies.get(id);
  if (builtIn !== undefined) {
    return reject('BAD_REQUEST', `Delete operation not permitted on the builtin ${builtIn.name} policy`);
  }
  if (!acl.policies.delete(id)) return unchanged;
  for (const token of [...acl.tokens.values()]) {
    if (!token.policyIds.includes(id)) continue;
    const policyIds = token.policyIds.filter((other) => other !== id);
    putToken(acl, { ...token, policyIds, modifyIndex: change.index });
  }
  for (const role of acl.roles.values()) {
    if (!role.policyIds.includes(id)) continue;
    const policyIds = role.policyIds.filter((other) => other !== id);
    acl.roles.set(role.id, { ...role, policyIds, modifyIndex: change.index });
  }
  acl.index = change.index;
  return {};
}

/**
 * Deletes the tokens that have expired by both the wall clock and the cluster time. Both are required so that
 * a leader whose wall clock is ahead deletes no valid token. If the new token `created` reuses the accessor
 * id or secret of an old token, the old token only needs to have expired by the wall clock.
 */
function deleteExpiredTokens(change: AclChange, created: TokenInput | null): void {
  const { acl, clusterMs } = change.state;
  for (const row of acl.tokens.values()) {
    if (row.expiresWallMs === null || row.expiresWallMs > change.wallMs) continue;
    const isReplaced = row.accessorId === created?.accessorId || row.secretHash === created?.secretHash;
    if (isReplaced || (row.expiresClusterMs ?? 0) <= clusterMs) {
      removeToken(acl, row);
      // Mark the table as changed here, because the command may still be rejected and would then not mark it.
      change.markChanged('acl');
    }
  }
}

function applyTokenPut(change: AclChange, { token, create }: WireBody<'acl.token.put'>): ApplyResult {
  deleteExpiredTokens(change, create ? token : null);
  return checkAndStore(change, token, create);
}

function checkAndStore(change: AclChange, token: TokenInput, create: boolean): ApplyResult {
  const { acl, clusterMs } = change.state;
  const before = acl.tokens.get(token.accessorId);
  const isExpired = (before?.expiresWallMs ?? Number.POSITIVE_INFINITY) <= change.wallMs;
  const error = tokenError(acl, token, isExpired ? undefined : before, create);
  if (error !== null) return { error };
  store(change, token, before);
  const expiresClusterMs =
    token.expiresInMs === null ? before?.expiresClusterMs : clusterMs + token.expiresInMs;
  if (expiresClusterMs !== undefined)
    putToken(acl, { ...acl.tokens.get(token.accessorId)!, expiresClusterMs });
  return {};
}

function applyLogin(
  change: AclChange,
  { token, authMethod, methodIndex, jwtHash }: z.infer<typeof loginBody>,
): ApplyResult {
  const { acl } = change.state;
  if (acl.authMethods.get(authMethod)?.modifyIndex !== methodIndex) {
    return reject('BUSY', 'the auth method was changed during the login: try again');
  }
  // Delete expired tokens at most once per second. That scans all tokens, and would delay Raft if it ran for
  // each of many simultaneous logins.
  const second = Math.floor(change.state.clusterMs / 1_000);
  if (second !== acl.cleanedClusterSecond) deleteExpiredTokens(change, null);
  acl.cleanedClusterSecond = second;
  const refusal = loginLimitError(acl, jwtHash);
  if (refusal !== null) return refusal;
  const result = checkAndStore(change, token, true);
  if (!('error' in result))
    putToken(acl, { ...acl.tokens.get(token.accessorId)!, login: { authMethod, jwtHash } });
  return result;
}

function loginLimitError(acl: AclState, jwtHash: string) {
  if ((acl.logins.byJwt.get(jwtHash) ?? 0) >= tokensPerJwtMax) {
    return reject('BUSY', `too many tokens for this JWT (limit ${tokensPerJwtMax}): log out first`);
  }
  if (acl.logins.all >= sharedLimits.login_tokens.max) {
    return tooMany(sharedLimits.login_tokens);
  }
  return null;
}

function loginRefusal(
  { acl }: AclChange['state'],
  { token, jwtHash }: z.infer<typeof loginBody>,
  now: CommandTime,
) {
  const error = loginLimitError(acl, jwtHash)?.error ?? tokenError(acl, token, undefined, true);
  if (error === null) return null;
  // The command deletes expired tokens, which may make room.
  for (const { expiresWallMs, expiresClusterMs = 0 } of acl.tokens.values())
    if (expiresWallMs !== null && expiresWallMs <= now.wallMs && expiresClusterMs <= now.clusterMs)
      return null;
  return { error };
}

function tokenError(
  acl: AclState,
  { accessorId, secretHash, policies, roles = [] }: TokenInput,
  before: AclToken | undefined,
  create: boolean,
): CommandError | null {
  const wrong = (message: string) => ({ code: 'BAD_REQUEST', message }) as const;
  if (create && before !== undefined) return wrong('Invalid Token: AccessorID is already in use');
  if (!create && before === undefined) return wrong(`Cannot find token ${JSON.stringify(accessorId)}`);
  if (create && secretHash === null) return wrong('Invalid Token: SecretID is missing');
  if (!create && secretHash !== null && secretHash !== before?.secretHash) {
    return wrong('Changing a tokens SecretID is not permitted');
  }
  if (create && acl.accessors.has(secretHash ?? ''))
    return wrong('Invalid Token: SecretID is already in use');
  if (create && acl.tokens.size >= sharedLimits.tokens.max) {
    return tooMany(sharedLimits.tokens).error;
  }
  const unknown = linkError(acl.policies, policies, 'policy') ?? linkError(acl.roles, roles, 'role');
  return unknown === null ? null : wrong(unknown);
}

function store(
  { state: { acl }, index, wallMs }: AclChange,
  input: TokenInput,
  before: AclToken | undefined,
) {
  const { secretHash, policies, roles = [], expiresInMs, ...rest } = input;
  putToken(acl, {
    ...rest,
    ...(before?.enrolled && { enrolled: before.enrolled }),
    ...(before?.login && { login: before.login }),
    ...(roles.length > 0 && { roleIds: linkedIds(acl.roles, roles) }),
    secretHash: secretHash ?? before?.secretHash ?? '',
    policyIds: linkedIds(acl.policies, policies),
    createdWallMs: before?.createdWallMs ?? wallMs,
    expiresWallMs: expiresInMs === null ? (before?.expiresWallMs ?? null) : wallMs + expiresInMs,
    createIndex: before?.createIndex ?? index,
    modifyIndex: index,
  });
  acl.index = index;
}

/** Deletes a token. As in Consul, an unknown token is not an error. */
function applyTokenDelete(change: AclChange, { accessorId }: WireBody<'acl.token.delete'>): ApplyResult {
  const { acl } = change.state;
  if (accessorId === anonymousId) {
    return reject('BAD_REQUEST', 'Delete operation not permitted on the anonymous token');
  }
  const token = acl.tokens.get(accessorId);
  if (token === undefined) return unchanged;
  removeToken(acl, token);
  acl.index = change.index;
  return {};
}

/**
 * Creates the first token with the management policy. If a token with this secret already has that policy,
 * the command changes nothing, so that a configured secret can be bootstrapped at every start.
 */
function applyBootstrap(change: AclChange, body: WireBody<'acl.bootstrap'>): ApplyResult {
  const { acl } = change.state;
  if (isManagementSecret(acl, body.token)) return unchanged;
  const refusal = bootstrapRefusal(change.state, body);
  if (refusal !== null) return refusal;
  store(change, body.token, undefined);
  acl.bootstrapIndex = change.index;
  return {};
}

function isManagementSecret(acl: AclState, { secretHash }: TokenInput): boolean {
  const known = acl.tokens.get(acl.accessors.get(secretHash ?? '') ?? '');
  return known?.policyIds.includes(managementPolicyId) === true;
}

function bootstrapRefusal({ acl }: AclChange['state'], { token, resetIndex }: WireBody<'acl.bootstrap'>) {
  if (isManagementSecret(acl, token)) return null;
  if (acl.bootstrapIndex !== 0 && resetIndex !== acl.bootstrapIndex) {
    return reject(
      'PERMISSION_DENIED',
      `Permission denied: ACL bootstrap no longer allowed (reset index: ${acl.bootstrapIndex})`,
    );
  }
  const error = tokenError(acl, token, acl.tokens.get(token.accessorId), true);
  return error && { error };
}
