/** Reduces a Deployment, StatefulSet or DaemonSet to what it wants, in the same terms for all three. */
import { type Condition, conditionOf, idOf, type Metadata, timeOf } from './objects.ts';

export const workloadKinds = ['Deployment', 'StatefulSet', 'DaemonSet'] as const;
type Kind = (typeof workloadKinds)[number];

export interface ApiWorkload {
  readonly metadata: Metadata;
  readonly spec: {
    readonly replicas?: number;
    readonly paused?: boolean;
    readonly minReadySeconds?: number;
    readonly updateStrategy?: { readonly type?: string; readonly rollingUpdate?: { partition?: number } };
  };
  readonly status: {
    readonly observedGeneration?: number;
    readonly replicas?: number;
    readonly updatedReplicas?: number;
    readonly currentRevision?: string;
    readonly updateRevision?: string;
    readonly desiredNumberScheduled?: number;
    readonly currentNumberScheduled?: number;
    readonly updatedNumberScheduled?: number;
    readonly conditions?: readonly Condition[];
  };
}

export type Workload = ReturnType<typeof readWorkload>;

export function readWorkload(kind: Kind, workload: ApiWorkload) {
  const { metadata, spec, status } = workload;
  const refusal = conditionOf(status, 'ReplicaFailure');
  const isUnnoticed = (status.observedGeneration ?? 0) < (metadata.generation ?? 0);
  return {
    kind: kind as string,
    id: idOf(kind, metadata),
    name: `${metadata.namespace}/${metadata.name}`,
    namespace: metadata.namespace,
    uid: metadata.uid,
    generation: metadata.generation ?? 0,
    wanted: spec.replicas ?? status.desiredNumberScheduled ?? 0,
    /** Whether the check knows only the pods, and not the object that owns them. */
    isInferred: false,
    /** Whether each pod belongs to its node. */
    isPerNode: kind === 'DaemonSet',
    minReadyMs: (spec.minReadySeconds ?? 0) * 1_000,
    /** Whether the controller has yet to act on the last change. */
    isUnnoticed,
    isUpdating: isUnnoticed || hasOutdatedPods(kind, workload),
    /** Why and since when the API server refuses new pods. Only a Deployment says so. */
    refusal: refusal?.message,
    refusedMs: isUnnoticed ? 0 : timeOf(refusal?.lastTransitionTime),
  };
}

/** Whether there are pods of an earlier revision that the controller should replace. */
function hasOutdatedPods(kind: Kind, { spec, status }: ApiWorkload): boolean {
  if (spec.paused || spec.updateStrategy?.type === 'OnDelete') return false;
  if (kind === 'DaemonSet')
    return (status.currentNumberScheduled ?? 0) > (status.updatedNumberScheduled ?? 0);
  if (kind === 'StatefulSet' && status.currentRevision === status.updateRevision) return false;
  const kept = spec.updateStrategy?.rollingUpdate?.partition ?? 0;
  return (status.replicas ?? 0) - kept > (status.updatedReplicas ?? 0);
}
