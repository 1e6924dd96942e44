/** Reads and changes tokens, policies, roles and auth methods, and logs in and out. */

import { hashSecret } from '../../../../proto/acl/secret.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import type { AclAuthMethod, AclPolicy } from '../../../../proto/schema/acl.ts';
import { aclRpc, type LinkedToken } from '../../../../proto/schema/rpc/acl.ts';
import { makeSecret } from '../../../../proto/secrets/own-secrets.ts';
import { notFinalizedText } from '../../../../proto/version.ts';
import { requireInitialized } from '../../../authority.ts';
import type { AclState } from '../../../state/fsm/acl/state.ts';
import { isStorable, type PolicyState, policiesOf } from '../../../state/fsm/acl/state.ts';
import { isPersonal, isSignedIn, userNameOf } from '../../../state/fsm/acl/user-name.ts';
import { ruleOf } from '../../../state/fsm/former-rules.ts';
import { bind, checkBindingRule } from '../../acl/binding-rules.ts';
import { denied } from '../../acl/denied.ts';
import type { TokenAccess } from '../../acl/token-access.ts';
import { secretOn } from '../caller.ts';
import { defineMethods, leaderRead } from '../method.ts';
import type { MethodContext } from './context.ts';
import { callerText } from './definitions.ts';
import { proposeUnlessRefused } from './propose-unless-refused.ts';

/** Settings for a write that first reads the leader's state. */
const leaderWrite = { ...leaderRead, idempotency: 'notIdempotent' } as const;

export const aclMethods = defineMethods(aclRpc, {
  // `acl.resolve`, `acl.self` and `acl.logout` need no token, because the secret in their parameters is the
  // proof of access.
  'acl.resolve': {
    access: 'anyone',
    ...leaderRead,
    // Ask the leader about a token that this server does not know, because it may not have been replicated
    // yet.
    runsOn: ({ secret }, { context }) => (hasToken(context, secret) ? 'any' : 'leader'),
    handle: ({ secret }, { context, caller, consensus }) => {
      // The tokens that `rollcall init` has printed are stored a moment after the first election.
      if (context.authority?.initial && !hasToken(context, secret)) requireInitialized(consensus.fsm.state);
      return tokensOf(context).resolve(secretOn(caller.remoteHost !== undefined, secret));
    },
  },
  'acl.self': {
    access: 'anyone',
    ...leaderRead,
    handle: ({ secret }, { context, consensus }) => {
      const { accessorId } = tokensOf(context).resolve(secret);
      const { acl } = consensus.fsm.state;
      return {
        ...linkedToken(consensus.fsm.state, accessorId),
        userName: userNameOf(acl, accessorId),
        isSignedIn: isSignedIn(acl, accessorId),
      };
    },
  },
  'acl.list': {
    access: 'acl:read',
    ...leaderRead,
    handle: ({ accessorId }, { context, consensus }) => {
      tokensOf(context);
      const { acl } = consensus.fsm.state;
      const { tokens, policies, roles, index } = acl;
      const nowWallMs = context.clock.wallMs();
      const isValid = ({ expiresWallMs }: { expiresWallMs: number | null }) =>
        expiresWallMs === null || expiresWallMs > nowWallMs;
      const wanted = accessorId === undefined ? [...tokens.values()] : [tokens.get(accessorId) ?? []].flat();
      return {
        index,
        policies: shownPolicies(consensus.fsm.state, policies.keys()),
        roles: [...roles.values()],
        tokens: wanted
          .filter(isValid)
          .map(({ secretHash: _, ...token }) =>
            isPersonal(acl, token.accessorId) ? { ...token, isPersonal: true } : token,
          ),
      };
    },
  },
  'acl.authMethods': {
    access: 'acl:read',
    ...leaderRead,
    handle: (_, { context, consensus }) => {
      tokensOf(context);
      const { authMethods, bindingRules, index } = consensus.fsm.state.acl;
      return {
        index,
        methods: [...authMethods.values()].map(withoutSecret),
        rules: [...bindingRules.values()],
      };
    },
  },
  // A login needs no token, because the JWT is the proof of access.
  'acl.login': {
    access: 'anyone',
    ...leaderWrite,
    handle: async ({ authMethod, jwt, description }, { context, consensus }) => {
      tokensOf(context);
      const method = consensus.fsm.state.acl.authMethods.get(authMethod);
      if (method === undefined) {
        throw new ExpectedError(
          'TOKEN_UNKNOWN',
          `ACL not found: auth method ${JSON.stringify(authMethod)} not found`,
        );
      }
      if (method.oidc) throw denied('this auth method is only for signing in on the web page');
      const claims = await context.jwts.verify(method, jwt);
      const secret = makeSecret(context.random);
      const token = {
        ...bind(consensus.fsm.state.acl, method, claims, context.datacenter),
        accessorId: makeUuid(context.random),
        secretHash: hashSecret(secret),
        description,
        local: method.tokenLocality !== 'global',
        expiresInMs: method.maxTokenTtlMs,
      };
      // Hash the JWT without its signature, because a client could turn the signature into other valid forms.
      const jwtHash = hashSecret(jwt.slice(0, jwt.lastIndexOf('.')));
      const methodIndex = method.modifyIndex;
      await proposeUnlessRefused(consensus, {
        kind: 'acl.login',
        token,
        authMethod,
        methodIndex,
        jwtHash,
      });
      return { ...linkedToken(consensus.fsm.state, token.accessorId), secret };
    },
  },
  'acl.logout': {
    access: 'anyone',
    ...leaderWrite,
    handle: async ({ secret }, { context, consensus }) => {
      const { accessorId } = tokensOf(context).resolve(secret);
      if (consensus.fsm.state.acl.tokens.get(accessorId)?.login === undefined) {
        throw denied('this token was not created by a login');
      }
      await consensus.raftNode.propose({ kind: 'acl.token.delete', accessorId });
      return {};
    },
  },
  'acl.write': {
    access: 'acl:write',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async ({ command }, request) => {
      const { context, consensus } = request;
      tokensOf(context);
      const rules = command.kind === 'acl.policy.put' ? command.policy.parsedRules : [];
      if (!rules.every(({ resource }) => ruleOf(consensus.fsm.state, isStorable)(resource)))
        throw new ExpectedError('BAD_REQUEST', notFinalizedText('The right to review definitions'));
      if (command.kind === 'acl.authMethod.put') await context.jwts.checkConfig(command.method.config);
      if (command.kind === 'acl.bindingRule.put') {
        await consensus.raftNode.readBarrier('default');
        checkBindingRule(consensus.fsm.state.acl, command.rule);
      }
      // Both names are read first, because the command may delete the caller's own token.
      const [caller, change] = [callerText(request, ''), tokenChangeText(consensus.fsm.state.acl, command)];
      await consensus.raftNode.propose(command);
      if (change !== '') context.logger.info(`${caller} has ${change}`);
      return {};
    },
  },
  // Bootstrapping needs no token, because none exists yet. The state machine allows it only once.
  'acl.bootstrap': {
    access: 'anyone',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async ({ token }, { context, consensus }) => {
      tokensOf(context);
      if (context.authority !== null) requireInitialized(consensus.fsm.state);
      const resetIndex = await context.aclReset.read();
      await proposeUnlessRefused(consensus, { kind: 'acl.bootstrap', token, resetIndex });
      if (resetIndex !== 0) await context.aclReset.remove();
      return {};
    },
  },
});

