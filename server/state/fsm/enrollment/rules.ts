/**
 * Decides whether a host may enroll. The leader checks this before it proposes the command, and the state
 * machine checks again when it applies the command.
 */

import type { Refusal, RejoinRefusal } from '../../../../proto/enrollment/exchange.ts';
import { joinTokenId, roleText } from '../../../../proto/enrollment/join-token.ts';
import { matchesGlob, matchesPatterns } from '../../../../proto/parse/glob.ts';
import { noService } from '../../../../proto/parse/service-pattern.ts';
import type { ApiJoinToken } from '../../../../proto/schema/api/join-tokens.ts';
import type { EnrolledNode, EnrollingHost, JoinTokenRow } from '../../../../proto/schema/rpc/enrollment.ts';
import type { AclState } from '../acl/state.ts';
import { siteNamed } from '../catalog/host-fields.ts';
import type { CoreState } from '../core-state.ts';
import type { ProblemsState } from '../problems/state.ts';
import { enrolledNodesMax } from '../shared-limits.ts';
import { mustWaitToReplace, nameProblem } from './host-names.ts';
import { siteProblem } from './site-names.ts';
import { type EnrollmentState, removedAt, revokedKeysMax } from './state.ts';

type State = Readonly<CoreState & EnrollmentState & ProblemsState & { acl: AclState }>;

export interface Applicant {
  readonly host: EnrollingHost;
  readonly joinSecretHash: string;
}

const newToken = 'run `rollcall join-token create` on a server for a new one';

export function joinTokenState(token: JoinTokenRow, nowWallMs: number): ApiJoinToken['State'] {
  if (token.isRevoked) return 'revoked';
  if (token.expiresWallMs <= nowWallMs) return 'expired';
  return token.usesMax !== null && token.uses >= token.usesMax ? 'used' : 'valid';
}

/**
 * Whether this host has already enrolled with this join token. The host may be retrying after a lost
 * response, so this does not count as another use of the token.
 */
export function isRepetition(state: State, { host, joinSecretHash }: Applicant): boolean {
  const row = state.enrolledNodes.get(host.node);
  return row?.publicKey === host.publicKey && row.joinTokenId === joinTokenId(joinSecretHash);
}

/** Returns what `token` fixes for a host that enrolls with it: its site, its name and its services. */
export function limitsOfApplicant(
  state: State,
  applicant: Applicant,
  token: JoinTokenRow,
): Pick<EnrolledNode, 'services' | 'site' | 'namePatterns'> {
  const services =
    servicesOfApplicant(state, applicant, token) ?? (token.role === 'remote' ? noService : undefined);
  const namePatterns =
    token.role === 'remote' && token.nodes?.filter((pattern) => matchesGlob(pattern, applicant.host.node));
  return {
    ...(services && { services }),
    ...(token.site && { site: token.site }),
    ...(namePatterns && { namePatterns }),
  };
}

/**
 * A host that enrolls again with the same role keeps its list of services, unless it brings another join
 * token that has a list.
 */
function servicesOfApplicant(
  state: State,
  applicant: Applicant,
  token: JoinTokenRow,
): JoinTokenRow['services'] {
  const row = state.enrolledNodes.get(applicant.host.node);
  if (row?.publicKey !== applicant.host.publicKey || row.role !== token.role) return token.services;
  return isRepetition(state, applicant) ? row.services : (token.services ?? row.services);
}

/**
 * Returns why the host may not enroll, or null if it may. If the host has no valid join token, the function
 * takes constant time and its answer reveals nothing about other nodes.
 */
export function refusalOf(state: State, applicant: Applicant, nowWallMs: number): Refusal | null {
  const { host } = applicant;
  const row = state.enrolledNodes.get(host.node);
  const isSameHost = row?.publicKey === host.publicKey;
  const unusable = tokenProblem(state, applicant, nowWallMs);
  const token = state.joinTokens.get(joinTokenId(applicant.joinSecretHash));
  if (unusable !== null) {
    const isEnrolled =
      isSameHost && row.role === host.role && (token === undefined || row.site === token.site);
    return { outcome: 'refused', message: unusable, isEnrolled };
  }
  if (token?.nodes !== undefined && !matchesPatterns(token.nodes, [host.node])) {
    const message = `this join token is only for hosts named ${token.nodes.join(' or ')}, not for ${host.node}: choose such a name with --node`;
    return { outcome: 'refused', message, isEnrolled: false };
  }
  const owner = isSameHost ? undefined : nodeWithKey(state, host.publicKey);
  if (owner !== undefined) return { outcome: 'keyInUse', node: owner };
  // A host with a revoked key replaces all its tokens, so it does not matter who has those tokens now.
  const isRevoked = state.revokedKeys.has(host.publicKey);
  const message =
    (isSameHost ? roleProblem(row, host) : nameProblem(state, host.node, token!)) ??
    siteProblem(state, token?.site, host.node) ??
    (isRevoked ? null : secretProblem(state, host));
  if (message !== null) {
    const isTemporary = !isSameHost && !isRevoked && mustWaitToReplace(state, host.node, token!);
    return { outcome: 'refused', message, isEnrolled: false, ...(isTemporary && { isTemporary }) };
  }
  // Check for a revoked key last, because that response makes the host delete its secrets.
  return isRevoked ? { outcome: 'keyRevoked' } : null;
}

/**
 * Whether the agent of a removed host, which has a valid join token, may enroll again by itself. It may not if
 * another host has its name, or if an operator has removed it since the token was created.
 */
