/** Join tokens, enrollment and the renewal of certificates. */

import { isDeepStrictEqual } from 'node:util';
import { fingerprintOf, joinTokenId, neverWallMs } from '../../../../proto/enrollment/join-token.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { noService } from '../../../../proto/parse/service-pattern.ts';
import { isFormerCluster, sameCluster } from '../../../../proto/rpc/handshake/handshake.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { anyService } from '../../../../proto/schema/api/allowed-services.ts';
import { type ApiJoinToken, listedHostsMax } from '../../../../proto/schema/api/join-tokens.ts';
import {
  enrollmentRpc,
  type JoinTokenDraft,
  type JoinTokenRow,
} from '../../../../proto/schema/rpc/enrollment.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { type Authority, makeAccessorIds, requireInitialized } from '../../../authority.ts';
import {
  isRepetition,
  joinTokenState,
  mayReadmit,
  mayReadmitRemote,
  mayReturn,
  refusalOf,
  rejoinRefusalOf,
  remoteRefusalOf,
} from '../../../state/fsm/enrollment/rules.ts';
import { siteProblem } from '../../../state/fsm/enrollment/site-names.ts';
import type { EnrollmentState } from '../../../state/fsm/enrollment/state.ts';
import { isReadmissionOpen } from '../../enrollment/readmission.ts';
import { defineMethods, idempotentWrite, leaderRead, localRead, type MethodRequest } from '../method.ts';
import { needsAclsText } from '../remote-access.ts';
import type { MethodContext } from './context.ts';

type Hosts = Array<ApiJoinToken['Hosts'][number]>;

/** Maximum number of server addresses in a join token. More would make the token too long to copy. */
const addressesMax = 5;

const noUrlText =
  'no running server has a URL for remote agents. On at least one server, set `ports: { remote: 8443 }` and `remote: { advertise_url: "https://NAME:8443" }` with a name or address that the remote hosts can reach, and restart that server';

