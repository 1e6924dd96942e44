/** Reads and changes tokens and policies. */
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { AclPolicy } from '../../../proto/schema/acl.ts';
import { aclRpc } from '../../../proto/schema/rpc/acl.ts';
import type { TokenAccess } from '../../acl/token-access.ts';
import { requireInitialized } from '../../enrollment/authority.ts';
import { defineMethods, leaderRead } from '../method.ts';
import type { MethodContext } from './context.ts';

export const aclMethods = defineMethods(aclRpc, {
  // The secret in the parameters is the proof, here and in `acl.self`.
  'acl.resolve': {
    access: 'anyone',
    ...leaderRead,
    // A token that this server does not have may be new.
    runsOn: ({ secret }, { context }) => (hasToken(context, secret) ? 'any' : 'leader'),
    handle: ({ secret }, { context }) => tokensOf(context).resolve(secret),
  },
  'acl.self': {
    access: 'anyone',
    ...leaderRead,
    handle: ({ secret }, { context, consensus }) => {
      const { accessorId } = tokensOf(context).resolve(secret);
      const { tokens, policies, index } = consensus.fsm.state.acl;
      const { secretHash: _, ...token } = tokens.get(accessorId)!;
      return {
        index,
        token,
        policies: token.policyIds.flatMap((id) => policies.get(id) ?? []).map(withoutParsed),
      };
    },
  },
  'acl.list': {
    access: 'acl:read',
    ...leaderRead,
    handle: (_, { context, consensus }) => {
      tokensOf(context);
      const { tokens, policies, index } = consensus.fsm.state.acl;
      const nowMs = context.clock.wallMs();
      const isValid = ({ expiresMs }: { expiresMs: number | null }) =>
        expiresMs === null || expiresMs > nowMs;
      return {
        index,
        policies: [...policies.values()].map(withoutParsed),
        tokens: [...tokens.values()].filter(isValid).map(({ secretHash: _, ...token }) => token),
      };
    },
  },
  'acl.write': {
    access: 'acl:write',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async ({ command }, { context, consensus }) => {
      tokensOf(context);
      await consensus.raftNode.propose(command);
      return {};
    },
  },
  // There is no token yet. The state machine allows it only once.
  'acl.bootstrap': {
    access: 'anyone',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async ({ token }, { context, consensus }) => {
      tokensOf(context);
      if (context.authority !== null) requireInitialized(consensus.fsm.state);
      const resetIndex = await context.aclReset.read();
      await consensus.raftNode.propose({ kind: 'acl.bootstrap', v: 1, token, resetIndex });
      if (resetIndex !== 0) await context.aclReset.remove();
      return {};
    },
  },
});

function tokensOf({ tokens }: MethodContext): TokenAccess {
  if (tokens !== null) return tokens;
  throw new ExpectedError('BAD_REQUEST', 'ACL support disabled', { status: 401 });
}

function hasToken(context: MethodContext, secret: string): boolean {
  try {
    tokensOf(context).resolve(secret);
    return true;
  } catch (error) {
    if (!isExpected(error, 'TOKEN_UNKNOWN')) throw error;
    return false;
  }
}

function withoutParsed({ parsedRules: _, ...policy }: AclPolicy): Omit<AclPolicy, 'parsedRules'> {
  return policy;
}
