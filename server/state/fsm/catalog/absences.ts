/**
 * Adds an absence to the event log after it has ended. The agent reports such an absence if no leader noticed
 * it, as in a power cut.
 *
 * The log misses a reboot only within 3 seconds after the recovery of its host. Two absences may look like
 * one if the host was back for less than 5 seconds, or only while there was no leader. An orderly stop is
 * logged as a failure if the disk is full, or if its announcement is lost. While a host is cut off from a
 * majority of the servers, a shutdown does not show, and a restart may not, up to 10 seconds after the
 * repair. If members cannot confirm a suspicion, the failure is logged late: at the latest when the agent
 * runs again.
 */

import * as z from 'zod';
import { boundedName, unixMs } from '../../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import { estimate, estimateFields, keptEstimate } from '../estimates.ts';
import { ruleOf } from '../former-rules.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { eventEvidence } from '../table.ts';
import { putCheck } from './checks.ts';
import { cascadeOf, tellRowsGo } from './listed-rows.ts';
import { failureFields, returnFields } from './node-event-fields.ts';
import { isReturnRecorded, type NodeExitsState, recordExit } from './node-exits.ts';
import { dateAbsence } from './nodes.ts';
import { putService } from './services.ts';

export const nodeAbsenceBody = z.object({
  node: boundedName,
  nodeId: boundedName,
  state: z.enum(['failed', 'left']),
  goneWallMs: unixMs,
  /** Set if `goneWallMs` is an estimate. */
  estimate: estimate.optional(),
  returnedWallMs: unixMs,
  /** Why the node was gone, as `AbsenceEvidence`; null if that is not known. */
  evidence: eventEvidence,
});

/**
 * Writes the exit and the return of an alive node, with their real times in `ObservedAt`. Does nothing if the
 * log already has the absence.
 */
export function applyNodeAbsence(
  change: Change<NodeExitsState>,
  body: z.infer<typeof nodeAbsenceBody>,
): ApplyResult {
  const row = change.catalog.node(body.node);
  if (row === undefined || row.external || row.id !== body.nodeId || row.state !== 'alive') return unchanged;
  if (isReturnRecorded(change.state, row.name, body.returnedWallMs)) return unchanged;
  const { life, name: Node } = row;
  const { state, goneWallMs } = body;
  const limits = ruleOf(change.state, keptEstimate)(body.estimate);
  const ObservedAt = new Date(goneWallMs).toISOString();
  const losesRows = state === 'left' && !change.state.servers.has(row.id);
  if (losesRows) tellRowsGo(change, Node, true, cascadeOf({ ObservedAt }));
  const offset = change.emit({
    Kind: `node.${state}`,
    ObservedAt,
    ...estimateFields(limits, goneWallMs),
    Node,
    From: 'alive',
    To: state,
    Cause: 'late',
    // No agent or server saw this failure, so it has no evidence of its own.
    ...(state === 'failed' && failureFields(null)),
    Life: life,
  });
  recordExit(change, row, offset, { state, goneWallMs, ...(limits && { estimate: limits }) });
  const services = change.catalog.servicesOf(Node);
  const checks = change.catalog.checksOf(Node);
  if (losesRows) change.catalog.clearNode(Node, change.index);
  change.catalog.putNode({ ...row, life: life + 1, modifyIndex: change.index });
  ruleOf(change.state, dateAbsence)(change, Node, body.returnedWallMs);
  const returned = { ObservedAt: new Date(body.returnedWallMs).toISOString(), Cause: 'late' } as const;
  change.emit({
    Kind: state === 'failed' ? 'node.recovered' : 'node.joined',
    Node,
    From: state,
    To: 'alive',
    Life: life + 1,
    ...returnFields(change.state, body.evidence, limits !== undefined),
    ...returned,
  });
  if (!losesRows) return {};
  // Emit the services and checks again, because they went when the node left. The agent has
  // registered them again since it returned.
  for (const service of services) putService(change, Node, service, returned);
  for (const check of checks) putCheck(change, check, returned, 'newest');
  return {};
}
