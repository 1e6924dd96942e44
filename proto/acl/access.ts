/** The permissions of the ACL token that came with one request. */
import { ExpectedError } from '../errors.ts';
import type { Authorizer } from './authorizer.ts';
import { type Permission, resources } from './permission.ts';

/** Accessor ID of the anonymous token, which is used for requests that carry no token. */
export const anonymousId = '00000000-0000-0000-0000-000000000002';
/** Secret of the anonymous token. As in Consul, API clients may also send it explicitly. */
export const anonymousSecret = 'anonymous';
/**
 * Stands for a request without a token that has come through the remote port. It resolves to the anonymous
 * token without any right.
 */
export const noRightsSecret = 'anonymous-remote';

export class Access {
  readonly #authorizer: Authorizer | null;
  readonly accessorId: string;
  /** Identifies the permissions in cache keys. Tokens with the same permissions have the same value. */
  readonly rightsKey: string;
  /** Whether enrollment has given this token to a remote host. */
  readonly isRemoteHost: boolean;
  readonly #enrolledNode: string | undefined;

  /**
   * Pass null as `authorizer` to allow everything. `enrolledNode` is the host to which enrollment has given
   * this token for its own node.
   */
  constructor(
    authorizer: Authorizer | null,
    accessorId: string,
    rightsKey: string,
    enrolledNode?: string,
    isRemoteHost = false,
  ) {
    this.isRemoteHost = isRemoteHost;
    this.#enrolledNode = enrolledNode;
    this.#authorizer = authorizer;
    this.accessorId = accessorId;
    this.rightsKey = rightsKey;
  }

  get isUnrestricted(): boolean {
    return this.#authorizer === null;
  }

  allows(permission: Permission, name = ''): boolean {
    if (permission === 'node:write' && this.#isOtherSpelling(name)) return false;
    return this.#authorizer === null || this.#authorizer.allows(permission, name);
  }

  /**
   * Rules ignore the case of node names, but the catalog does not. As `WEB-1`, the host `web-1` would get
   * another node, to which its allowed services, its limits and its revocation do not apply.
   */
  #isOtherSpelling(name: string): boolean {
    return name !== this.#enrolledNode && name.toLowerCase() === this.#enrolledNode?.toLowerCase();
  }

  /** Whether the token has the permission for every name, for example `node:read` for all nodes. */
  allowsAll(permission: Permission): boolean {
    return this.#authorizer === null || this.#authorizer.allowsAll(permission);
  }

  /** Whether the token has the permission for every name that begins with `prefix`. */
  allowsPrefix(permission: Permission, prefix: string): boolean {
    return this.#authorizer === null || this.#authorizer.allowsPrefix(permission, prefix);
  }

  /** Whether the token has the permission for at least one name. */
  allowsAny(permission: Permission): boolean {
    return this.#authorizer === null || this.#authorizer.allowsAny(permission);
  }

  /**
   * Whether the token may read what is known of a service or node as a whole: that it exists, and its
   * problems, events and uptime. A remote host has `service:read` only for the instances on its own node.
   */
  readsWhole(kind: 'service' | 'node', name: string): boolean {
    return !(kind === 'service' && this.isRemoteHost) && this.allows(`${kind}:read`, name);
  }

  /** Whether the token may read all nodes and all services, and therefore all checks. */
  get readsAll(): boolean {
    return this.allowsAll('node:read') && this.allowsAll('service:read');
  }

  /**
   * Whether the request has a token, or callers without a token have some right. Always true without access
   * control.
   */
  get hasCredentials(): boolean {
    return (
      this.accessorId !== anonymousId || resources.some((resource) => this.allowsAny(`${resource}:read`))
    );
  }

  /** Throws PERMISSION_DENIED unless `hasCredentials` is true. */
  requireCredentials(): void {
    if (!this.hasCredentials)
      throw new ExpectedError('PERMISSION_DENIED', 'Permission denied: this request needs an ACL token');
  }

  /** Throws PERMISSION_DENIED, with Consul's message, unless the token has the permission for `name`. */
  require(permission: Permission, name = ''): void {
    if (!this.allows(permission, name))
      throw this.denied(permission, name === '' ? '' : JSON.stringify(name));
  }

  /**
   * Creates the error for a missing permission. `subject` says what the permission is missing for: a quoted
   * name, words such as `any node`, or '' if the permission takes no name.
   */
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

/** Allows everything. Used while access control is off. */
export const fullAccess = new Access(null, '', '');
