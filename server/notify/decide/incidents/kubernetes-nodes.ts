/** Makes one notification of the Kubernetes nodes that fail together. */

import { dependencyOnHost, hostOfNodeItem } from '../../../state/fsm/causes/kubernetes.ts';
import { earliest } from '../../now.ts';
import type { PendingAlert } from '../alerts/pending.ts';
import type { IndexedIncident } from '../reconcile/incident-index.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { AlertGroup } from '../reconcile/pending-queue.ts';
import { combine } from './mass-failure.ts';

/**
 * How long the first failure waits for the others. By default, hosts that die together fail up to one ping
 * interval (10 s) apart, and their items up to one run of the check (30 s).
 */
const hostWaitMs = 12_000;
const itemWaitMs = 35_000;

export function isAboutKubernetesNode({ input: { state } }: Pass, { kind, pending }: AlertGroup): boolean {
  const { problem } = pending[0]!;
  if (kind !== 'single') return false;
  return Boolean(
    problem.kind === 'node' ? dependencyOnHost(state, problem.node) : hostOfNodeItem(state, problem),
  );
}

/** Returns the groups to send now. `combined` are the receiver's incidents that accept more failures. */
export function collectKubernetesNodes(
  pass: Pass,
  combined: readonly IndexedIncident[],
  groups: readonly AlertGroup[],
): readonly AlertGroup[] {
  const pending = groups.flatMap((group) => group.pending);
  if (!pass.hasReached(earliest(pending, kubernetesReadyClusterMs))) return [];
  return pending.length === 1 ? groups : [combine(combined, pending, '')];
}

/** Returns until when the alert about a Kubernetes node waits for others. */
export function kubernetesReadyClusterMs({ atClusterMs, problem }: PendingAlert): number {
  return atClusterMs + (problem.kind === 'node' ? hostWaitMs : itemWaitMs);
}
