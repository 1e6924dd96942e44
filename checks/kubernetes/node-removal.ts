/** Recognizes a Node that is being removed on purpose. */

export interface RemovableNode {
  readonly metadata: { readonly deletionTimestamp?: string };
  readonly spec?: { readonly taints?: ReadonlyArray<{ readonly key: string }> };
}

/**
 * The taints of cluster-autoscaler, of Karpenter, and of Karpenter before version 1. A node with
 * `DeletionCandidateOfClusterAutoscaler` is still in use, and may never be removed.
 */
const removalTaints = ['ToBeDeletedByClusterAutoscaler', 'karpenter.sh/disrupted', 'karpenter.sh/disruption'];

export function isBeingRemoved({ metadata, spec }: RemovableNode): boolean {
  return Boolean(metadata.deletionTimestamp || spec?.taints?.some(({ key }) => removalTaints.includes(key)));
}