// Managing join tokens needs `acl:write` instead of `operator:write`, because enrolling creates ACL tokens,
// and a join token for a server grants all permissions.
export const enrollmentMethods = defineMethods(enrollmentRpc, {
  'joinToken.createLimited': {
    access: 'acl:write',
    ...idempotentWrite,
    handle: createToken,
  },
  'server.remoteUrl': {
    access: 'servers',
    ...localRead,
    handle: (_, { context }) => ({ url: context.remoteUrls.own }),
  },
  'GET /v1/join-tokens': {
    ...leaderRead,
    handle: (_, { context, consensus }) => {
      const nowWallMs = context.clock.wallMs();
      const { joinTokens, enrolledNodes, catalog } = consensus.fsm.state;
      const hosts = new Map([...joinTokens.keys()].map((id) => [id, [] as Hosts]));
      for (const { node, joinTokenId } of enrolledNodes.values())
        hosts.get(joinTokenId)?.push({ Node: node, InCatalog: catalog.node(node) !== undefined });
      return [...joinTokens].map(([id, row]) => listed(row, nowWallMs, hosts.get(id)));
    },
  },
  'DELETE /v1/join-tokens/{id}': {
    ...idempotentWrite,
    handle: async ({ param: id, hosts: withHosts }, { consensus }) => {
      if (id === '') throw new ExpectedError('BAD_REQUEST', 'Missing join token id');
      const command = { kind: 'joinToken.revoke', id, withHosts } as const;
      const { revoked, revokedCount, servers } = await consensus.raftNode.propose(command);
      return { Revoked: revoked, RevokedCount: revokedCount, Servers: servers };
    },
  },
  'GET /v1/enrollment/revoked-members': {
    ...localRead,
    handle: (_, { context, consensus, caller }) => {
      const { revokedNames } = consensus.fsm.state;
      const access = caller.access();
      return context.gossip
        .members()
        .filter(({ name }) => revokedNames.has(name) && access.allows('node:read', name))
        .map(({ name }) => name);
    },
  },
  'GET /v1/enrollment/services': {
    ...leaderRead,
    handle: (_, { consensus }) =>
      [...consensus.fsm.state.enrolledNodes.values()]
        .filter(({ role }) => role !== 'server')
        .map(({ node, services }) => ({ Node: node, Services: services ?? anyService }))
        .sort((a, b) => (a.Node < b.Node ? -1 : 1)),
  },
  'PUT /v1/enrollment/services/{node}': {
    ...idempotentWrite,
    handle: async ({ param: node, services }, { consensus }) => {
      const { removed } = await consensus.raftNode.propose({
        kind: 'enrollment.services',
        node,
        services,
      });
      return { Node: node, Services: services, Removed: removed };
    },
  },
  'enrollment.enroll': {
    access: 'servers',
    ...idempotentWrite,
    readBarrier: 'default',
    handle: async ({ clusterId, ...applicant }, { context, consensus: { raftNode, fsm, identity } }) => {
      const { datacenter } = authorityOf(context);
      const { state } = fsm;
      requireInitialized(state);
      const refusal = refusalOf(state, applicant, context.clock.wallMs());
      if (refusal !== null && refusal.outcome !== 'keyRevoked') return { refusal };
      const { host } = applicant;
      const isFormer = host.role !== 'server' && isFormerCluster(identity, clusterId);
      if (!sameCluster(identity.clusterId, clusterId) && !isFormer) {
        const text =
          'the data directory of this host belongs to another cluster: empty it, or choose another --data-dir';
        throw new ExpectedError('BAD_REQUEST', text);
      }
      if (refusal !== null)
        return { refusal: mayReturn(state, applicant) ? { ...refusal, mayReturn: true as const } : refusal };
      const isKnown = Object.values(host.secretHashes).every((hash) => state.acl.accessors.has(hash));
      const isSame =
        isKnown && isDeepStrictEqual(state.enrolledNodes.get(host.node)?.secretHashes, host.secretHashes);
      const granted = () => ({ refusal: null, ...limitsOf(fsm.state, host.node) });
      if (isSame && isRepetition(state, applicant)) return granted();
      const body = { ...applicant, accessorIds: makeAccessorIds(context.random), datacenter } as const;
      const result = await raftNode.propose({ kind: 'enrollment.enroll', ...body });
      return result.refusal === null ? granted() : { refusal: result.refusal };
    },
  },
  'enrollment.confirm': {
    access: 'servers',
    ...leaderRead,
    handle: (host, { consensus: { fsm } }) => {
      requireInitialized(fsm.state);
      return { refusal: rejoinRefusalOf(fsm.state, host) };
    },
  },
  'enrollment.readmit': {
    access: 'servers',
    ...idempotentWrite,
    readBarrier: 'default',
    handle: async (params, { context, consensus: { raftNode, fsm } }) => {
      const { host } = params;
      const { datacenter } = authorityOf(context);
      requireInitialized(fsm.state);
      const now = { clusterMs: raftNode.clusterMs, wallMs: context.clock.wallMs() };
      if (isReadmissionOpen(fsm.state, host.node, now) && mayReadmit(fsm.state, host)) {
        const accessorIds = makeAccessorIds(context.random);
        await raftNode.propose({ kind: 'enrollment.readmit', ...params, accessorIds, datacenter });
      }
      return { refusal: rejoinRefusalOf(fsm.state, host) };
    },
  },
  'enrollment.readmitRemote': {
    access: 'servers',
    ...idempotentWrite,
    readBarrier: 'default',
    handle: async (params, { context, consensus: { raftNode, fsm } }) => {
      const { datacenter } = authorityOf(context);
      requireInitialized(fsm.state);
      const now = { clusterMs: raftNode.clusterMs, wallMs: context.clock.wallMs() };
      if (isReadmissionOpen(fsm.state, params.host.node, now) && mayReadmitRemote(fsm.state, params)) {
        const accessorIds = makeAccessorIds(context.random);
        await raftNode.propose({
          kind: 'enrollment.readmitRemote',
          ...params,
          accessorIds,
          datacenter,
        });
      }
      return { refusal: remoteRefusalOf(fsm.state, params.host, params.site) };
    },
  },
  // `node:write` is enough, because the certificate is useless without the host's enrolled private key.
  // Servers do not use this method, because they sign their own certificates.
  'enrollment.renew': {
    access: ({ node }, { caller }) => caller.access().require('node:write', node),
    // A follower that lags behind could state an earlier site, and the host would be locked out.
    runsOn: ({ node }, { consensus }) =>
      consensus.fsm.state.enrolledNodes.get(node)?.role === 'remote' ? 'leader' : 'any',
    idempotency: 'read',
    handle: async ({ node }, { context, consensus }) => {
      const authority = authorityOf(context);
      const row = consensus.fsm.state.enrolledNodes.get(node);
      if (row === undefined || row.role === 'server')
        throw new ExpectedError('NOT_FOUND', `${node} is not an enrolled client agent`);
      return { certificate: await authority.issue(row) };
    },
  },
});

