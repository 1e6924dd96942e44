/**
 * Single sign-on. The server that receives a call talks to the provider, and the leader only stores the token.
 * So a code is never forwarded, and a sign-in survives a change of the leader.
 */

import { hashSecret } from '../../../../proto/acl/secret.ts';
import { callbackPath, ssoMethodName } from '../../../../proto/acl/sso.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import type { LinkedToken } from '../../../../proto/schema/rpc/acl.ts';
import { ssoRpc } from '../../../../proto/schema/rpc/sso.ts';
import { makeSecret } from '../../../../proto/secrets/own-secrets.ts';
import type { Consensus } from '../../../raft/consensus/consensus.ts';
import { denied } from '../../acl/denied.ts';
import { beginAttempt, resumeAttempt } from '../../acl/sso/attempt.ts';
import { bindPerson } from '../../acl/sso/person.ts';
import { defineMethods, idempotentWrite, localRead, type MethodRequest } from '../method.ts';
import { linkedToken, tokensOf } from './acl.ts';
import type { MethodContext } from './context.ts';
import { proposeUnlessRefused } from './propose-unless-refused.ts';

export const ssoMethods = defineMethods(ssoRpc, {
  'sso.test': {
    access: 'acl:write',
    ...localRead,
    handle: async ({ oidc }, { context }) => {
      tokensOf(context);
      const redirectUri = redirectUriOf(context);
      if (redirectUri === '') {
        const text =
          'set notify.page_url to the address of the web page first, because the provider sends people back there. Add it to the file with your receivers, and run `rollcall apply FILE`.';
        throw new ExpectedError('BAD_REQUEST', text);
      }
      await context.ssoProvider.test(oidc, redirectUri);
      return { redirectUri };
    },
  },
  'sso.put': {
    access: 'acl:write',
    ...idempotentWrite,
    handle: async (input, { context, consensus }) => {
      tokensOf(context);
      // A sign-in needs this key, which a cluster lacks in its first second.
      if (consensus.fsm.state.linkKey === '') {
        const key = Buffer.from(context.random.bytes(32)).toString('hex');
        await consensus.raftNode.propose({ kind: 'notify.linkKey', key });
      }
      const { endedSessions } = await proposeUnlessRefused(consensus, {
        kind: 'acl.sso.put',
        ...input,
      });
      return { endedSessions };
    },
  },
  // The login screen calls the next three methods before the person has a token.
  'sso.status': {
    access: 'anyone',
    ...localRead,
    handle: (_, { context, consensus }) => ({
      redirectUri: consensus.fsm.state.acl.authMethods.get(ssoMethodName)?.oidc ? redirectUriOf(context) : '',
    }),
  },
  'sso.authUrl': {
    access: 'anyone',
    ...localRead,
    handle: async ({ clientNonce }, request) => {
      const { clock, ssoProvider } = request.context;
      const { oidc, redirectUri, key } = setupOf(request);
      const attempt = beginAttempt(key, clientNonce, clock.wallMs());
      return { url: await ssoProvider.use(oidc, (provider) => provider.authUrl(redirectUri, attempt)) };
    },
  },
  'sso.callback': { access: 'anyone', runsOn: 'any', idempotency: 'notIdempotent', handle: finishSignIn },
  'sso.createToken': {
    access: 'servers',
    ...idempotentWrite,
    handle: (login, { consensus }) => createToken(consensus, login),
  },
});

async function finishSignIn(params: ParamsOf<'sso.callback'>, request: MethodRequest) {
  const { context } = request;
  const { method, oidc, redirectUri, key } = setupOf(request);
  const query = new URLSearchParams(params.query);
  const attempt = resumeAttempt(key, params.clientNonce, query.get('state') ?? '', context.clock.wallMs());
  if (query.has('error')) throw denied(refusalText(query));
  const claims = await context.ssoProvider.use(oidc, (provider) =>
    provider.redeem(redirectUri, query, attempt),
  );
  const secret = makeSecret(context.random);
  const token = {
    ...bindPerson(request.consensus.fsm.state.acl, method, claims, context.datacenter),
    accessorId: makeUuid(context.random),
    secretHash: hashSecret(secret),
    local: true,
    expiresInMs: method.maxTokenTtlMs,
  };
  const login = {
    token,
    methodIndex: method.modifyIndex,
    subjectHash: hashSecret(`${oidc.issuer} ${claims.sub}`),
  };
  const linked = await context.leader.run({
    wasForwarded: false,
    idempotency: 'idempotent',
    local: (consensus) => createToken(consensus, login),
    remote: (leader, timeoutMs) => context.rpc(leader).call('sso.createToken', login, { timeoutMs }),
  });
  context.ssoProvider.logSignIn(claims, token.accessorId);
  return { ...linked, secret };
}

async function createToken(
  consensus: Consensus,
  { token, methodIndex, subjectHash }: ParamsOf<'sso.createToken'>,
): Promise<LinkedToken> {
  // The previous leader may have stored the token already.
  await consensus.raftNode.readBarrier('default');
  if (!consensus.fsm.state.acl.tokens.has(token.accessorId)) {
    // The limit of tokens for one JWT thus applies to each person.
    const login = { token, authMethod: ssoMethodName, methodIndex, jwtHash: subjectHash };
    await proposeUnlessRefused(consensus, { kind: 'acl.login', ...login });
  }
  return linkedToken(consensus.fsm.state, token.accessorId);
}

function setupOf({ context, consensus }: MethodRequest) {
  tokensOf(context);
  const { acl, linkKey } = consensus.fsm.state;
  const method = acl.authMethods.get(ssoMethodName);
  const redirectUri = redirectUriOf(context);
  if (method?.oidc === undefined || redirectUri === '' || linkKey === '')
    throw new ExpectedError('NOT_FOUND', 'Single sign-on is not set up.');
  return { method, oidc: method.oidc, redirectUri, key: linkKey };
}

/**
 * Returns '' without `notify.page_url`. The URI is normalized, because the library sends that form with the code,
 * and the provider compares it with the URI of the first step.
 */
function redirectUriOf({ notify }: MethodContext): string {
  const page = URL.parse(notify.config()?.pageUrl ?? '');
  return page === null ? '' : page.origin + page.pathname.replace(/\/+$/, '') + callbackPath;
}

const adviceByError = new Map([
  ['invalid_scope', '\nYour administrator can choose the scopes with rollcall sso set --scope.'],
  ['invalid_request', '\nYour administrator may have to allow PKCE at the provider.'],
]);

function refusalText(query: URLSearchParams): string {
  const error = query.get('error') ?? '';
  const reason = [error, query.get('error_description')].filter(Boolean).join(': ').slice(0, 500);
  return `The provider has refused the sign-in: ${reason}${adviceByError.get(error) ?? ''}`;
}
