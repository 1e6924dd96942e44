/**
 * The state machine's table for join tokens, enrolled nodes and the keys of removed nodes. The CA's private
 * key is not stored here, so it is never part of a snapshot.
 */

import * as z from 'zod';
import type { Refusal } from '../../../../proto/enrollment/exchange.ts';
import { joinTokenId, roleText } from '../../../../proto/enrollment/join-token.ts';
import { servicePatterns } from '../../../../proto/schema/api/allowed-services.ts';
import { listedHostsMax } from '../../../../proto/schema/api/join-tokens.ts';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import {
  type EnrolledNode,
  enrolledNode,
  enrollingHost,
  type InitialEnrollment,
  type JoinTokenDraft,
  joinTokenDraft,
  joinTokenRow,
  type RevokedHosts,
  siteName,
} from '../../../../proto/schema/rpc/enrollment.ts';
import { type AclState, removeToken } from '../acl/state.ts';
import type { MaintenanceLimitsState } from '../catalog/maintenance-limits.ts';
import type { NodeExitsState } from '../catalog/node-exits.ts';
import type { Change } from '../change.ts';
import { EnrolledNodes } from '../enrolled-nodes.ts';
import { withMovedTimes } from '../move-times.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { forgetInstances, hostsOfRemovedInstances } from '../problems/forget-instances.ts';
import type { ProblemsState } from '../problems/state.ts';
import { enrolledNodesMax, sharedLimits, tooMany } from '../shared-limits.ts';
import type { SilencesState } from '../silences/table.ts';
import { commandList, defineTable, type RestoreContext } from '../table.ts';
import { mayEvict } from './host-names.ts';
import { applyServices, removeForbiddenServices, servicesBody } from './limit-services.ts';
import {
  applyForget,
  applyRetire,
  applyRevokeName,
  forgetBody,
  retireBody,
  revokeNameBody,
} from './retire-node.ts';
import {
  type Applicant,
  isRepetition,
  joinTokenState,
  limitsOfApplicant,
  mayReadmit,
  mayReadmitRemote,
  refusalOf,
} from './rules.ts';
import { type EnrollmentState, ensureReadPolicy, putEnrolledNode, revokeNode } from './state.ts';

type TableChange = Change<
  EnrollmentState &
    MaintenanceLimitsState &
    SilencesState &
    ProblemsState &
    NodeExitsState & { acl: AclState }
>;

/** The fields that the leader adds to an enrollment command, from which the host's ACL tokens are created. */
const tokenFields = z.object({ accessorIds: enrolledNode.shape.accessorIds, datacenter: boundedName });

type TokenFields = z.infer<typeof tokenFields>;
type Readmission = TokenFields & Pick<Applicant, 'host'> & Pick<EnrolledNode, 'services' | 'site'>;

const gossipHost = enrollingHost.extend({ role: z.enum(['client', 'server']) });
const remoteHost = enrollingHost.extend({ role: z.literal('remote') });

const initBody = tokenFields.extend({
  host: gossipHost,
  caFingerprint: boundedName,
  joinTokens: commandList(joinTokenDraft),
});
const enrollBody = tokenFields.extend({ host: enrollingHost, joinSecretHash: boundedName });
const readmitBody = tokenFields.extend({ host: gossipHost, services: enrolledNode.shape.services });
const readmitRemoteBody = tokenFields.extend({
  host: remoteHost,
  services: servicePatterns,
  site: siteName.optional(),
  /** When the host's certificate was issued. */
  issuedWallMs: z.number(),
});
const admitBody = z.object({
  node: boundedName,
  /** The token with which the agent has called, or '' for a caller that needs none, such as a server. */
  accessorId: boundedName,
});
const tokenCreateBody = z.object({ token: joinTokenDraft });
const tokenRevokeBody = z.object({ id: boundedName, withHosts: z.boolean().optional() });

