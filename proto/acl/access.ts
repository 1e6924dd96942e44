/** What the client of one request may do. */
import { ExpectedError } from '../errors.ts';
import type { Authorizer } from './authorizer.ts';
import type { Permission } from './permission.ts';

/** The token of requests without one. */
export const anonymousId = '00000000-0000-0000-0000-000000000002';
/** As in Consul, clients may also name this token. */
export const anonymousSecret = 'anonymous';

export class Access {
  readonly #authorizer: Authorizer | null;
  readonly accessorId: string;
  /** Equal for tokens with the same rights; part of the keys of caches. */
  readonly rightsKey: string;

  /** Without an authorizer, everything is allowed. */
  constructor(authorizer: Authorizer | null, accessorId: string, rightsKey: string) {
    this.#authorizer = authorizer;
    this.accessorId = accessorId;
    this.rightsKey = rightsKey;
  }

  get isUnrestricted(): boolean {
    return this.#authorizer === null;
  }

  allows(permission: Permission, name = ''): boolean {
    return this.#authorizer === null || this.#authorizer.allows(permission, name);
  }

  /** Whether no name is excepted. */
  allowsAll(permission: Permission): boolean {
    return this.#authorizer === null || this.#authorizer.allowsAll(permission);
  }

  /** Whether no name that begins with `prefix` is excepted. */
  allowsPrefix(permission: Permission, prefix: string): boolean {
    return this.#authorizer === null || this.#authorizer.allowsPrefix(permission, prefix);
  }

  /** Whether it is allowed for at least one name. */
  allowsAny(permission: Permission): boolean {
    return this.#authorizer === null || this.#authorizer.allowsAny(permission);
  }

  /** Nothing about nodes, services and checks is hidden from it. */
  get readsAll(): boolean {
    return this.allowsAll('node:read') && this.allowsAll('service:read');
  }

  /** Throws PERMISSION_DENIED with Consul's message. */
  require(permission: Permission, name = ''): void {
    if (!this.allows(permission, name))
      throw this.denied(permission, name === '' ? '' : JSON.stringify(name));
  }

  /** The error for a missing permission. `subject` is a quoted name, words such as `any node`, or ''. */
  denied(permission: Permission, subject: string): ExpectedError {
    const on = subject === '' ? '' : ` on ${subject}`;
    const hint =
      this.accessorId === anonymousId
        ? '. The anonymous token is used implicitly when a request does not specify a token.'
        : '';
    return new ExpectedError(
      'PERMISSION_DENIED',
      `Permission denied: token with AccessorID '${this.accessorId}' lacks permission '${permission}'${on}${hint}`,
    );
  }
}

/** While access control is off. */
export const fullAccess = new Access(null, '', '');
