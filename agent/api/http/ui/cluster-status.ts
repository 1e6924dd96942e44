/**
 * `/v1/status/cluster`: whether the servers can accept writes, as this agent sees it. The route responds even
 * if no server is reachable. Its response is under 2 KB, so that the web page can poll it every few seconds.
 */

import { mayEdit } from '../../../../proto/acl/editor.ts';
import { isExpected, messageOf } from '../../../../proto/errors.ts';
import { formatAddress } from '../../../../proto/parse/address.ts';
import type { ServerStatus } from '../../../../proto/rpc/rpc.ts';
import { plainMessage } from '../../../../proto/wording/plain-words.ts';
import type { Member } from '../../../gossip/core/membership.ts';
import { serverAddressFromTags } from '../../../gossip/runtime/member-tags.ts';
import { withToken } from '../../../link/servers/with-token.ts';
import { secretOf } from '../access/secret.ts';
import { userNameOf } from '../access/user-name.ts';
import type { ApiRequest } from '../request.ts';
import { json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ClusterStatus, Rights, ServerState } from './cluster-status-schemas.ts';

/**
 * Timeout of the call to the servers. It is short so that the web page quickly learns when no server
 * responds.
 */
const timeoutMs = 3_000;

export const clusterStatusRoutes = defineRoutes(() => import('./cluster-status-schemas.ts'), {
  'GET /v1/status/cluster': {
    summary:
      'Returns the state of the servers as this agent sees it, including whether they have a leader and can therefore accept writes. The agent responds even when it cannot reach any server. With access control, `Version` is empty and `Term` and `LastOffset` are 0 unless a server accepts the token of the request.',
    access: 'anyone',
    answer: 'clusterStatus',
    handler: async (request, context) => json(await clusterStatus(request, context)),
  },
  // This is not part of the status, because looking up a token can need a server.
  'GET /v1/status/rights': {
    summary: 'Says which actions of the web page are allowed for the token that was sent with this request.',
    access: { inHandler: [] },
    answer: 'rights',
    handler: async (request, context) => json(await rightsOf(request, context)),
  },
});

async function rightsOf(request: ApiRequest, context: RouteContext): Promise<Rights> {
  const { access } = request;
  return {
    Name: await userNameOf(request, context).catch((error: unknown) => {
      // The servers learn of a deleted token before this agent's cache does.
      if (isExpected(error) && error.code !== 'TOKEN_UNKNOWN') return '';
      throw error;
    }),
    OnCallWrite: access.allows('oncall:write'),
    EditorWrite: mayEdit(access),
    OperatorWrite: access.allows('operator:write'),
    ACLWrite: context.acl !== null && access.allows('acl:write'),
    NodeWrite: access.allowsAny('node:write'),
  };
}

async function clusterStatus(request: ApiRequest, context: RouteContext): Promise<ClusterStatus> {
  const { clock, facts, gossip, acl } = context;
  // The server checks the token from its own state. A lookup by this agent could wait for a leader.
  const rpc = withToken(context.rpc, acl?.secretFor(secretOf(request)));
  const answer = await rpc.call('status', {}, { timeoutMs }).catch((error: unknown) => {
    if (isExpected(error)) return messageOf(error);
    throw error;
  });
  const status = typeof answer === 'string' ? null : answer;
  const servers = gossip?.membership.members().flatMap((member) => serverOf(member, status)) ?? [];
  return {
    Time: new Date(clock.wallMs()).toISOString(),
    Agent: facts.node,
    Datacenter: facts.datacenter,
    Version: acl === null || (status !== null && !status.isRestricted) ? facts.version : '',
    IsRemote: gossip === null,
    Error: typeof answer === 'string' ? plainMessage(answer) : '',
    ConnectedTo: context.linkStatus()?.used?.name ?? '',
    Leader: status?.leaderName ?? '',
    Term: status?.term ?? 0,
    LastOffset: status?.lastOffset ?? 0,
    Log: status?.logId ?? '',
    Servers: servers,
  };
}

function serverOf(member: Member, status: ServerStatus | null): ServerState[] {
  const tag = serverAddressFromTags(member);
  if (tag === null) return [];
  const address = formatAddress(tag.rpc);
  if (status === null ? member.state === 'left' : !status.peers.includes(address)) return [];
  const port = member.tags.rc_http;
  return [
    {
      Name: member.name,
      Address: address,
      State: member.state,
      Since: new Date(member.sinceWallMs).toISOString(),
      Page:
        port === undefined
          ? ''
          : `http://${formatAddress({ host: member.address.host, port: Number(port) })}/ui`,
    },
  ];
}