export const enrollmentTable = defineTable({
  name: 'enrollment',
  empty: (): EnrollmentState => ({
    caFingerprint: '',
    joinTokens: new Map(),
    enrolledNodes: new EnrolledNodes(),
    revokedKeys: new Map(),
    revokedNames: new Map(),
  }),
  records: {
    caFingerprint: {
      schema: z.string(),
      save: ({ caFingerprint }) => (caFingerprint === '' ? [] : [caFingerprint]),
      load(state, fingerprint) {
        state.caFingerprint = fingerprint;
      },
    },
    joinToken: {
      schema: joinTokenRow,
      save: ({ joinTokens }) => joinTokens.values(),
      load: ({ joinTokens }, row) => joinTokens.set(joinTokenId(row.secretHash), row),
    },
    enrolledNode: {
      schema: enrolledNode,
      save: ({ enrolledNodes }) => enrolledNodes.values(),
      load: ({ enrolledNodes }, row) => enrolledNodes.set(row.node, row),
    },
    revokedKey: {
      schema: z.tuple([z.string(), z.string()]),
      save: ({ revokedKeys }) => revokedKeys,
      load: ({ revokedKeys }, row) => revokedKeys.set(...row),
    },
    revokedName: {
      schema: z.tuple([z.string(), z.string()]),
      save: ({ revokedNames }) => revokedNames,
      load: ({ revokedNames }, row) => revokedNames.set(...row),
    },
  },
  restore: restoreEnrollment,
  onClockStep({ joinTokens }, { stepOf }) {
    for (const [id, row] of joinTokens)
      joinTokens.set(
        id,
        withMovedTimes(row, () => stepOf(row.createdWallMs), { createdWallMs: true, expiresWallMs: true }),
      );
  },
  commands: {
    'node.retire': { schema: retireBody, apply: applyRetire },
    'node.forget': { schema: forgetBody, apply: applyForget },
    'enrollment.init': { schema: initBody, apply: applyInit },
    'enrollment.enroll': { schema: enrollBody, apply: applyEnroll },
    'enrollment.readmit': { schema: readmitBody, apply: applyReadmit },
    'enrollment.admit': { schema: admitBody, apply: applyAdmit },
    'enrollment.services': { schema: servicesBody, apply: applyServices },
    'joinToken.create': { schema: tokenCreateBody, apply: applyTokenCreate },
    'joinToken.revoke': { schema: tokenRevokeBody, apply: applyTokenRevoke },
    'enrollment.revokeName': { schema: revokeNameBody, apply: applyRevokeName },
    'enrollment.readmitRemote': { schema: readmitRemoteBody, apply: applyReadmitRemote },
  },
  onEvent: onNodeEvent,
});

/**
 * Merges the enrollment state of a restored snapshot. Hosts that enrolled after the snapshot stay enrolled,
 * and removed hosts stay removed. Join tokens and hosts from a snapshot with another CA get no access,
 * because creating a new cluster is how operators lock out someone who has stolen a server.
 */
function restoreEnrollment(
  change: TableChange,
  saved: EnrollmentState,
  { catalogBefore }: RestoreContext,
): void {
  const { state } = change;
  const { acl } = state;
  if (saved.caFingerprint === state.caFingerprint) {
    state.joinTokens = new Map([...saved.joinTokens, ...state.joinTokens]);
    state.revokedKeys = new Map([...saved.revokedKeys, ...state.revokedKeys]);
    const rows = [...saved.enrolledNodes, ...state.enrolledNodes];
    state.enrolledNodes = new EnrolledNodes(rows.filter(([, row]) => !state.revokedKeys.has(row.publicKey)));
    for (const [name, tokenId] of saved.revokedNames)
      if (!state.enrolledNodes.has(name) && catalogBefore.node(name) === undefined)
        state.revokedNames.set(name, tokenId);
  }
  for (const token of [...acl.tokens.values()]) {
    if (token.enrolled === undefined) continue;
    const { node, purpose } = token.enrolled;
    if (state.enrolledNodes.get(node)?.accessorIds[purpose] !== token.accessorId) removeToken(acl, token);
  }
  // Rebuild the lookup by secret, because removing an old token above also removes the entry of a newer token
  // with the same secret.
  for (const token of acl.tokens.values())
    if (token.enrolled) acl.accessors.set(token.secretHash, token.accessorId);
  if (state.caFingerprint === '') return;
  ensureReadPolicy(change);
  acl.bootstrapIndex ||= change.index;
}

/**
 * Stores the CA fingerprint, first host and join tokens that `rollcall init` prepared. This takes effect only
 * once per cluster, so that tokens that were deleted later do not come back.
 */
