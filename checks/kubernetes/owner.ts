/**
 * Judges the pods of any other owner, such as an operator's `Cluster` or a Job without a CronJob, and pods
 * without an owner. The check cannot know how many pods such an owner wants, so it goes by those that exist.
 */
import { critical, warning } from '../types/check-type.ts';
import type { Job } from './cron-job.ts';
import { type ClusterNodes, judgeWorkload, type WorkloadRecord } from './judge-workload.ts';
import { failingPod } from './loops.ts';
import { type Finding, newest, type OwnerName, type Timing, undecided, withMessage } from './objects.ts';
import type { Pod } from './pod.ts';

export interface Owner extends OwnerName {
  readonly job?: Job | undefined;
  readonly pods: Pod[];
}

export interface OwnerRecord extends WorkloadRecord {
  /** Since when an owner that was not healthy has no pods. */
  emptyMs?: number | undefined;
  /** Why the pods of a Job have failed again and again. */
  jobFault?: string | undefined;
}

/** Returns undefined if the owner is no item, because it has ended without a failure or is gone. */
export function judgeOwner(
  id: string,
  owner: Owner | undefined,
  nodes: ClusterNodes,
  earlier: OwnerRecord | undefined,
  timing: Timing,
): [Finding, OwnerRecord] | undefined {
  const { nowMs, limits } = timing;
  const running = owner?.pods.filter((pod) => !pod.hasEnded) ?? [];
  // An evicted pod stays for as long as its node is dead, and an operator may wait for that pod to go.
  const isStranded = (pod: Pod) => !pod.isTask && nodes.nodes?.get(pod.nodeName)?.isReady === false;
  const wanted =
    running.filter((pod) => pod.deadlineMs === 0).length || (earlier && running.some(isStranded) ? 1 : 0);
  if (owner?.job !== undefined) {
    const { job, pods, namespace } = owner;
    // A Job that gives up has not recovered, and neither has one that tries again.
    const known = earlier?.jobFault ?? earlier?.loop?.text;
    const jobFault = job.isActive
      ? (failingPod(pods, timing)?.reason ?? (wanted === 0 ? known : undefined))
      : job.failedMs && known;
    const summary = job.isActive ? 'is in a crash loop' : 'has failed';
    if (jobFault) return [critical(`Job ${namespace}/${job.name} ${summary}: ${jobFault}`), { jobFault }];
  }
  const failure = owner && reportedFailure(owner);
  if (failure) return [warning(failure), {}];
  if (owner === undefined || wanted === 0) {
    // An operator deletes a pod before it creates the next one.
    const emptyMs = running.some((pod) => pod.deadlineMs > nowMs) ? nowMs : (earlier?.emptyMs ?? nowMs);
    const mayReturn =
      earlier !== undefined && !/^(?:pod|job)\//.test(id) && nowMs - emptyMs < limits.replaceMs;
    return mayReturn ? [undecided(`${id} has no pods`), { ...earlier, emptyMs }] : undefined;
  }
  const { kind, namespace, name, isStatic } = owner;
  const workload = {
    kind,
    id,
    uid: id,
    name: `${namespace}/${name}`,
    namespace,
    wanted,
    isInferred: true,
    isPerNode: isStatic,
    generation: 0,
    minReadyMs: 0,
    isUnnoticed: false,
    isUpdating: false,
    refusal: undefined,
    refusedMs: 0,
  };
  // Workflows and CI runners create more pods than fit, and let them wait for a node.
  const isQueued = (pod: Pod) => pod.isTask && pod.isUnschedulable;
  const hasStarted = running.some((pod) => !pod.isWaiting);
  // A pod that runs to its end is not ready once its first container has finished.
  const pods = owner.pods.map((pod) =>
    pod.isTask ? { ...pod, isReady: pod.isGated || !pod.isWaiting || (hasStarted && isQueued(pod)) } : pod,
  );
  const [finding, record] = judgeWorkload(workload, pods, nodes, earlier ?? {}, timing);
  const isOnlyQueued = finding.status === 'critical' && !record.loop && running.every(isQueued);
  return [isOnlyQueued ? { ...finding, status: 'warning' } : finding, record];
}

/**
 * Describes a Job, or a pod without an owner, that has failed for good: nothing will start it again. The failure
 * is only a warning, because it may be months old when the check begins.
 */
function reportedFailure({ kind, namespace, name, isStatic, job, pods }: Owner): string | undefined {
  const failed = pods.filter((pod) => pod.hasFailed && pod.deadlineMs === 0);
  const hasFailed = job ? job.failedMs > 0 : kind === 'Pod' && !isStatic && failed.length > 0;
  if (!hasFailed) return undefined;
  return withMessage(`${kind} ${namespace}/${name} has failed`, newest(failed)?.reason || job?.message);
}
