/** Decides from the claims of a verified JWT which identities, roles and policies its token gets. */
import { ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import { compileFilter, type Filter } from '../../../proto/filter/filter.ts';
import type { AclAuthMethod, BindingRuleInput, JwtConfig, TokenInput } from '../../../proto/schema/acl.ts';
import { type AclState, linkedId } from '../../state/fsm/acl/state.ts';
import { denied } from './denied.ts';

export type Claims = Readonly<Record<string, unknown>>;

/**
 * The claims of a JWT, renamed by the auth method's `ClaimMappings` and `ListClaimMappings`. The selectors of
 * binding rules are evaluated on this object. Claims that the JWT does not contain are left out.
 */
interface MappedClaims {
  readonly value: Readonly<Record<string, string>>;
  readonly list: Readonly<Record<string, readonly string[]>>;
}

/**
 * Maximum number of policies, of roles, of service identities and of node identities that one login may
 * receive. A token cannot hold more.
 */
const bindingsMax = 100;

const variable = /\$\{\s*value\.([^\s}]+)\s*\}/g;
const identityName = /^[a-z0-9](?:[a-z0-9_-]{0,254}[a-z0-9])?$/;
const linkName = /^[\w-]{1,256}$/;
const validNames = { service: identityName, node: identityName, role: linkName, policy: linkName };

/**
 * Throws BAD_REQUEST if the selector or `BindName` of a rule cannot work. A rule with an unknown auth method
 * passes here, and the state machine refuses it.
 */
export function checkBindingRule(acl: AclState, rule: BindingRuleInput): void {
  const config = acl.authMethods.get(rule.authMethod)?.config;
  if (config === undefined) return;
  try {
    compileSelector(rule, config);
  } catch (error) {
    if (!isExpected(error)) throw error;
    throw new ExpectedError('BAD_REQUEST', `Invalid Binding Rule: invalid Selector: ${messageOf(error)}`);
  }
  const example = Object.fromEntries(Object.values(config.ClaimMappings ?? {}).map((name) => [name, 'x']));
  const name = boundName(rule, example);
  if (name !== null && validNames[rule.bindType].test(name)) return;
  const reason =
    name === null ? 'has a variable that is not in ClaimMappings' : `is not a valid ${rule.bindType} name`;
  throw new ExpectedError(
    'BAD_REQUEST',
    `Invalid Binding Rule: invalid BindName: ${JSON.stringify(rule.bindName)} ${reason}`,
  );
}

/**
 * Applies the binding rules to the claims of a JWT, and returns the policies, roles and identities for its
 * token. Roles and policies that do not exist are left out. Throws PERMISSION_DENIED if nothing remains, or
 * if a claim produces an invalid name.
 */
export function bind(
  acl: AclState,
  { name: authMethod, config }: AclAuthMethod,
  claims: Claims,
  datacenter: string,
  noMatchText = 'no binding rule gives this JWT an identity, or a role or policy that exists',
): Pick<TokenInput, 'policies' | 'roles' | 'serviceIdentities' | 'nodeIdentities'> {
  const mapped = mapClaims(claims, config);
  const names = {
    service: new Set<string>(),
    node: new Set<string>(),
    role: new Set<string>(),
    policy: new Set<string>(),
  };
  for (const rule of acl.bindingRules.values()) {
    const name =
      rule.authMethod === authMethod && matches(rule, config, mapped) ? boundName(rule, mapped.value) : null;
    if (name === null) continue;
    if (!validNames[rule.bindType].test(name))
      throw denied(`${JSON.stringify(name)} is not a valid ${rule.bindType} name`);
    names[rule.bindType].add(name);
  }
  // Sort the names, so that every server builds the same token. The order of the binding rules can differ
  // between servers, depending on when they loaded a snapshot.
  const sorted = (type: keyof typeof names) => [...names[type]].sort();
  const existing = (type: 'role' | 'policy', rows: AclState['roles' | 'policies']) =>
    sorted(type)
      .map((name) => ({ id: '', name }))
      .filter((link) => linkedId(rows, link) !== undefined);
  const rights = {
    policies: existing('policy', acl.policies),
    roles: existing('role', acl.roles),
    serviceIdentities: sorted('service').map((name) => ({ name, datacenters: [] })),
    nodeIdentities: sorted('node').map((name) => ({ name, datacenter })),
  };
  const most = Math.max(...Object.values(rights).map((list) => list.length));
  if (most > bindingsMax)
    throw denied(`the binding rules give this JWT more than ${bindingsMax} names of one type`);
  if (most > 0) return rights;
  throw denied(noMatchText);
}

function compileSelector({ selector }: BindingRuleInput, { ListClaimMappings = {} }: JwtConfig): Filter {
  const lists = Object.values(ListClaimMappings).map((name) => [name, 'strings'] as const);
  return compileFilter(selector, { value: 'texts', list: { fields: Object.fromEntries(lists) } });
}

/**
 * Whether the claims match the selector of a binding rule. A selector that throws an error counts as not
 * matching. This happens, for example, if it uses a list claim that was removed from the auth method.
 */
function matches(rule: BindingRuleInput, config: JwtConfig, mapped: MappedClaims): boolean {
  try {
    return compileSelector(rule, config)(mapped);
  } catch (error) {
    if (!isExpected(error)) throw error;
    return false;
  }
}

/**
 * Fills the claims into a rule's `BindName`, in lower case as in Consul. Returns null if a claim is missing,
 * because `shop${value.suffix}` must not become `shop`.
 */
function boundName({ bindName }: BindingRuleInput, values: MappedClaims['value']): string | null {
  if ([...bindName.matchAll(variable)].some(([, name]) => !Object.hasOwn(values, name!))) return null;
  return bindName.replace(variable, (_, name: string) => values[name]!.toLowerCase());
}

export function mapClaims(
  claims: Claims,
  { ClaimMappings = {}, ListClaimMappings = {} }: JwtConfig,
): MappedClaims {
  const map = <Value>(mappings: Record<string, string>, convert: (found: unknown, claim: string) => Value) =>
    Object.fromEntries(
      Object.entries(mappings).flatMap(([claim, name]) => {
        const found = claimAt(claims, claim);
        return found === undefined || found === null ? [] : [[name, convert(found, claim)] as const];
      }),
    );
  return {
    value: map(ClaimMappings, textOf),
    list: map(ListClaimMappings, (found, claim) => [found].flat().map((item) => textOf(item, claim))),
  };
}

/**
 * Converts a scalar claim to a string. For an object or list, it throws PERMISSION_DENIED to refuse the
 * login. Just leaving the claim out would be unsafe, because a selector with `!=` or `not in` would then
 * match.
 */
function textOf(value: unknown, claim: string): string {
  if (typeof value !== 'object') return String(value);
  throw denied(`the claim ${JSON.stringify(claim)} is not a string, a number or a boolean`);
}

/**
 * Returns the value of a claim. `claim` is its name, or a JSON pointer (RFC 6901) if it begins with a slash.
 */
function claimAt(claims: Claims, claim: string): unknown {
  const steps = claim.split('/').map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
  return (claim.startsWith('/') ? steps.slice(1) : [claim]).reduce<unknown>(
    (at, key) =>
      typeof at === 'object' && at !== null && Object.hasOwn(at, key) ? (at as Claims)[key] : undefined,
    claims,
  );
}
