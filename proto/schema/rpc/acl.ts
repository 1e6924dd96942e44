/** Tokens and policies. */
import { z } from 'zod';
import type { DefaultPolicy } from '../../acl/authorizer.ts';
import { type AclPolicy, type AclToken, type PolicyRule, tokenInput } from '../acl.ts';
import { aclCommand } from '../command.ts';
import { call, type Nothing, noParams } from './wire.ts';

/** The rights of a token. */
export interface ResolvedToken {
  readonly accessorId: string;
  readonly rules: readonly PolicyRule[];
  /** Equal for tokens with equal rules. */
  readonly rightsKey: string;
  readonly defaultPolicy: DefaultPolicy;
  /** Unix milliseconds; null: never. */
  readonly expiresMs: number | null;
}

const bySecret = z.object({ secret: z.string().max(1_024) });

export const aclRpc = {
  /** `secret` '' is the anonymous token. Rejects with TOKEN_UNKNOWN. */
  'acl.resolve': call(bySecret).returns<ResolvedToken>(),
  /** The token itself, and the policies that it has. Rejects with TOKEN_UNKNOWN. */
  'acl.self': call(bySecret).returns<{
    index: number;
    token: Omit<AclToken, 'secretHash'>;
    policies: ReadonlyArray<Omit<AclPolicy, 'parsedRules'>>;
  }>(),
  /** All tokens and policies according to the leader. */
  'acl.list': call(noParams).returns<{
    index: number;
    tokens: ReadonlyArray<Omit<AclToken, 'secretHash'>>;
    policies: ReadonlyArray<Omit<AclPolicy, 'parsedRules'>>;
  }>(),
  'acl.write': call(z.object({ command: aclCommand })).returns<Nothing>(),
  /** Creates the first management token. Rejects with PERMISSION_DENIED when there was one before. */
  'acl.bootstrap': call(z.object({ token: tokenInput })).returns<Nothing>(),
};
