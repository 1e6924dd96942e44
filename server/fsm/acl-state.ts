/** Tokens and policies in the replicated state. Rows are never changed in place. */
import { anonymousId } from '../../proto/acl/access.ts';
import { resources, unnamedResources } from '../../proto/acl/permission.ts';
import type { AclPolicy, AclToken } from '../../proto/schema/acl.ts';

export interface AclState {
  /** By accessor id. */
  readonly tokens: Map<string, AclToken>;
  /** Accessor ids by the hash of the secret. */
  readonly accessors: Map<string, string>;
  /** By id. */
  readonly policies: Map<string, AclPolicy>;
  /** Index of the last bootstrap; 0: none, so the next one is allowed. */
  bootstrapIndex: number;
  /** Index of the last change of a token or a policy, at least 1. */
  index: number;
}

export const managementPolicyId = '00000000-0000-0000-0000-000000000001';

/** Both have Consul's ids. They exist without a command, and an operator can only link other policies to the token. */
const managementPolicy: AclPolicy = {
  id: managementPolicyId,
  name: 'global-management',
  description: 'Builtin Policy that grants unlimited access',
  rules: resources
    .map((name) =>
      unnamedResources.has(name) ? `${name} = "write"\n` : `${name}_prefix "" {\n  policy = "write"\n}\n`,
    )
    .join(''),
  parsedRules: resources.map((resource) => ({ resource, name: '', isPrefix: true, access: 'write' })),
  datacenters: [],
  createIndex: 1,
  modifyIndex: 1,
};

const anonymousToken: AclToken = {
  accessorId: anonymousId,
  secretHash: '',
  description: 'Anonymous Token',
  policyIds: [],
  serviceIdentities: [],
  nodeIdentities: [],
  local: false,
  createdMs: 0,
  expiresMs: null,
  createIndex: 1,
  modifyIndex: 1,
};

export function emptyAclState(): AclState {
  return {
    tokens: new Map([[anonymousId, anonymousToken]]),
    accessors: new Map(),
    policies: new Map([[managementPolicyId, managementPolicy]]),
    bootstrapIndex: 0,
    index: 1,
  };
}

export function putToken(state: AclState, token: AclToken): void {
  state.tokens.set(token.accessorId, token);
  if (token.secretHash !== '') state.accessors.set(token.secretHash, token.accessorId);
}

export function removeToken(state: AclState, token: AclToken): void {
  state.tokens.delete(token.accessorId);
  state.accessors.delete(token.secretHash);
}

/** The tokens that a command has written, for snapshots. */
export function writtenTokens({ tokens }: AclState): AclToken[] {
  return [...tokens.values()].filter((token) => token !== anonymousToken).sort(byAccessor);
}

export function writtenPolicies({ policies }: AclState): AclPolicy[] {
  return [...policies.values()].filter((policy) => policy !== managementPolicy).sort(byId);
}

const byAccessor = (a: AclToken, b: AclToken) => (a.accessorId < b.accessorId ? -1 : 1);
const byId = (a: AclPolicy, b: AclPolicy) => (a.id < b.id ? -1 : 1);
