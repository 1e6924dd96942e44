/** Makes one notification of the Kubernetes nodes that fail together. */
import { dependencyOnHost, hostOfNodeItem } from '../../../state/fsm/causes/kubernetes.ts';
import { earliest } from '../../now.ts';
import type { IndexedIncident } from './incident-index.ts';
import { combine } from './mass-failure.ts';
import type { Batch } from './news-queue.ts';
import type { Pass } from './pass.ts';

/**
 * How long the first failure waits for the others. By default, hosts that die together fail up to one ping
 * interval (10 s) apart, and their items up to one run of the check (30 s).
 */
const hostWaitMs = 12_000;
const itemWaitMs = 35_000;

export function isAboutKubernetesNode({ input: { state } }: Pass, { kind, news }: Batch): boolean {
  const { problem } = news[0]!;
  if (kind !== 'single') return false;
  return Boolean(
    problem.kind === 'node' ? dependencyOnHost(state, problem.node) : hostOfNodeItem(state, problem),
  );
}

/** Returns the batches to send now. `combined` are the receiver's incidents that accept more failures. */
export function collectKubernetesNodes(
  pass: Pass,
  combined: readonly IndexedIncident[],
  batches: readonly Batch[],
): readonly Batch[] {
  const news = batches.flatMap((batch) => batch.news);
  const readyClusterMs = earliest(
    news,
    ({ atClusterMs, problem }) => atClusterMs + (problem.kind === 'node' ? hostWaitMs : itemWaitMs),
  );
  if (!pass.hasReached(readyClusterMs)) return [];
  return news.length === 1 ? batches : [combine(combined, news, '')];
}
