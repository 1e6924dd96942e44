/**
 * Decides what the rules of a token allow, as Consul does. The HTTP API, DNS and the RPC port of the servers
 * all use it.
 */
import type { PolicyRule } from '../schema/acl.ts';
import { type Permission, type Resource, unnamedResources } from './permission.ts';

export type DefaultPolicy = 'allow' | 'deny';
type Access = PolicyRule['access'];

/** Precedence of rules for the same resource and name: `deny` wins over `write`, and `write` over `read`. */
const weights = { deny: 2, write: 1, read: 0 } as const;

/** Resources whose names are matched case-insensitively, because the catalog also ignores their case. */
const ignoresCase: ReadonlySet<Resource> = new Set(['agent', 'node', 'service', 'session']);

/**
 * The resources that the default policy `allow` does not cover. As in Consul, only an explicit rule grants
 * `acl`. Rules for `check`, `cron_job`, `definitions`, `editor` and `oncall` override other rules, so granting them by
 * default would bypass those rules.
 */
const needsRule: ReadonlySet<Resource> = new Set([
  'acl',
  'check',
  'cron_job',
  'definitions',
  'editor',
  'oncall',
]);

export class Authorizer {
  readonly #default: DefaultPolicy;
  readonly #exact = new Map<string, Access>();
  /** The prefix rules of each resource, longest prefix first. */
  readonly #prefixes = new Map<Resource, Array<readonly [prefix: string, access: Access]>>();
  /** Caches the results of `#decisions`, which are needed for every request and event. */
  readonly #decided = new Map<Permission, ReadonlySet<boolean>>();

  constructor(rules: readonly PolicyRule[], defaultPolicy: DefaultPolicy) {
    this.#default = defaultPolicy;
    const prefixes = new Map<string, { resource: Resource; name: string; access: Access }>();
    for (const { resource, name: given, isPrefix, access } of rules) {
      const name = nameFor(resource, given);
      const key = keyOf(resource, name);
      const before = isPrefix ? prefixes.get(key)?.access : this.#exact.get(key);
      if (before !== undefined && weights[before] >= weights[access]) continue;
      if (isPrefix) prefixes.set(key, { resource, name, access });
      else this.#exact.set(key, access);
    }
    for (const { resource, name, access } of prefixes.values()) {
      this.#prefixes.getOrInsert(resource, []).push([name, access]);
    }
    for (const list of this.#prefixes.values()) list.sort(([a], [b]) => b.length - a.length);
  }

  /**
   * Whether the rules grant the permission for `name`. Pass '' for permissions that take no name, such as
   * `operator:read`.
   */
  allows(permission: Permission, name: string): boolean {
    const [resource, wanted] = partsOf(permission);
    return this.#grants(this.#find(resource, nameFor(resource, name)), resource, wanted);
  }

  /** Whether the rules grant the permission for every name. */
  allowsAll(permission: Permission): boolean {
    return !this.#decisions(permission).has(false);
  }

  /** Whether the rules grant the permission for every name that begins with `prefix`. */
  allowsPrefix(permission: Permission, prefix: string): boolean {
    return !this.#decisionsBelow(permission, prefix).has(false);
  }

  /** Whether the rules grant the permission for at least one name. */
  allowsAny(permission: Permission): boolean {
    return this.#decisions(permission).has(true);
  }

  /** Returns the set of answers that `allows` can give over all names: only true, only false, or both. */
  #decisions(permission: Permission): ReadonlySet<boolean> {
    const known = this.#decided.get(permission);
    if (known !== undefined) return known;
    const decisions = this.#decisionsBelow(permission, '');
    this.#decided.set(permission, decisions);
    return decisions;
  }

  /** Returns the set of answers that `allows` can give for names that begin with `prefix`. */
  #decisionsBelow(permission: Permission, prefix: string): ReadonlySet<boolean> {
    const [resource, wanted] = partsOf(permission);
    if (unnamedResources.has(resource)) return new Set([this.allows(permission, '')]);
    const start = nameFor(resource, prefix);
    const prefixes = this.#prefixes.get(resource) ?? [];
    const below = [
      ...[...this.#exact].filter(([key]) => key.startsWith(keyOf(resource, start))),
      ...prefixes.filter(([name]) => name.startsWith(start)),
    ];
    const above = prefixes.find(([name]) => start.startsWith(name));
    return new Set([...below, above].map((rule) => this.#grants(rule?.[1], resource, wanted)));
  }

  /**
   * Whether the matching rule `found` grants the wanted access. If no rule matches (undefined), the default
   * policy decides.
   */
  #grants(found: Access | undefined, resource: Resource, wanted: 'read' | 'write'): boolean {
    if (found !== undefined) return found === 'write' || found === wanted;
    return this.#default === 'allow' && !needsRule.has(resource);
  }

  #find(resource: Resource, name: string): Access | undefined {
    const exact = this.#exact.get(keyOf(resource, name));
    if (exact !== undefined) return exact;
    return this.#prefixes.get(resource)?.find(([prefix]) => name.startsWith(prefix))?.[1];
  }
}

const permissionParts = new Map<Permission, readonly [Resource, 'read' | 'write']>();

/**
 * Splits a permission such as `node:write`. The result is remembered, because every request and event needs
 * it.
 */
function partsOf(permission: Permission): readonly [Resource, 'read' | 'write'] {
  if (!permissionParts.has(permission))
    permissionParts.set(permission, permission.split(':') as [Resource, 'read' | 'write']);
  return permissionParts.get(permission)!;
}

function nameFor(resource: Resource, name: string): string {
  return ignoresCase.has(resource) ? name.toLowerCase() : name;
}

function keyOf(resource: Resource, name: string): string {
  return `${resource} ${name}`;
}
