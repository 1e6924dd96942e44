/**
 * Tokens, policies, roles, auth methods and binding rules in the replicated state. Rows are never changed in
 * place.
 */

import { anonymousId } from '../../../../proto/acl/access.ts';
import { onCallPolicyName } from '../../../../proto/acl/on-call.ts';
import { type Resource, resources, unnamedResources } from '../../../../proto/acl/permission.ts';
import { viewedResources } from '../../../../proto/acl/refusal-advice.ts';
import type {
  AclAuthMethod,
  AclBindingRule,
  AclPolicy,
  AclRole,
  AclToken,
  Link,
} from '../../../../proto/schema/acl.ts';
import { shareFields } from '../../catalog/shared-values.ts';
import type { Change } from '../change.ts';
import type { RuledState } from '../former-rules.ts';

export interface AclState {
  /** The tokens, by accessor id. */
  readonly tokens: Map<string, AclToken>;
  /** Accessor ids by the hash of the secret. */
  readonly accessors: Map<string, string>;
  /** The policies, by id. */
  readonly policies: Map<string, AclPolicy>;
  /** The roles, by id. */
  readonly roles: Map<string, AclRole>;
  /** The auth methods, by name. */
  readonly authMethods: Map<string, AclAuthMethod>;
  /** The binding rules, by id. */
  readonly bindingRules: Map<string, AclBindingRule>;
  /** Number of tokens that were created by logins: in total, and for each JWT by its hash. */
  readonly logins: { all: number; readonly byJwt: Map<string, number> };
  /** The last time that expired tokens were deleted as part of a login, in whole seconds of cluster time. */
  cleanedClusterSecond: number;
  /** Raft index of the last ACL bootstrap; 0 if there was none, in which case a bootstrap is allowed. */
  bootstrapIndex: number;
  /** Raft index of the last change to any ACL row; at least 1. */
  index: number;
}

export type AclChange = Change<{ acl: AclState }>;

export type PolicyState = RuledState & { readonly acl: AclState };

/** Returns the policies with these ids that exist. */
export function policiesOf({ acl }: PolicyState, ids: Iterable<string>): AclPolicy[] {
  return [...ids].flatMap((id) => acl.policies.get(id) ?? []);
}

export const managementPolicyId = '00000000-0000-0000-0000-000000000001';

/** Returns a policy that grants each of the listed resources for all names. */
function builtInPolicy(
  names: Pick<AclPolicy, 'id' | 'name' | 'description'>,
  granted: Readonly<Record<'read' | 'write', readonly Resource[]>>,
): [id: string, policy: AclPolicy] {
  const parsedRules = (['read', 'write'] as const).flatMap((access) =>
    granted[access].map((resource) => ({ resource, name: '', isPrefix: true, access })),
  );
  const rules = parsedRules
    .map(({ resource, access }) =>
      unnamedResources.has(resource)
        ? `${resource} = "${access}"\n`
        : `${resource}_prefix "" {\n  policy = "${access}"\n}\n`,
    )
    .join('');
  return [names.id, { ...names, rules, parsedRules, datacenters: [], createIndex: 1, modifyIndex: 1 }];
}

/**
 * The built-in policies, by id. Like the anonymous token below, they exist from the start, without a command.
 * Operators cannot change these policies, but can link policies to the anonymous token. That token and the
 * management policy have Consul's ids.
 */
export const builtInPolicies: ReadonlyMap<string, AclPolicy> = new Map([
  builtInPolicy(
    {
      id: managementPolicyId,
      name: 'global-management',
      description: 'Builtin Policy that grants unlimited access',
    },
    // `operator:write` includes what the rules for `editor` and `definitions` allow.
    { read: [], write: resources.filter((resource) => resource !== 'editor' && resource !== 'definitions') },
  ),
  builtInPolicy(
    {
      id: '00000000-0000-0000-0000-0000000000e2',
      name: onCallPolicyName,
      description: 'Built-in policy for on-call work: read, acknowledge, silence and maintenance',
    },
    { read: viewedResources, write: ['oncall'] },
  ),
]);

/** Whether all servers can read a policy with a rule for this resource. */
export function isStorable(resource: Resource): boolean {
  return resources.includes(resource);
}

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
    policies: new Map(builtInPolicies),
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
  shareFields(token, ['policyIds', 'serviceIdentities', 'nodeIdentities']);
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

/**
 * Resolves links to the ids of their policies or roles, without duplicates. Call it only after `linkError`
 * has returned null.
 */
export function linkedIds(rows: NamedRows, links: readonly Link[]): string[] {
  return [...new Set(links.map((link) => linkedId(rows, link)!))];
}

/**
 * Returns Consul's error message for the first link to a policy or role that does not exist, or null if all
 * exist.
 */
export function linkError(rows: NamedRows, links: readonly Link[], what: 'policy' | 'role'): string | null {
  const unknown = links.find((link) => linkedId(rows, link) === undefined);
  if (unknown === undefined) return null;
  const { id, name } = unknown;
  return `No such ACL ${what} with ${id === '' ? `name ${JSON.stringify(name)}` : `ID ${JSON.stringify(id)}`}`;
}

/**
 * Returns the tokens to save in a snapshot: all except the built-in anonymous token, as long as that is
 * unmodified.
 */
export function writtenTokens({ tokens }: AclState): AclToken[] {
  return [...tokens.values()].filter((token) => token !== anonymousToken).sort(byAccessor);
}

export function writtenPolicies({ policies }: AclState): AclPolicy[] {
  return [...policies.values()].filter(({ id }) => !builtInPolicies.has(id)).sort(byId);
}

const byAccessor = (a: AclToken, b: AclToken) => (a.accessorId < b.accessorId ? -1 : 1);
const byId = (a: AclPolicy, b: AclPolicy) => (a.id < b.id ? -1 : 1);
