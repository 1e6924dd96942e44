/** Records absences that gossip observed while there was no leader. */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { isExitRecorded, type NodeExitsState, recordExit, recordReturn } from '../tables/node-exits.ts';
import { putCheck } from './checks.ts';
import { failureFields } from './failure-fields.ts';
import { putService } from './services.ts';

/** Times are Unix milliseconds of the leader's clock. */
export interface NodeAbsence {
  readonly node: string;
  readonly nodeId: string;
  readonly state: 'failed' | 'left';
  readonly goneMs: number;
  readonly returnedMs: number;
  readonly evidence: HealthEvent['Evidence'];
}

/**
 * The node is alive now and was alive under the last leader. Writes both missing events, with their original
 * times.
 */
export function applyNodeAbsence(change: Change<NodeExitsState>, body: NodeAbsence): ApplyResult {
  const row = change.catalog.node(body.node);
  if (row === undefined || row.external || row.id !== body.nodeId || row.state !== 'alive') return unchanged;
  if (isExitRecorded(change.state, row.name, body)) return unchanged;
  const { life, name: Node } = row;
  const { state } = body;
  const offset = change.emit({
    Kind: `node.${state}`,
    ObservedAt: new Date(body.goneMs).toISOString(),
    Node,
    From: 'alive',
    To: state,
    Cause: 'late',
    ...(state === 'failed' && failureFields(body.evidence)),
    Life: life,
  });
  recordExit(change, row, offset, body.goneMs);
  recordReturn(change, Node, body.returnedMs);
  const services = change.catalog.servicesOf(Node);
  const checks = change.catalog.checksOf(Node);
  const losesRows = state === 'left' && !change.state.servers.has(row.id);
  if (losesRows) change.catalog.clearNode(Node, change.index);
  change.catalog.putNode({ ...row, life: life + 1, modifyIndex: change.index });
  const returned = { ObservedAt: new Date(body.returnedMs).toISOString(), Cause: 'late' } as const;
  change.emit({
    Kind: state === 'failed' ? 'node.recovered' : 'node.joined',
    Node,
    From: state,
    To: 'alive',
    Life: life + 1,
    ...returned,
  });
  if (!losesRows) return {};
  // Readers of the log drop the services and checks of a node that left. The agent has registered them again since.
  for (const service of services) putService(change, Node, service, returned);
  for (const check of checks) putCheck(change, check, returned, 'newest');
  return {};
}
