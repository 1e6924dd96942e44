/** Commands that the leader proposes from gossip. They have no effect if the node has rejoined since. */
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { Body, Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';
import { recordExit } from './absences.ts';
import {
  deleteNode,
  failedOutput,
  leftOutput,
  rejoinNode,
  updateSerfHealth,
  upsertAgentNode,
} from './nodes.ts';

export function applyNodeAlive(change: Change, body: Body<'node.alive'>): ApplyResult {
  const { identity } = body;
  const known = change.catalog.node(identity.node);
  // Gossip does not have these fields, and the agent may have written them since this command was proposed.
  const ofAgent = known?.id === identity.nodeId && !known.external ? known : identity;
  const admitted = upsertAgentNode(change, {
    ...identity,
    taggedAddresses: ofAgent.taggedAddresses ?? {},
    meta: ofAgent.meta ?? {},
  });
  if ('error' in admitted) return admitted;
  const row = admitted.state === 'alive' ? admitted : rejoinNode(change, admitted);
  if (row.incarnation !== body.incarnation) change.catalog.noteIncarnation(row.name, body.incarnation);
  return {};
}

export function applyNodeFailed(change: Change, body: Body<'node.failed'>): ApplyResult {
  const row = rowInLife(change, body);
  if (row?.state !== 'alive') return {};
  change.catalog.putNode({ ...row, state: 'failed', modifyIndex: change.index });
  updateSerfHealth(change, row.name, 'critical', failedOutput);
  const { observedMs } = body;
  const offset = change.emit({
    Kind: 'node.failed',
    ...(observedMs !== undefined && { ObservedAt: new Date(observedMs).toISOString() }),
    Node: row.name,
    From: row.state,
    To: 'failed',
    Output: failedOutput,
    Cause: observedMs === undefined ? 'probe' : 'late',
    Evidence: body.evidence,
    Life: row.life,
  });
  recordExit(change, row, offset, observedMs ?? change.timeMs);
  return {};
}

/** A server keeps its services and checks, because it remains a voter and will return. Other nodes lose theirs. */
export function applyNodeLeft(change: Change, body: Body<'node.left'>): ApplyResult {
  const row = rowInLife(change, body);
  if (row === undefined || row.state === 'left') return {};
  change.catalog.putNode({ ...row, state: 'left', modifyIndex: change.index });
  if (change.state.servers.has(row.id)) updateSerfHealth(change, row.name, 'critical', leftOutput);
  else change.catalog.clearNode(row.name, change.index);
  const { observedMs } = body;
  const offset = change.emit({
    Kind: 'node.left',
    ...(observedMs !== undefined && { ObservedAt: new Date(observedMs).toISOString() }),
    Node: row.name,
    From: row.state,
    To: 'left',
    Cause: observedMs === undefined ? body.cause : 'late',
    Life: row.life,
  });
  recordExit(change, row, offset, observedMs ?? change.timeMs);
  return {};
}

export function applyNodeReap(change: Change, body: Body<'node.reap'>): ApplyResult {
  const row = rowInLife(change, body);
  if (row === undefined || row.state === 'alive' || change.state.servers.has(row.id)) return {};
  deleteNode(change, row, 'reap');
  return {};
}

export function applyNodeEvidence(change: Change, body: Body<'node.evidence'>): ApplyResult {
  const ending = change.state.nodeExits.get(body.node);
  if (ending?.life !== body.life) return {};
  change.emit({
    Kind: 'node.evidence',
    Node: body.node,
    Evidence: body.evidence,
    Ref: ending.offset,
    Life: body.life,
  });
  return {};
}

function rowInLife(change: Change, of: { node: string; life: number }): NodeRow | undefined {
  const row = change.catalog.node(of.node);
  return row === undefined || row.external || row.life !== of.life ? undefined : row;
}
