/** Records absences that gossip observed while there was no leader. */
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { Body, Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';
import type { State } from '../state.ts';
import { putCheck } from './checks.ts';
import { failedOutput } from './nodes.ts';
import { putService } from './services.ts';

/** Observers can notice the same failure this far apart, in milliseconds. */
const spreadMs = 6_000;
/** Number of exits per node whose times are stored. */
const endsMax = 16;

/** Whether the event log already has an exit of this node between the two times, in Unix milliseconds of the leader's clock. */
export function isExitRecorded(
  { nodeExits }: Pick<State, 'nodeExits'>,
  node: string,
  { goneMs, returnedMs }: { readonly goneMs: number; readonly returnedMs: number },
): boolean {
  const endedMs = nodeExits.get(node)?.endedMs ?? [];
  return endedMs.some((timeMs) => timeMs >= goneMs - spreadMs && timeMs <= returnedMs + spreadMs);
}

/** Stores how the node failed or left. `timeMs` is in Unix milliseconds. */
export function recordExit({ state }: Change, { life, name }: NodeRow, offset: number, timeMs: number): void {
  const earlierMs = state.nodeExits.get(name)?.endedMs ?? [];
  const endedMs = [timeMs, ...earlierMs].slice(0, endsMax);
  state.nodeExits.set(name, { life, offset, elapsedMs: state.elapsedMs, endedMs });
}

/**
 * The node is alive now and was alive under the last leader. Writes both missing events, with their original
 * times.
 */
export function applyNodeAbsence(change: Change, body: Body<'node.absence'>): ApplyResult {
  const row = change.catalog.node(body.node);
  if (row === undefined || row.external || row.id !== body.nodeId || row.state !== 'alive') return {};
  if (isExitRecorded(change.state, row.name, body)) return {};
  const { life, name: Node } = row;
  const { state } = body;
  const offset = change.emit({
    Kind: `node.${state}`,
    ObservedAt: new Date(body.goneMs).toISOString(),
    Node,
    From: 'alive',
    To: state,
    Output: state === 'failed' ? failedOutput : '',
    Cause: 'late',
    Evidence: body.evidence,
    Life: life,
  });
  recordExit(change, row, offset, body.goneMs);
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
