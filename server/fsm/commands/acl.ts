/** Commands that change tokens and policies. The messages are Consul's. */
import { anonymousId } from '../../../proto/acl/access.ts';
import type { AclToken, TokenInput } from '../../../proto/schema/acl.ts';
import { type AclState, managementPolicyId, putToken, removeToken } from '../acl-state.ts';
import type { Body, Change } from '../change.ts';
import { type ApplyResult, type CommandError, reject } from '../outcome.ts';

/** Further rows are rejected. */
const tokensMax = 100_000;
const policiesMax = 10_000;

export function applyPolicyPut(change: Change, { policy, create }: Body<'acl.policy.put'>): ApplyResult {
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
  if (policy.id === managementPolicyId) {
    const message = 'Changing the Rules for the builtin global-management policy is not permitted';
    return reject('BAD_REQUEST', message);
  }
  if (acl.policies.size >= policiesMax && create) {
    return reject('BUSY', `too many policies (limit ${policiesMax}): remove one first`);
  }
  const { index } = change;
  acl.policies.set(policy.id, { ...policy, createIndex: before?.createIndex ?? index, modifyIndex: index });
  acl.index = index;
  return {};
}

/** Tokens lose the policy. An unknown id is no error, as in Consul. */
export function applyPolicyDelete(change: Change, { id }: Body<'acl.policy.delete'>): ApplyResult {
  const { acl } = change.state;
  if (id === managementPolicyId) {
    return reject('BAD_REQUEST', 'Delete operation not permitted on the builtin global-management policy');
  }
  if (!acl.policies.delete(id)) return {};
  for (const token of [...acl.tokens.values()]) {
    if (!token.policyIds.includes(id)) continue;
    const policyIds = token.policyIds.filter((other) => other !== id);
    putToken(acl, { ...token, policyIds, modifyIndex: change.index });
  }
  acl.index = change.index;
  return {};
}

export function applyTokenPut(change: Change, { token, create }: Body<'acl.token.put'>): ApplyResult {
  const { acl } = change.state;
  removeExpired(acl, change.timeMs);
  const before = acl.tokens.get(token.accessorId);
  const error = tokenError(acl, token, before, create);
  if (error !== null) return { error };
  store(change, token, before);
  return {};
}

/** As `applyTokenPut`, but a leader whose wall clock is ahead deletes no valid tokens. */
export function applyTokenStore(change: Change, { token, create }: Body<'acl.token.store'>): ApplyResult {
  const { acl, elapsedMs } = change.state;
  for (const row of [...acl.tokens.values()]) {
    if (row.expiresMs === null || row.expiresMs > change.timeMs) continue;
    const isReplaced = create && (row.accessorId === token.accessorId || row.secretHash === token.secretHash);
    if (isReplaced || (row.expiresElapsedMs ?? 0) <= elapsedMs) removeToken(acl, row);
  }
  const before = acl.tokens.get(token.accessorId);
  const isExpired = (before?.expiresMs ?? Number.POSITIVE_INFINITY) <= change.timeMs;
  const error = tokenError(acl, token, isExpired ? undefined : before, create);
  if (error !== null) return { error };
  store(change, token, before);
  const expiresElapsedMs =
    token.expiresInMs === null ? before?.expiresElapsedMs : elapsedMs + token.expiresInMs;
  if (expiresElapsedMs !== undefined)
    putToken(acl, { ...acl.tokens.get(token.accessorId)!, expiresElapsedMs });
  return {};
}

function tokenError(
  acl: AclState,
  { accessorId, secretHash, policies }: TokenInput,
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
  if (create && acl.tokens.size >= tokensMax) {
    return { code: 'BUSY', message: `too many tokens (limit ${tokensMax}): remove one first` };
  }
  const unknown = policies.find((link) => policyIdOf(acl, link) === undefined);
  if (unknown === undefined) return null;
  const { id, name } = unknown;
  return wrong(
    `No such ACL policy with ${id === '' ? `name ${JSON.stringify(name)}` : `ID ${JSON.stringify(id)}`}`,
  );
}

function policyIdOf(acl: AclState, { id, name }: { id: string; name: string }): string | undefined {
  if (id !== '') return acl.policies.get(id)?.id;
  return [...acl.policies.values()].find((policy) => policy.name === name)?.id;
}

function store({ state: { acl }, index, timeMs }: Change, input: TokenInput, before: AclToken | undefined) {
  const { secretHash, policies, expiresInMs, ...rest } = input;
  const policyIds = policies.map((link) => policyIdOf(acl, link)!);
  putToken(acl, {
    ...rest,
    secretHash: secretHash ?? before?.secretHash ?? '',
    policyIds: [...new Set(policyIds)],
    createdMs: before?.createdMs ?? timeMs,
    expiresMs: expiresInMs === null ? (before?.expiresMs ?? null) : timeMs + expiresInMs,
    createIndex: before?.createIndex ?? index,
    modifyIndex: index,
  });
  acl.index = index;
}

/** An unknown token is no error, as in Consul. */
export function applyTokenDelete(change: Change, { accessorId }: Body<'acl.token.delete'>): ApplyResult {
  const { acl } = change.state;
  if (accessorId === anonymousId) {
    return reject('BAD_REQUEST', 'Delete operation not permitted on the anonymous token');
  }
  const token = acl.tokens.get(accessorId);
  if (token === undefined) return {};
  removeToken(acl, token);
  acl.index = change.index;
  return {};
}

/**
 * Creates the first token with the management policy. With the secret of a token that has this policy already, it changes nothing,
 * so that a configured secret can be bootstrapped at every start.
 */
export function applyBootstrap(change: Change, { token, resetIndex }: Body<'acl.bootstrap'>): ApplyResult {
  const { acl } = change.state;
  const known = acl.tokens.get(acl.accessors.get(token.secretHash ?? '') ?? '');
  if (known?.policyIds.includes(managementPolicyId) === true) return {};
  if (acl.bootstrapIndex !== 0 && resetIndex !== acl.bootstrapIndex) {
    return reject(
      'PERMISSION_DENIED',
      `Permission denied: ACL bootstrap no longer allowed (reset index: ${acl.bootstrapIndex})`,
    );
  }
  const error = tokenError(acl, token, acl.tokens.get(token.accessorId), true);
  if (error !== null) return { error };
  store(change, token, undefined);
  acl.bootstrapIndex = change.index;
  return {};
}

/** Expired tokens are useless at once; the rows are removed with the next change. */
function removeExpired(acl: AclState, timeMs: number): void {
  for (const token of [...acl.tokens.values()]) {
    if (token.expiresMs !== null && token.expiresMs <= timeMs) removeToken(acl, token);
  }
}
