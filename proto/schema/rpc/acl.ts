/** Tokens, policies, roles and logins. */
import * as z from 'zod';
import type { DefaultPolicy } from '../../acl/authorizer.ts';
import {
  type AclAuthMethod,
  type AclBindingRule,
  type AclPolicy,
  type AclRole,
  type AclToken,
  type PolicyRule,
  tokenInput,
} from '../acl.ts';
import { aclCommand } from '../command.ts';
import { call, type Nothing, noParams } from './wire.ts';

/** The rights of a token. */
export interface ResolvedToken {
  readonly accessorId: string;
  readonly rules: readonly PolicyRule[];
  /** Identifies the rules in cache keys. Tokens with the same rules have the same value. */
  readonly rightsKey: string;
  readonly defaultPolicy: DefaultPolicy;
  /** Milliseconds until the token expires, or null if it never does. The clock of the caller may be wrong. */
  readonly expiresInMs: number | null;
}

/** A token with the policies and roles that it has. */
export interface LinkedToken {
  readonly index: number;
  readonly token: Omit<AclToken, 'secretHash'>;
  readonly policies: ReadonlyArray<Omit<AclPolicy, 'parsedRules'>>;
  readonly roles: readonly AclRole[];
}

const bySecret = z.object({ secret: z.string().max(1_024) });

export const aclRpc = {
  /**
   * Returns the rights of the token with this secret, where '' means the anonymous token. Rejects with
   * TOKEN_UNKNOWN.
   */
  'acl.resolve': call(bySecret).returns<ResolvedToken>(),
  /** Returns the token with this secret, along with its policies and roles. Rejects with TOKEN_UNKNOWN. */
  'acl.self': call(bySecret).returns<LinkedToken & { userName?: string; isSignedIn?: boolean }>(),
  /**
   * Lists the tokens, policies and roles, as stored on the leader. If `accessorId` is given, only that token
   * is listed; with '', no tokens are listed.
   */
  'acl.list': call(z.object({ accessorId: z.string().optional() })).returns<{
    index: number;
    tokens: ReadonlyArray<Omit<AclToken, 'secretHash'> & { isPersonal?: boolean }>;
    policies: ReadonlyArray<Omit<AclPolicy, 'parsedRules'>>;
    roles: readonly AclRole[];
  }>(),
  /** The client secret of single sign-on is '' in the answer. */
  'acl.authMethods': call(noParams).returns<{
    index: number;
    methods: readonly AclAuthMethod[];
    rules: readonly AclBindingRule[];
  }>(),
  /**
   * Creates a token for a JWT. Rejects with TOKEN_UNKNOWN for an unknown auth method, with PERMISSION_DENIED,
   * or with BUSY.
   */
  'acl.login': call(
    z.object({
      authMethod: z.string().max(1_024),
      jwt: z.string().max(16_384),
      description: tokenInput.shape.description,
    }),
  ).returns<LinkedToken & { secret: string }>(),
  /** Deletes the token of a login. Rejects with TOKEN_UNKNOWN, or with PERMISSION_DENIED for other tokens. */
  'acl.logout': call(bySecret).returns<Nothing>(),
  'acl.write': call(z.object({ command: aclCommand })).returns<Nothing>(),
  /**
   * Creates the first management token. Rejects with PERMISSION_DENIED if the ACL system was already
   * bootstrapped.
   */
  'acl.bootstrap': call(z.object({ token: tokenInput })).returns<Nothing>(),
};