/** Says for the log what a command does to a token, or returns '' if the command is about something else. */
function tokenChangeText({ tokens, policies }: AclState, command: ParamsOf<'acl.write'>['command']): string {
  const named = (id: string, of = tokens.get(id)?.description) =>
    `the token ${id} (${JSON.stringify(of ?? '')})`;
  if (command.kind === 'acl.token.delete') return `deleted ${named(command.accessorId)}`;
  if (command.kind !== 'acl.token.put') return '';
  const { accessorId, description, policies: links } = command.token;
  const names = JSON.stringify(links.map(({ id, name }) => policies.get(id)?.name ?? name));
  return `${command.create ? 'created' : 'changed'} ${named(accessorId, description)} with the policies ${names}`;
}

export function tokensOf({ tokens }: MethodContext): TokenAccess {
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

/** Returns a token with its policies and roles, without the hash of its secret. Throws TOKEN_UNKNOWN. */
export function linkedToken(state: PolicyState, accessorId: string): LinkedToken {
  const { tokens, roles, index } = state.acl;
  const row = tokens.get(accessorId);
  if (row === undefined) throw new ExpectedError('TOKEN_UNKNOWN');
  const { secretHash: _, ...token } = row;
  return {
    index,
    token,
    policies: shownPolicies(state, token.policyIds),
    roles: (token.roleIds ?? []).flatMap((id) => roles.get(id) ?? []),
  };
}

function withoutSecret(method: AclAuthMethod): AclAuthMethod {
  return method.oidc ? { ...method, oidc: { ...method.oidc, clientSecret: '' } } : method;
}

function shownPolicies(state: PolicyState, ids: Iterable<string>): Array<Omit<AclPolicy, 'parsedRules'>> {
  return ruleOf(state, policiesOf)(state, ids).map(({ parsedRules: _, ...policy }) => policy);
}