export function mayReturn(state: State, { host, joinSecretHash }: Applicant): boolean {
  if (state.enrolledNodes.has(host.node)) return false;
  const [, removedWallMs = 0] = state.revokedNames.get(host.node)?.split(removedAt) ?? [];
  return state.joinTokens.get(joinTokenId(joinSecretHash))!.createdWallMs > Number(removedWallMs);
}

/**
 * Returns why a host may not fetch the gossip keys, or null if it is a client agent or server that is
 * enrolled with this public key.
 */
export function rejoinRefusalOf(
  { revokedKeys, enrolledNodes }: Readonly<EnrollmentState>,
  { node, publicKey }: Pick<EnrollingHost, 'node' | 'publicKey'>,
): RejoinRefusal | null {
  if (revokedKeys.has(publicKey)) return 'removed';
  const row = enrolledNodes.get(node);
  // A client agent that has become a remote agent may have kept its old certificate.
  return row?.publicKey === publicKey && row.role !== 'remote' ? null : 'notEnrolled';
}

/**
 * Returns why a host may not use the remote port, or null if it is enrolled as a remote agent with this
 * public key and site.
 */
export function remoteRefusalOf(
  { revokedKeys, enrolledNodes }: Readonly<EnrollmentState>,
  { node, publicKey }: Pick<EnrollingHost, 'node' | 'publicKey'>,
  site: string | undefined,
): RejoinRefusal | null {
  if (revokedKeys.has(publicKey)) return 'removed';
  const row = enrolledNodes.get(node);
  return row?.publicKey === publicKey && row.role === 'remote' && row.site === site ? null : 'notEnrolled';
}

/**
 * Whether a client agent with a valid certificate of the CA may be enrolled again without a join token. The
 * servers remember every key that they have signed, as enrolled or as revoked. So an unknown key was enrolled
 * in a time that the servers have lost, such as after the backup from which they were restored. That
 * conclusion is wrong once old revoked keys have been forgotten. The leader also asks `isReadmissionOpen`.
 */
export function mayReadmit(state: State, host: EnrollingHost): boolean {
  return host.role === 'client' && isLost(state, host);
}

/**
 * Like `mayReadmit`, for a remote agent whose certificate states `site`. It is also true for a
 * known host whose certificate is newer and states another role or site.
 */
export function mayReadmitRemote(
  state: State,
  { host, site, issuedWallMs }: { host: EnrollingHost; site?: string | undefined; issuedWallMs: number },
): boolean {
  if (siteProblem(state, site, host.node) !== null) return false;
  const row = state.enrolledNodes.get(host.node);
  if (row?.publicKey !== host.publicKey) return isLost(state, host);
  if (row.role === 'server' || (row.role === 'remote' && row.site === site)) return false;
  const enrolledWallMs = state.acl.tokens.get(row.accessorIds.agent)?.createdWallMs;
  return enrolledWallMs !== undefined && enrolledWallMs < issuedWallMs && secretProblem(state, host) === null;
}

function isLost(state: State, host: EnrollingHost): boolean {
  const { enrolledNodes, revokedKeys, catalog, servers } = state;
  if (revokedKeys.has(host.publicKey) || revokedKeys.size >= revokedKeysMax) return false;
  if (state.revokedNames.has(host.node)) return false;
  if (siteNamed(state, host.node) !== undefined) return false;
  if (enrolledNodes.size >= enrolledNodesMax || secretProblem(state, host) !== null) return false;
  const [namesake] = enrolledNodes.where('node', host.node);
  if (namesake !== undefined || nodeWithKey(state, host.publicKey) !== undefined) return false;
  // The catalog may have the host already, because gossip can report the host before the host asks to rejoin.
  const row = catalog.node(host.node);
  return row === undefined || !(row.external || servers.has(row.id));
}

function nodeWithKey({ enrolledNodes }: State, publicKey: string): string | undefined {
  return enrolledNodes.where('publicKey', publicKey).next().value?.node;
}

function tokenProblem(state: State, applicant: Applicant, nowWallMs: number): string | null {
  const token = state.joinTokens.get(joinTokenId(applicant.joinSecretHash));
  if (token?.secretHash !== applicant.joinSecretHash)
    return `the servers do not know this join token: ${newToken}`;
  if (token.role !== applicant.host.role) return `this join token is for the role ${token.role}`;
  switch (joinTokenState(token, nowWallMs)) {
    case 'valid':
      return null;
    case 'revoked':
      return `the join token was revoked: ${newToken}`;
    case 'expired':
      return `the join token expired at ${new Date(token.expiresWallMs).toISOString().slice(0, 19)}Z: ${newToken}`;
    case 'used':
      if (isRepetition(state, applicant)) return null;
      return `the join token is used up (it was for ${token.usesMax === 1 ? 'one host' : `${token.usesMax} hosts`}): ${newToken}`;
  }
}

/** A client agent can become a remote agent, and the reverse. Both keep their node. */
function roleProblem({ node, role }: EnrollingHost, host: EnrollingHost): string | null {
  if ((role === 'server') === (host.role === 'server')) return null;
  return `this host is enrolled as a ${roleText(role)}, and the token is for a ${roleText(host.role)}: to change that, stop its agent and run \`rollcall force-leave ${node}\` on a server first`;
}

/**
 * Returns an error if one of the host's token secrets already belongs to someone else's token, which
 * enrolling would replace.
 */
function secretProblem({ acl }: State, { node, secretHashes }: EnrollingHost): string | null {
  const isForeign = (hash: string) => {
    const token = acl.tokens.get(acl.accessors.get(hash) ?? '');
    return token !== undefined && token.enrolled?.node !== node;
  };
  if (!Object.values(secretHashes).some(isForeign)) return null;
  return 'a token of this host belongs to another node: delete the copied *.token files in the configuration directory';
}
