/**
 * Decides whether a host may enroll. The leader checks this before it proposes the command, and the state machine
 * checks again when it applies the command.
 */

import type { Refusal, RejoinRefusal } from '../../../proto/enrollment/exchange.ts';
import { joinTokenId } from '../../../proto/enrollment/join-token.ts';
import type { ApiJoinToken } from '../../../proto/schema/api/join-tokens.ts';
import type { EnrollingHost, JoinTokenRow } from '../../../proto/schema/rpc/enrollment.ts';
import type { AclState } from '../acl/state.ts';
import type { CoreState } from '../core-state.ts';
import type { ProblemsState } from '../problems/state.ts';
import { sharedLimits } from '../shared-limits.ts';
import { type EnrollmentState, revokedKeysMax } from './state.ts';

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
 * Whether this host has already enrolled with this join token. The host may be retrying after a lost response, so this
 * does not count as another use of the token.
 */
export function isRepetition(state: State, { host, joinSecretHash }: Applicant): boolean {
  const row = state.enrolledNodes.get(host.node);
  return row?.publicKey === host.publicKey && row.joinTokenId === joinTokenId(joinSecretHash);
}

/**
 * Returns the patterns for the services that the host may register after it has enrolled with `token`; undefined for any service. A host
 * that enrolls again keeps its list, unless it brings another join token that has a list.
 */
export function servicesOfApplicant(
  state: State,
  applicant: Applicant,
  token: JoinTokenRow,
): JoinTokenRow['services'] {
  const row = state.enrolledNodes.get(applicant.host.node);
  if (row?.publicKey !== applicant.host.publicKey) return token.services;
  return isRepetition(state, applicant) ? row.services : (token.services ?? row.services);
}

/**
 * Returns why the host may not enroll, or null if it may. If the host has no valid join token, the function takes
 * constant time and its answer reveals nothing about other nodes.
 */
export function refusalOf(state: State, applicant: Applicant, nowWallMs: number): Refusal | null {
  const { host } = applicant;
  const row = state.enrolledNodes.get(host.node);
  const isSameHost = row?.publicKey === host.publicKey;
  const unusable = tokenProblem(state, applicant, nowWallMs);
  if (unusable !== null)
    return { outcome: 'refused', message: unusable, isEnrolled: isSameHost && row.role === host.role };
  const owner = isSameHost ? undefined : nodeWithKey(state, host.publicKey);
  if (owner !== undefined) return { outcome: 'keyInUse', node: owner };
  // A host with a revoked key replaces all its tokens, so it does not matter who has those tokens now.
  const isRevoked = state.revokedKeys.has(host.publicKey);
  const message =
    (isSameHost ? roleProblem(row, host) : nameProblem(state, host)) ??
    (isRevoked ? null : secretProblem(state, host));
  if (message !== null) return { outcome: 'refused', message, isEnrolled: false };
  // Check for a revoked key last, because that response makes the host delete its secrets.
  return isRevoked ? { outcome: 'keyRevoked' } : null;
}

/** Returns why a host may not fetch the gossip keys, or null if its node is enrolled with this public key. */
export function rejoinRefusalOf(
  { revokedKeys, enrolledNodes }: Readonly<EnrollmentState>,
  { node, publicKey }: Pick<EnrollingHost, 'node' | 'publicKey'>,
): RejoinRefusal | null {
  if (revokedKeys.has(publicKey)) return 'removed';
  return enrolledNodes.get(node)?.publicKey === publicKey ? null : 'notEnrolled';
}

/**
 * Whether a client agent with a valid certificate of the CA may be enrolled again without a join token. The servers remember every key
 * that they have signed, as enrolled or as revoked. So an unknown key was enrolled in a time that the servers have lost, such as after
 * the backup from which they were restored. That conclusion is wrong once old revoked keys have been forgotten.
 */
export function mayReadmit(state: State, host: EnrollingHost): boolean {
  const { enrolledNodes, revokedKeys, catalog, servers } = state;
  if (host.role !== 'client' || revokedKeys.has(host.publicKey) || revokedKeys.size >= revokedKeysMax)
    return false;
  if (enrolledNodes.size >= sharedLimits.enrolled_nodes.max || secretProblem(state, host) !== null)
    return false;
  const lowerName = host.node.toLowerCase();
  for (const row of enrolledNodes.values())
    if (row.node.toLowerCase() === lowerName || row.publicKey === host.publicKey) return false;
  // The catalog may have the host already, because gossip can report the host before the host asks to rejoin.
  const row = catalog.node(host.node);
  return row === undefined || !(row.external || servers.has(row.id));
}

function nodeWithKey({ enrolledNodes }: State, publicKey: string): string | undefined {
  for (const row of enrolledNodes.values()) if (row.publicKey === publicKey) return row.node;
  return undefined;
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

function roleProblem({ node, role }: EnrollingHost, host: EnrollingHost): string | null {
  if (role === host.role) return null;
  return `this host is enrolled as a ${role}, and the token is for a ${host.role}: to change that, stop its agent and run \`rollcall force-leave ${node}\` on a server first`;
}

/**
 * Returns why the node name cannot be enrolled, or null. Names that differ only in case count as the same name, because
 * DNS ignores case.
 */
function nameProblem(state: State, { node }: EnrollingHost): string | null {
  const lowerName = node.toLowerCase();
  const isSame = (name: string) => name.toLowerCase() === lowerName;
  const taken = (name: string) =>
    `the node name ${name} is taken: choose another one with --node, or if that host is gone for good, run \`rollcall force-leave ${name}\` on a server first`;
  let hasRoom = state.enrolledNodes.size < sharedLimits.enrolled_nodes.max;
  for (const row of state.enrolledNodes.values()) {
    if (isSame(row.node) && !row.isReplaceable) return taken(row.node);
    hasRoom ||= row.isReplaceable;
  }
  for (const name of state.absentNodes.keys()) if (isSame(name)) return taken(name);
  for (const name of [...state.catalog.lookups.nodeName.nodes(lowerName).keys()].sort()) {
    const row = state.catalog.node(name)!;
    const owner = row.appliedAs === undefined ? 'a node without an agent' : `one of the ${row.appliedAs}`;
    if (row.external) return `${row.name} is the name of ${owner}: choose another one with --node`;
    if (row.state !== 'left') return taken(row.name);
  }
  return hasRoom
    ? null
    : `the cluster has ${sharedLimits.enrolled_nodes.max} enrolled nodes, which is the limit`;
}

/**
 * Returns an error if one of the host's token secrets already belongs to someone else's token, which enrolling would
 * replace.
 */
function secretProblem({ acl }: State, { node, secretHashes }: EnrollingHost): string | null {
  const isForeign = (hash: string) => {
    const token = acl.tokens.get(acl.accessors.get(hash) ?? '');
    return token !== undefined && token.enrolled?.node !== node;
  };
  if (!Object.values(secretHashes).some(isForeign)) return null;
  return 'a token of this host belongs to another node: delete the copied *.token files in the configuration directory';
}
