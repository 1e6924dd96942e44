/** Looks up the rights of an ACL token by its secret, in this server's replicated state. */

import { LRUCache } from 'lru-cache';
import { Access, anonymousId, anonymousSecret, noRightsSecret } from '../../../proto/acl/access.ts';
import { Authorizer, type DefaultPolicy } from '../../../proto/acl/authorizer.ts';
import { hashSecret } from '../../../proto/acl/secret.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { ResolvedToken } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { AclToken, PolicyRule } from '../../../proto/schema/acl.ts';
import { type PolicyState, policiesOf } from '../../state/fsm/acl/state.ts';
import { ruleOf } from '../../state/fsm/former-rules.ts';

/**
 * Maximum number of compiled rule sets in the cache. The least recently used are evicted, and compiled again
 * when they are needed.
 */
const compiledMax = 1_000;
/**
 * Rule sets up to this size are compiled for each request. Every enrolled host has such a set of its own, so
 * in a large fleet they would only evict each other and the large sets.
 */
const uncachedRulesMax = 3;

export interface TokenAccessPorts {
  readonly clock: Clock;
  readonly datacenter: string;
  readonly defaultPolicy: DefaultPolicy;
  state(): PolicyState;
}

export class TokenAccess {
  readonly #ports: TokenAccessPorts;
  readonly #compiled = new LRUCache<string, Authorizer>({ max: compiledMax });

  constructor(ports: TokenAccessPorts) {
    this.#ports = ports;
  }

  /**
   * Returns the rules of the token with this secret, where '' means the anonymous token. Throws TOKEN_UNKNOWN
   * if there is no such token or it has expired.
   */
  resolve(secret: string): ResolvedToken {
    if (secret === noRightsSecret)
      return {
        accessorId: anonymousId,
        rules: [],
        rightsKey: secret,
        defaultPolicy: 'deny',
        expiresInMs: null,
      };
    const { clock, datacenter } = this.#ports;
    const state = this.#ports.state();
    const { acl } = state;
    const accessor =
      secret === '' || secret === anonymousSecret ? anonymousId : acl.accessors.get(hashSecret(secret));
    const token = acl.tokens.get(accessor ?? '');
    if (token === undefined || (token.expiresWallMs !== null && token.expiresWallMs <= clock.wallMs())) {
      throw new ExpectedError('TOKEN_UNKNOWN');
    }
    const isHere = (datacenters: readonly string[]) =>
      datacenters.length === 0 || datacenters.includes(datacenter);
    const holders = [token, ...(token.roleIds ?? []).flatMap((id) => acl.roles.get(id) ?? [])];
    const ids = new Set(holders.flatMap(({ policyIds }) => policyIds));
    const policies = ruleOf(state, policiesOf)(state, ids).filter((policy) => isHere(policy.datacenters));
    const identities = holders.flatMap((holder) => identityRules(holder, isHere));
    const key = [...policies.map(({ id, modifyIndex }) => `${id}@${modifyIndex}`).sort(), ...identities];
    const isRemote = token.enrolled?.isRemote === true;
    return {
      accessorId: token.accessorId,
      rules: [...policies.flatMap((each) => each.parsedRules), ...identities],
      rightsKey: JSON.stringify(isRemote ? ['remote', ...key] : key),
      defaultPolicy: isRemote ? 'deny' : this.#ports.defaultPolicy,
      expiresInMs: token.expiresWallMs === null ? null : token.expiresWallMs - clock.wallMs(),
    };
  }

  /**
   * Returns a function that gives the token's current rights on each call, for long-running streams. That
   * function throws TOKEN_UNKNOWN once the token is deleted or has expired.
   */
  follow(secret: string): () => Access {
    const { clock, state } = this.#ports;
    let known: { access: Access; index: number; expiresMs: number } | null = null;
    return () => {
      const { index } = state().acl;
      if (known === null || known.index !== index || known.expiresMs <= clock.nowMs()) {
        const token = this.resolve(secret);
        const expiresMs = clock.nowMs() + (token.expiresInMs ?? Number.POSITIVE_INFINITY);
        known = { access: this.#accessOf(token), index, expiresMs };
      }
      return known.access;
    };
  }

  /**
   * Returns the `Access` of the token with this secret. Throws TOKEN_UNKNOWN if there is no such token or it
   * has expired.
   */
  accessOf(secret: string): Access {
    return this.#accessOf(this.resolve(secret));
  }

  #accessOf({ accessorId, rules, rightsKey, defaultPolicy }: ResolvedToken): Access {
    let authorizer = this.#compiled.get(rightsKey);
    if (authorizer === undefined) {
      authorizer = new Authorizer(rules, defaultPolicy);
      if (rules.length > uncachedRulesMax) this.#compiled.set(rightsKey, authorizer);
    }
    const { enrolled, nodeIdentities } = this.#ports.state().acl.tokens.get(accessorId)!;
    return new Access(
      authorizer,
      accessorId,
      rightsKey,
      nodeIdentities.length > 0 ? enrolled?.node : undefined,
      enrolled?.isRemote,
    );
  }
}

/**
 * Returns the rules that Consul grants to service identities and node identities. The admin token of an
 * enrolled host also gets `agent:write` on that host.
 */
function identityRules(
  holder: Pick<AclToken, 'serviceIdentities' | 'nodeIdentities' | 'enrolled'>,
  isHere: (datacenters: readonly string[]) => boolean,
): PolicyRule[] {
  const rule = (
    resource: 'node' | 'service' | 'agent',
    name: string,
    access: 'read' | 'write',
  ): PolicyRule => {
    return { resource, name, isPrefix: name === '', access };
  };
  const services = holder.serviceIdentities.filter(({ datacenters }) => isHere(datacenters));
  const nodes = holder.nodeIdentities.filter(({ datacenter }) => isHere([datacenter]));
  return [
    ...services.flatMap(({ name }) => [
      rule('service', name, 'write'),
      rule('service', `${name}-sidecar-proxy`, 'write'),
      rule('service', '', 'read'),
      rule('node', '', 'read'),
    ]),
    ...nodes.flatMap(({ name }) => [rule('node', name, 'write'), rule('service', '', 'read')]),
    ...(holder.enrolled?.purpose === 'admin' ? [rule('agent', holder.enrolled.node, 'write')] : []),
  ];
}