async function createToken({ ttlMs, ...draft }: ParamsOf<'joinToken.createLimited'>, request: MethodRequest) {
  const { context } = request;
  const { raftNode } = request.consensus;
  const caFingerprint = fingerprintOf(authorityOf(context).ca);
  if (draft.role === 'server' && draft.services !== undefined)
    throw new ExpectedError(
      'BAD_REQUEST',
      'the services of a server cannot be limited, because a server has all rights',
    );
  if (draft.role === 'server' && ttlMs === null)
    throw new ExpectedError(
      'BAD_REQUEST',
      'a join token for servers must expire, because it gives all rights',
    );
  if (draft.role !== 'remote' && draft.site !== undefined)
    throw new ExpectedError('BAD_REQUEST', 'only remote hosts belong to a site: use the role remote');
  if (draft.mayReplace && (draft.role !== 'remote' || (draft.site ?? draft.nodes) === undefined))
    throw new ExpectedError(
      'BAD_REQUEST',
      '--replace needs --role remote, and --site or --node to say which hosts may be replaced',
    );
  const { addresses } = raftNode.status().membership;
  const servers =
    draft.role === 'remote'
      ? await remoteUrlsFor(draft.site, request)
      : [context.id, ...context.otherServers()].flatMap((id) => addresses[id] || []);
  const nowWallMs = context.clock.wallMs();
  const token = { ...draft, expiresWallMs: ttlMs === null ? neverWallMs : nowWallMs + ttlMs };
  await raftNode.propose({ kind: 'joinToken.create', token });
  return { token: listedNew(token, nowWallMs), caFingerprint, servers: servers.slice(0, addressesMax) };
}

/** Returns the URLs of the remote ports. Throws BAD_REQUEST if no remote host of this site could enroll. */
async function remoteUrlsFor(site: string | undefined, request: MethodRequest): Promise<readonly string[]> {
  const { context, consensus } = request;
  const urls = await context.remoteUrls.refresh();
  request.authorize();
  const problem =
    (context.tokens === null ? needsAclsText : null) ??
    (urls.length === 0 ? noUrlText : siteProblem(consensus.fsm.state, site));
  if (problem !== null) throw new ExpectedError('BAD_REQUEST', problem);
  return urls;
}

function authorityOf({ authority, name }: MethodContext): Authority {
  if (authority !== null) return authority;
  const text = `the server ${name} was not set up with \`rollcall init\` or \`rollcall enroll\`, so it has no join tokens and signs no certificates`;
  throw new ExpectedError('BAD_REQUEST', text);
}

function limitsOf({ enrolledNodes }: Readonly<EnrollmentState>, node: string) {
  const { services, site } = enrolledNodes.get(node) ?? {};
  return { ...(services && { services }), ...(site && { site }) };
}

function listedNew(token: JoinTokenDraft, nowWallMs: number): ApiJoinToken {
  return listed({ ...token, uses: 0, isRevoked: false, createdWallMs: nowWallMs }, nowWallMs);
}

function listed(row: JoinTokenRow, nowWallMs: number, all: Hosts = []): ApiJoinToken {
  return {
    ID: joinTokenId(row.secretHash),
    Role: row.role,
    ...(row.site && { Site: row.site }),
    ...(row.nodes && { Nodes: row.nodes }),
    ...(row.mayReplace && { Replace: true }),
    State: joinTokenState(row, nowWallMs),
    Uses: row.uses,
    MaxUses: row.usesMax,
    Expires: isoTime(row.expiresWallMs),
    Description: row.description,
    Services: row.services ?? (row.role === 'remote' ? noService : anyService),
    Hosts: all.sort((a, b) => Number(a.InCatalog) - Number(b.InCatalog)).slice(0, listedHostsMax),
    HostCount: all.length,
  };
}