function applyInit(change: TableChange, body: TokenFields & InitialEnrollment): ApplyResult {
  const { state } = change;
  if (state.caFingerprint !== '') return unchanged;
  state.caFingerprint = body.caFingerprint;
  // Mark ACLs as bootstrapped. Otherwise anybody could obtain a management token with `acl bootstrap`.
  state.acl.bootstrapIndex ||= change.index;
  const { host, accessorIds, datacenter } = body;
  putEnrolledNode(change, { ...host, accessorIds, joinTokenId: '', isReplaceable: false }, datacenter);
  for (const token of body.joinTokens) applyTokenCreate(change, { token });
  return {};
}

function applyEnroll(
  change: TableChange,
  body: TokenFields & Applicant,
): ApplyResult<{ refusal: Refusal | null }> {
  const { state } = change;
  const refusal = refusalOf(state, body, change.wallMs);
  if (refusal !== null) return { refusal };
  const { host, accessorIds, datacenter } = body;
  const id = joinTokenId(body.joinSecretHash);
  const token = state.joinTokens.get(id)!;
  if (!isRepetition(state, body)) state.joinTokens.set(id, { ...token, uses: token.uses + 1 });
  const limits = limitsOfApplicant(state, body, token);
  const earlier = state.enrolledNodes.get(host.node);
  const isReplacement = earlier !== undefined && earlier.publicKey !== host.publicKey;
  putEnrolledNode(
    change,
    { ...host, accessorIds, joinTokenId: id, isReplaceable: false, ...limits },
    datacenter,
  );
  // The node must keep counting as failed or stopped until the new agent starts.
  if (isReplacement && token.mayReplace) state.revokedNames.delete(host.node);
  if (limits.services !== undefined) removeForbiddenServices(change, host.node);
  change.emit({
    Kind: 'node.enrolled',
    Node: host.node,
    Output: `enrolled as a ${roleText(host.role, limits.site)} with the join token ${id}${isReplacement ? ', and replaced the earlier host of that name' : ''}`,
    Cause: 'join',
    Evidence: { Role: host.role, JoinToken: id, ...(limits.site && { Site: limits.site }) },
  });
  for (const row of state.enrolledNodes.values()) {
    if (state.enrolledNodes.size <= enrolledNodesMax) break;
    if (mayEvict(token, row)) revokeNode(change, row.node);
  }
  return { refusal: null };
}

/** Enrolls a client agent again whose enrollment the servers have lost; see `mayReadmit`. */
function applyReadmit(change: TableChange, body: Readmission): ApplyResult {
  return mayReadmit(change.state, body.host) ? readmit(change, body) : unchanged;
}

/** Enrolls a remote agent again with the site and services of its certificate; see `mayReadmitRemote`. */
function applyReadmitRemote(change: TableChange, body: z.infer<typeof readmitRemoteBody>): ApplyResult {
  if (!mayReadmitRemote(change.state, body)) return unchanged;
  readmit(change, body);
  removeForbiddenServices(change, body.host.node);
  return {};
}

function readmit(change: TableChange, body: Readmission): ApplyResult {
  const { host, accessorIds, datacenter, services, site } = body;
  const limits = { ...(services && { services }), ...(site && { site }) };
  putEnrolledNode(
    change,
    { ...host, accessorIds, joinTokenId: '', isReplaceable: false, ...limits },
    datacenter,
  );
  change.emit({
    Kind: 'node.enrolled',
    Node: host.node,
    Output:
      'enrolled again by its certificate, because the servers were restored to a time before its enrollment',
    Cause: 'join',
    Evidence: { Role: host.role, JoinToken: '', ...(site && { Site: site }) },
  });
  return {};
}

