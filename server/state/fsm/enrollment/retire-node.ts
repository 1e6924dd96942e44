/** Retires a node: the node leaves the catalog, is no longer expected back, and loses its credentials. */

import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import { deleteIn } from '../../catalog/by-node.ts';
import { applyNodeLeft } from '../catalog/gossip-status.ts';
import { clearNode } from '../catalog/listed-rows.ts';
import type { MaintenanceLimitsState } from '../catalog/maintenance-limits.ts';
import type { NodeExitsState } from '../catalog/node-exits.ts';
import { deleteNode } from '../catalog/nodes.ts';
import type { Change } from '../change.ts';
import type { CoreState } from '../core-state.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { forgetInstances } from '../problems/forget-instances.ts';
import { retireAbsent } from '../problems/nodes.ts';
import type { ProblemsState } from '../problems/state.ts';
import { turnLimit } from '../silences/maintenance.ts';
import { orphansOfNode } from '../silences/removed.ts';
import { endOrphans } from '../silences/table.ts';
import { count } from '../table.ts';
import { type EnrollmentChange, type EnrollmentState, removedAt, revokeName, revokeNode } from './state.ts';

export const retireBody = z.object({
  node: boundedName,
  isLeaving: z.boolean(),
  evenIfAlive: z.boolean().optional(),
  /** See `silencesAfterForceLeave`. Without it, the silences of the node end if this command retires it. */
  silences: z.enum(['keepLimited', 'end']).exactOptional(),
});
type RetireBody = z.infer<typeof retireBody>;

/**
 * Returns the field of `node.retire` for `force-leave`. That is also a step in reinstalling a host, and the
 * maintenance for this work must go on. A host that is revoked is not expected back.
 */
export function silencesAfterForceLeave(isRevocation: boolean): Pick<RetireBody, 'silences'> {
  return { silences: isRevocation ? 'end' : 'keepLimited' };
}

/**
 * How long the servers remember that `rollcall leave` was started on a node. If the node leaves within this
 * time, it is retired instead of being expected back. The limit is needed because the leave can still be
 * refused; an ordinary reboot weeks later must not retire the node.
 */
const retiringMs = 120_000;

/**
 * Applies the command `node.retire`. A failed or stopped node is no longer expected back, and an enrolled
 * node loses its credentials.
 *
 * A node that is alive is only affected with one of two options. `isLeaving` announces `rollcall leave`, so
 * the node is retired when it leaves. `evenIfAlive` revokes an enrolled node and retires it at once; for a
 * running server the command is rejected with `QUORUM`.
 */
export function applyRetire(
  change: Change<ProblemsState & NodeExitsState & MaintenanceLimitsState> & EnrollmentChange,
  { node, isLeaving, evenIfAlive, silences }: RetireBody,
): ApplyResult<{ isRetired: boolean; isRevoked: boolean }> {
  const { state, catalog } = change;
  const row = catalog.node(node);
  if (evenIfAlive && row?.state === 'alive' && state.servers.has(row.id) && state.enrolledNodes.has(node)) {
    return reject(
      'QUORUM',
      `${node} is a running server for the leader: stop it, and repeat this after some seconds`,
    );
  }
  change.markChanged('problems');
  const isRevoked = (row?.state !== 'alive' || evenIfAlive === true) && revokeNode(change, node);
  change.keepsLimitedSilences = silences === 'keepLimited';
  // An earlier `force-leave` may have retired the host and kept its silences, so no event would end them now.
  if (silences === 'end' && row?.state !== 'alive') endOrphans(change, orphansOfNode(node));
  // Other hosts must not wait for the end of a turn that this host can no longer use.
  if ((row?.state !== 'alive' || isRevoked) && state.maintenanceLimits.get(node)?.has(turnLimit)) {
    deleteIn(state.maintenanceLimits, node, turnLimit);
    change.markChanged('maintenanceLimits');
  }
  let hadInstances = false;
  // The host may have left by itself in order to keep what it has registered, so its state does not matter
  // here.
  if (evenIfAlive && state.revokedNames.has(node)) {
    revokeName(change, node, removedAt + change.wallMs);
    hadInstances = forgetInstances(change, node, () => true);
    if (row?.state === 'left' && !state.servers.has(row.id)) clearNode(change, node, false);
    change.markChanged('catalog');
  }
  // The agent of a revoked node can no longer report its checks, so its services must not stay in service
  // discovery.
  if (row?.state === 'failed' || (isRevoked && row?.state === 'alive')) {
    applyNodeLeft(change, { kind: 'node.left', node, life: row.life, cause: 'operator' });
    change.markChanged('catalog');
    return { isRetired: true, isRevoked };
  }
  if (row?.state === 'alive' && isLeaving) state.retiringNodes.set(node, state.clusterMs + retiringMs);
  return { isRetired: retireAbsent(change, node, 'operator') || hadInstances, isRevoked };
}

export const revokeNameBody = z.object({ node: boundedName });

/**
 * Whether a host may have a certificate for this name without being enrolled, as after a restore. That is not
 * the case for a server, a node without an agent, or an agent that reports with a token that was made by hand.
 */
export function isUnenrolledName(state: Readonly<CoreState & EnrollmentState>, node: string): boolean {
  if (state.caFingerprint === '' || state.enrolledNodes.has(node)) return false;
  const row = state.catalog.node(node);
  if (row === undefined) return true;
  return !(row.external || state.servers.has(row.id) || (row.state === 'alive' && row.journalId !== ''));
}

/** Applies the command `enrollment.revokeName`, after which a host of this name needs a join token. */
export function applyRevokeName(
  change: EnrollmentChange,
  { node }: z.infer<typeof revokeNameBody>,
): ApplyResult {
  if (!isUnenrolledName(change.state, node) || change.state.revokedNames.has(node)) return unchanged;
  revokeName(change, node, '');
  return {};
}

export const forgetBody = z.object({ node: boundedName, life: count });

/**
 * Applies the command `node.forget`, which removes a failed or stopped remote host from the catalog and ends
 * its problems. The host keeps its credentials until its name or place is needed, because the machine of a
 * deleted Kubernetes Node can join its cluster again.
 */
export function applyForget(
  change: Change<ProblemsState & NodeExitsState> & EnrollmentChange,
  { node, life }: z.infer<typeof forgetBody>,
): ApplyResult {
  const { state, catalog } = change;
  const row = catalog.node(node);
  if (row?.remote === undefined || row.life !== life || row.state === 'alive') return unchanged;
  applyNodeLeft(change, { kind: 'node.left', node, life, cause: 'operator' });
  retireAbsent(change, node, 'leave');
  deleteNode(change, catalog.node(node)!, 'leave');
  const enrolled = state.enrolledNodes.get(node);
  if (enrolled !== undefined) state.enrolledNodes.set(node, { ...enrolled, isReplaceable: true });
  change.markChanged('catalog');
  return {};
}
