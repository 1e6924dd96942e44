/** Tokens, policies, roles, auth methods and binding rules in the replicated state. Rows are never changed in place. */
import { anonymousId } from '../../../proto/acl/access.ts';
import { resources, unnamedResources } from '../../../proto/acl/permission.ts';
import type {
  AclAuthMethod,
  AclBindingRule,
  AclPolicy,
  AclRole,
  AclToken,
  Link,
} from '../../../proto/schema/acl.ts';
import type { Change } from '../change.ts';

export interface AclState {
  /** By accessor id. */
  readonly tokens: Map<string, AclToken>;
  /** Accessor ids by the hash of the secret. */
  readonly accessors: Map<string, string>;
  /** By id. */
  readonly policies: Map<string, AclPolicy>;
  /** By id. */
  readonly roles: Map<string, AclRole>;
  /** By name. */
  readonly authMethods: Map<string, AclAuthMethod>;
  /** By id. */
  readonly bindingRules: Map<string, AclBindingRule>;
  /** The number of tokens from logins: of all, and by the hash of the JWT. */
  readonly logins: { all: number; readonly byJwt: Map<string, number> };
  /** When a login has last deleted the expired tokens, in whole seconds of the cluster's time. */
  cleanedClusterSecond: number;
  /** Index of the last bootstrap; 0: none, so the next one is allowed. */
  bootstrapIndex: number;
  /** Index of the last change of any row, at least 1. */
  index: number;
}

export type AclChange = Change<{ acl: AclState }>;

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
  createdWallMs: 0,
  expiresWallMs: null,
  createIndex: 1,
  modifyIndex: 1,
};

export function emptyAclState(): AclState {
  return {
    tokens: new Map([[anonymousId, anonymousToken]]),
    accessors: new Map(),
    policies: new Map([[managementPolicyId, managementPolicy]]),
    roles: new Map(),
    authMethods: new Map(),
    bindingRules: new Map(),
    logins: { all: 0, byJwt: new Map() },
    cleanedClusterSecond: 0,
    bootstrapIndex: 0,
    index: 1,
  };
}

export function putToken(state: AclState, token: AclToken): void {
  countLogin(state, state.tokens.get(token.accessorId), -1);
  countLogin(state, token, 1);
  state.tokens.set(token.accessorId, token);
  if (token.secretHash !== '') state.accessors.set(token.secretHash, token.accessorId);
}

export function removeToken(state: AclState, token: AclToken): void {
  countLogin(state, state.tokens.get(token.accessorId), -1);
  state.tokens.delete(token.accessorId);
  state.accessors.delete(token.secretHash);
}

function countLogin({ logins }: AclState, token: AclToken | undefined, step: 1 | -1): void {
  if (token?.login === undefined) return;
  const { jwtHash } = token.login;
  const count = (logins.byJwt.get(jwtHash) ?? 0) + step;
  if (count === 0) logins.byJwt.delete(jwtHash);
  else logins.byJwt.set(jwtHash, count);
  logins.all += step;
}

/** Policies or roles, by id. */
type NamedRows = ReadonlyMap<string, { readonly id: string; readonly name: string }>;

export function linkedId(rows: NamedRows, { id, name }: Link): string | undefined {
  if (id !== '') return rows.get(id)?.id;
  return [...rows.values()].find((row) => row.name === name)?.id;
}

/** Each id once. `linkError` must have found none. */
export function linkedIds(rows: NamedRows, links: readonly Link[]): string[] {
  return [...new Set(links.map((link) => linkedId(rows, link)!))];
}

/** Consul's message for the first link to a row that does not exist, or null. */
export function linkError(rows: NamedRows, links: readonly Link[], what: 'policy' | 'role'): string | null {
  const unknown = links.find((link) => linkedId(rows, link) === undefined);
  if (unknown === undefined) return null;
  const { id, name } = unknown;
  return `No such ACL ${what} with ${id === '' ? `name ${JSON.stringify(name)}` : `ID ${JSON.stringify(id)}`}`;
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