function applyTokenCreate(change: TableChange, { token }: { token: JoinTokenDraft }): ApplyResult {
  const { joinTokens, enrolledNodes } = change.state;
  const id = joinTokenId(token.secretHash);
  if (joinTokens.has(id)) return unchanged;
  // Expired, revoked and used-up tokens are deleted only when the limit is reached, so that a host that tries
  // one is told why it no longer works.
  if (joinTokens.size >= sharedLimits.join_tokens.max) {
    const unusable = [...joinTokens].filter(([, row]) => joinTokenState(row, change.wallMs) !== 'valid');
    // Prefer to delete a token that has no enrolled hosts, because the list of join tokens is the only place
    // that shows hosts that enrolled but never started.
    const withHosts = new Set([...enrolledNodes.values()].map((row) => row.joinTokenId));
    const ended = unusable.find(([other]) => !withHosts.has(other)) ?? unusable[0];
    if (ended === undefined) return tooMany(sharedLimits.join_tokens);
    joinTokens.delete(ended[0]);
  }
  joinTokens.set(id, { ...token, uses: 0, isRevoked: false, createdWallMs: change.wallMs });
  return {};
}

/**
 * Revokes a join token. With `withHosts`, also removes the hosts that enrolled with it, except servers,
 * because the cluster could lose its quorum without them.
 */
function applyTokenRevoke(
  change: TableChange,
  { id, withHosts }: z.infer<typeof tokenRevokeBody>,
): ApplyResult<RevokedHosts> {
  const { state, catalog } = change;
  const token = state.joinTokens.get(id);
  if (token === undefined)
    return reject('NOT_FOUND', 'there is no join token with this id: see `rollcall join-token list`');
  state.joinTokens.set(id, { ...token, isRevoked: true });
  const revoked: string[] = [];
  const servers: string[] = [];
  for (const { node, joinTokenId } of withHosts ? [...state.enrolledNodes.values()] : []) {
    if (joinTokenId !== id) continue;
    const isServer = state.servers.has(catalog.node(node)?.id ?? '');
    if (!isServer) applyRetire(change, { node, isLeaving: false, evenIfAlive: true });
    (isServer ? servers : revoked).push(node);
  }
  // A host that has left for good is no longer enrolled, but its deregistered instances still count as
  // failed.
  for (const node of withHosts ? hostsOfRemovedInstances(state) : [])
    if (state.revokedNames.get(node) === id && !state.enrolledNodes.has(node))
      forgetInstances(change, node, () => true);
  return { revoked: revoked.slice(0, listedHostsMax), revokedCount: revoked.length, servers };
}

/**
 * Allows the name of a removed node again, after an agent with a valid token for that name has called the
 * servers.
 */
function applyAdmit({ state }: TableChange, { node, accessorId }: z.infer<typeof admitBody>): ApplyResult {
  // A call that was authorized before the revocation must not undo the revocation.
  if (accessorId !== '' && !state.acl.tokens.has(accessorId))
    return reject('PERMISSION_DENIED', `Permission denied: ${node} was removed from the cluster`);
  return state.revokedNames.delete(node) ? {} : unchanged;
}

/**
 * Revokes a node's enrollment when the node is removed for good. Only `rollcall leave` on the host and the
 * Raft command `node.retire` remove a node for good. A leave that is only reported by gossip does not,
 * because any gossip member can claim that a failed node has left.
 *
 * This table must handle each event before the problems table does, because it reads `retiringNodes`, from
 * which the problems table removes the node.
 */
function onNodeEvent(change: TableChange, { Kind, Node, Cause }: HealthEvent): boolean {
  const { state, catalog } = change;
  const row = state.enrolledNodes.get(Node);
  if (row === undefined || !Kind.startsWith('node.')) return false;
  const node = catalog.node(Node);
  const hasLeft = Kind === 'node.left' && node?.state === 'left';
  // A node that has asked to leave for good is revoked once it has left. The exception is a server that is
  // still in the Raft configuration: its request to leave was refused, and it was merely shut down
  // afterwards.
  if (hasLeft && state.retiringNodes.has(Node) && !state.servers.has(node.id))
    return revokeNode(change, Node);
  if (Kind === 'node.retired' && Cause === 'operator') return revokeNode(change, Node);
  if (!hasLeft && node?.state !== 'alive') return false;
  // A host whose leave is unconfirmed is expected back, and keeps its name.
  const isReplaceable =
    hasLeft &&
    row.role !== 'server' &&
    node?.settings?.missingAfterMs === null &&
    !state.absentNodes.has(Node);
  if (isReplaceable === row.isReplaceable) return false;
  state.enrolledNodes.set(Node, { ...row, isReplaceable });
  return true;
}
