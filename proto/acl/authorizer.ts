/** Decides what the rules of a token allow, as Consul does. The HTTP API, DNS and the RPC port of the servers all use it. */
import type { PolicyRule } from '../schema/acl.ts';
import { type Permission, type Resource, unnamedResources } from './permission.ts';

export type DefaultPolicy = 'allow' | 'deny';
type Access = PolicyRule['access'];

/** When two policies have the same rule, `deny` wins, then `write`. */
const weights = { deny: 2, write: 1, read: 0 } as const;

/** The catalog ignores the case of these names, so the rules have to do the same. */
const ignoresCase: ReadonlySet<Resource> = new Set(['agent', 'node', 'service', 'session']);

export class Authorizer {
  readonly #default: DefaultPolicy;
  readonly #exact = new Map<string, Access>();
  /** Longest first. */
  readonly #prefixes = new Map<Resource, Array<readonly [prefix: string, access: Access]>>();
  /** See `#decisions`. They are needed for each request and event. */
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
      const others = this.#prefixes.get(resource) ?? [];
      this.#prefixes.set(resource, [...others, [name, access]]);
    }
    for (const list of this.#prefixes.values()) list.sort(([a], [b]) => b.length - a.length);
  }

  /** `name` is '' for permissions that have none, such as `operator:read`. */
  allows(permission: Permission, name: string): boolean {
    const [resource, wanted] = permission.split(':') as [Resource, 'read' | 'write'];
    return this.#grants(this.#find(resource, nameFor(resource, name)), resource, wanted);
  }

  /** Whether no name is excepted. */
  allowsAll(permission: Permission): boolean {
    return !this.#decisions(permission).has(false);
  }

  /** Whether no name that begins with `prefix` is excepted. */
  allowsPrefix(permission: Permission, prefix: string): boolean {
    return !this.#decisionsBelow(permission, prefix).has(false);
  }

  /** Whether it is allowed for at least one name. */
  allowsAny(permission: Permission): boolean {
    return this.#decisions(permission).has(true);
  }

  /** The results that `allows` has for all possible names. */
  #decisions(permission: Permission): ReadonlySet<boolean> {
    const known = this.#decided.get(permission);
    if (known !== undefined) return known;
    const decisions = this.#decisionsBelow(permission, '');
    this.#decided.set(permission, decisions);
    return decisions;
  }

  /** The same for the names that begin with `prefix`. */
  #decisionsBelow(permission: Permission, prefix: string): ReadonlySet<boolean> {
    const [resource, wanted] = permission.split(':') as [Resource, 'read' | 'write'];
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

  /** `found` is undefined if no rule applies. */
  #grants(found: Access | undefined, resource: Resource, wanted: 'read' | 'write'): boolean {
    if (found !== undefined) return found === 'write' || found === wanted;
    // As in Consul, only a policy can allow to change the access control itself. A `check` rule is an exception to the node and
    // service rules, so the default must not be one.
    return this.#default === 'allow' && resource !== 'acl' && resource !== 'check';
  }

  #find(resource: Resource, name: string): Access | undefined {
    const exact = this.#exact.get(keyOf(resource, name));
    if (exact !== undefined) return exact;
    return this.#prefixes.get(resource)?.find(([prefix]) => name.startsWith(prefix))?.[1];
  }
}

function nameFor(resource: Resource, name: string): string {
  return ignoresCase.has(resource) ? name.toLowerCase() : name;
}

function keyOf(resource: Resource, name: string): string {
  return `${resource} ${name}`;
}
