/** Join tokens, enrolled nodes and the keys of removed ones. The key of the CA is not here, so no snapshot has it. */

import { z } from 'zod';
import type { Refusal } from '../../../proto/enrollment/exchange.ts';
import { joinTokenId } from '../../../proto/enrollment/join-token.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import {
  type EnrolledNode,
  enrolledNode,
  type InitialEnrollment,
  type JoinTokenDraft,
  joinTokenRow,
  listedHostsMax,
  type RevokedHosts,
} from '../../../proto/schema/rpc/enrollment.ts';
import { type AclState, removeToken } from '../acl/state.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import type { ProblemsState } from '../problems/state.ts';
import { applyRetire } from '../problems/table.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { defineTable, type RestoreContext } from '../table.ts';
import type { NodeExitsState } from '../tables/node-exits.ts';
import { type Applicant, isRepetition, joinTokenState, refusalOf } from './rules.ts';
import { type EnrollmentState, ensureReadPolicy, putEnrolledNode, revokeNode } from './state.ts';

type TableChange = Change<EnrollmentState & ProblemsState & NodeExitsState & { acl: AclState }>;

/** What the leader adds for the tokens of a host. */
export interface TokenFields extends Pick<EnrolledNode, 'accessorIds'> {
  readonly datacenter: string;
}

export const enrollmentTable = defineTable({
  name: 'enrollment',
  empty: (): EnrollmentState => ({
    caFingerprint: '',
    joinTokens: new Map(),
    enrolledNodes: new Map(),
    revokedKeys: new Map(),
    revokedNames: new Set(),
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
      schema: z.string(),
      save: ({ revokedNames }) => revokedNames,
      load: ({ revokedNames }, name) => revokedNames.add(name),
    },
  },
  restore: restoreEnrollment,
  commands: {
    'enrollment.init': { level: 1, version: 1, apply: applyInit },
    'enrollment.enroll': { level: 1, version: 1, apply: applyEnroll },
    'enrollment.admit': { level: 1, version: 1, apply: applyAdmit },
    'joinToken.create': { level: 1, version: 1, apply: applyTokenCreate },
    'joinToken.revoke': { level: 1, version: 1, apply: applyTokenRevoke },
  },
  onEvent: onNodeEvent,
});

/**
 * Hosts that have enrolled since the snapshot stay, and removed ones stay removed. The join tokens and hosts of another CA get no
 * rights here: a new cluster is the way to lock out the thief of a server.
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
    state.enrolledNodes = new Map(rows.filter(([, row]) => !state.revokedKeys.has(row.publicKey)));
    for (const name of saved.revokedNames)
      if (!state.enrolledNodes.has(name) && catalogBefore.node(name) === undefined)
        state.revokedNames.add(name);
  }
  for (const token of [...acl.tokens.values()]) {
    if (token.enrolled === undefined) continue;
    const { node, purpose } = token.enrolled;
    if (state.enrolledNodes.get(node)?.accessorIds[purpose] !== token.accessorId) removeToken(acl, token);
  }
  // Removing a token also removes the entry of a newer one with the same secret.
  for (const token of acl.tokens.values())
    if (token.enrolled) acl.accessors.set(token.secretHash, token.accessorId);
  if (state.caFingerprint === '') return;
  ensureReadPolicy(change);
  acl.bootstrapIndex ||= change.index;
}

/** Runs once in the life of a cluster, so that tokens that were deleted later do not return. */
function applyInit(change: TableChange, body: InitialEnrollment & TokenFields): ApplyResult {
  const { state } = change;
  if (state.caFingerprint !== '') return unchanged;
  state.caFingerprint = body.caFingerprint;
  // Otherwise anybody could get a management token with `acl bootstrap`.
  state.acl.bootstrapIndex ||= change.index;
  const { host, accessorIds, datacenter } = body;
  putEnrolledNode(change, { ...host, accessorIds, joinTokenId: '', isReplaceable: false }, datacenter);
  for (const token of body.joinTokens) applyTokenCreate(change, { token });
  return {};
}

