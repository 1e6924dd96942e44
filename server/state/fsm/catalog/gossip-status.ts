/**
 * The commands with which the leader logs that a node is alive, has failed, has left or is reaped. A command
 * that names a `life` has no effect if the node has returned since the leader proposed the command.
 */

import * as z from 'zod';
import { boundedName, unixMs } from '../../../../proto/schema/bounded.ts';
import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import type { WireBody } from '../../../../proto/schema/command.ts';
import { agentIdentity } from '../../../../proto/schema/journal.ts';
import type { Change } from '../change.ts';
import { type Estimate, estimate, estimateFields, keptEstimate } from '../estimates.ts';
import { ruleOf } from '../former-rules.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { expectBack, unconfirmedLeaveText } from '../problems/nodes.ts';
import type { ProblemsState } from '../problems/state.ts';
import { count, eventEvidence } from '../table.ts';
import { cascadeOf, clearNode } from './listed-rows.ts';
import { failureFields } from './node-event-fields.ts';
import { type NodeExitsState, notifyOnlyChecksOf, recordExit } from './node-exits.ts';
import type { RevokedNames } from './nodes.ts';
import {
  deleteNode,
  failedOutput,
  leftOutput,
  rejoinNode,
  updateSerfHealth,
  upsertAgentNode,
} from './nodes.ts';

export const nodeAliveBody = z.object({
  identity: agentIdentity,
  incarnation: count,
  evidence: eventEvidence.optional(),
  /** When the agent started again, if the servers had no leader then. In Unix milliseconds. */
  observedWallMs: unixMs.optional(),
});

/**
 * Adds a new member to the catalog, or marks a failed or left node as alive. `evidence` says why a returning
 * node was gone.
 */
export function applyNodeAlive(
  change: Change<RevokedNames & ProblemsState>,
  body: z.infer<typeof nodeAliveBody>,
): ApplyResult {
  const { identity } = body;
  const known = change.catalog.node(identity.node);
  // Keep the tagged addresses, metadata and settings from the catalog. Gossip does not carry them, and the
  // agent may have written them since this command was proposed.
  const ofAgent = known?.id === identity.nodeId && !known.external ? known : identity;
  const admitted = upsertAgentNode(
    change,
    {
      ...identity,
      taggedAddresses: ofAgent.taggedAddresses ?? {},
      meta: ofAgent.meta ?? {},
      settings: ofAgent.settings,
    },
    body,
  );
  if ('error' in admitted) return admitted;
  const row = admitted.state === 'alive' ? admitted : rejoinNode(change, admitted, body);
  if (row.incarnation !== body.incarnation) change.catalog.noteIncarnation(row.name, body.incarnation);
  return {};
}

export const nodeFailedBody = z.object({
  node: boundedName,
  life: count,
  evidence: eventEvidence,
  /**
   * When gossip detected the failure, if that was before this leader was elected. In Unix milliseconds of the
   * leader's clock.
   */
  observedWallMs: unixMs.optional(),
  /** When a server last heard from the node, if that is known. */
  contactWallMs: unixMs.optional(),
  /** Set if nobody saw the node go, because the servers were down. */
  estimate: estimate.optional(),
});

export function applyNodeFailed(
  change: Change<NodeExitsState>,
  body: z.infer<typeof nodeFailedBody>,
): ApplyResult {
  const row = rowInLife(change, body);
  if (row?.state !== 'alive') return unchanged;
  change.catalog.putNode({ ...row, state: 'failed', modifyIndex: change.index });
  const { observedWallMs, contactWallMs } = body;
  updateSerfHealth(change, row.name, 'critical', failedOutput, observedWallMs);
  const goneWallMs = observedWallMs ?? change.wallMs;
  const limits = silenceEstimate(change, body);
  const fields = failureFields(body.evidence, row.remote !== undefined);
  const offset = change.emit({
    Kind: 'node.failed',
    ...(observedWallMs !== undefined && { ObservedAt: new Date(observedWallMs).toISOString() }),
    ...estimateFields(limits, goneWallMs),
    Node: row.name,
    From: row.state,
    To: 'failed',
    Cause: observedWallMs === undefined ? 'probe' : 'late',
    ...fields,
    Life: row.life,
  });
  const { Reason, DeclaredBy } = fields.Evidence;
  recordExit(change, row, offset, {
    state: 'failed',
    goneWallMs,
    ...(limits && { estimate: limits }),
    ...(contactWallMs !== undefined && { contactWallMs }),
    // Evidence that no agent has declared comes from the pings that the servers have just sent.
    ...(Reason === 'refused' && { refusedWallMs: DeclaredBy === '' ? change.wallMs : goneWallMs }),
  });
  return {};
}

/** A host that nobody saw go is dated by the command, whose time is a little later than the leader's decision. */
export function silenceEstimate(
  { state, wallMs }: Change,
  body: z.infer<typeof nodeFailedBody>,
): Estimate | undefined {
  const given = ruleOf(state, keptEstimate)(body.estimate);
  return given && { ...given, latestWallMs: wallMs };
}

/**
 * Marks a node as left. A server keeps its services and checks, because the server remains a voter and will
 * return. Other nodes lose their services and checks.
 */
export function applyNodeLeft(
  change: Change<NodeExitsState & ProblemsState>,
  body: WireBody<'node.left'>,
): ApplyResult {
  const row = rowInLife(change, body);
  if (row === undefined || row.state === 'left') return unchanged;
  if (body.cause === 'leave') expectBack(change, row, body.isUnconfirmed);
  const notifyOnlyChecks = ruleOf(change.state, notifyOnlyChecksOf)(change, row.name);
  change.catalog.putNode({ ...row, state: 'left', modifyIndex: change.index });
  const { observedWallMs } = body;
  const ObservedAt = observedWallMs === undefined ? '' : new Date(observedWallMs).toISOString();
  if (change.state.servers.has(row.id))
    updateSerfHealth(change, row.name, 'critical', leftOutput, observedWallMs);
  else clearNode(change, row.name, true, cascadeOf({ ObservedAt }));
  const offset = change.emit({
    Kind: 'node.left',
    ObservedAt,
    Node: row.name,
    From: row.state,
    To: 'left',
    ...(body.isUnconfirmed && { Output: unconfirmedLeaveText(row.name, row) }),
    Cause: observedWallMs === undefined ? body.cause : 'late',
    Life: row.life,
  });
  const { services } = change.state.absentNodes.get(row.name) ?? {};
  ruleOf(change.state, recordExit)(
    change,
    row,
    offset,
    { state: 'left', goneWallMs: observedWallMs ?? change.wallMs },
    services,
    notifyOnlyChecks,
  );
  return {};
}

export function applyNodeReap(change: Change<ProblemsState>, body: WireBody<'node.reap'>): ApplyResult {
  const row = rowInLife(change, body);
  if (row === undefined || row.state === 'alive' || change.state.servers.has(row.id)) return unchanged;
  if (row.state === 'failed') expectBack(change, row);
  deleteNode(change, row, 'reap');
  return {};
}

function rowInLife(change: Change, of: { node: string; life: number }): NodeRow | undefined {
  const row = change.catalog.node(of.node);
  return row === undefined || row.external || row.life !== of.life ? undefined : row;
}