function applyEnroll(
  change: TableChange,
  body: Applicant & TokenFields,
): ApplyResult<{ refusal: Refusal | null }> {
  const { state } = change;
  const refusal = refusalOf(state, body, change.wallMs);
  if (refusal !== null) return { refusal };
  const { host, accessorIds, datacenter } = body;
  const id = joinTokenId(body.joinSecretHash);
  const token = state.joinTokens.get(id)!;
  if (!isRepetition(state, body)) state.joinTokens.set(id, { ...token, uses: token.uses + 1 });
  putEnrolledNode(change, { ...host, accessorIds, joinTokenId: id, isReplaceable: false }, datacenter);
  change.emit({
    Kind: 'node.enrolled',
    Node: host.node,
    Output: `enrolled as a ${host.role} with the join token ${id}`,
    Cause: 'join',
    Evidence: { Role: host.role, JoinToken: id },
  });
  for (const row of state.enrolledNodes.values()) {
    if (state.enrolledNodes.size <= sharedLimits.enrolled_nodes.max) break;
    if (row.isReplaceable) revokeNode(change, row.node);
  }
  return { refusal: null };
}

function applyTokenCreate(change: TableChange, { token }: { token: JoinTokenDraft }): ApplyResult {
  const { joinTokens, enrolledNodes } = change.state;
  const id = joinTokenId(token.secretHash);
  if (joinTokens.has(id)) return unchanged;
  // Tokens that no longer work stay until their place is needed, so that a host is told why.
  if (joinTokens.size >= sharedLimits.join_tokens.max) {
    const unusable = [...joinTokens].filter(([, row]) => joinTokenState(row, change.wallMs) !== 'valid');
    // The list of tokens is the only one that has hosts that never started.
    const withHosts = new Set([...enrolledNodes.values()].map((row) => row.joinTokenId));
    const ended = unusable.find(([other]) => !withHosts.has(other)) ?? unusable[0];
    if (ended === undefined) return tooMany(sharedLimits.join_tokens);
    joinTokens.delete(ended[0]);
  }
  joinTokens.set(id, { ...token, uses: 0, isRevoked: false });
  return {};
}

/** `withHosts` also removes the hosts that have enrolled with it, except for servers: without them the cluster may have no quorum. */
function applyTokenRevoke(
  change: TableChange,
  { id, withHosts }: { id: string; withHosts?: boolean },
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
  return { revoked: revoked.slice(0, listedHostsMax), revokedCount: revoked.length, servers };
}

/** An agent with a token for the name of a removed node has called. */
function applyAdmit({ state }: TableChange, { node }: { node: string }): ApplyResult {
  return state.revokedNames.delete(node) ? {} : unchanged;
}

/**
 * Only `rollcall leave` on the host and `node.retire` revoke. Gossip never does: any member can say that a failed node has left.
 * This table gets events before the table of problems, which then forgets `retiringNodes`.
 */
function onNodeEvent(change: TableChange, { Kind, Node, Cause }: HealthEvent): boolean {
  const { state, catalog } = change;
  const row = state.enrolledNodes.get(Node);
  if (row === undefined || !Kind.startsWith('node.')) return false;
  const node = catalog.node(Node);
  const hasLeft = Kind === 'node.left' && node?.state === 'left';
  // A server that is still in Raft was not allowed to leave, and was only shut down after that.
  if (hasLeft && state.retiringNodes.has(Node) && !state.servers.has(node.id))
    return revokeNode(change, Node);
  if (Kind === 'node.retired' && Cause === 'operator') return revokeNode(change, Node);
  if (!hasLeft && node?.state !== 'alive') return false;
  const isReplaceable = hasLeft && row.role === 'client' && node?.settings?.missingAfterMs === null;
  if (isReplaceable === row.isReplaceable) return false;
  state.enrolledNodes.set(Node, { ...row, isReplaceable });
  return true;
}
