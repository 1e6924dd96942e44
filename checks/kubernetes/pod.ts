/** Reduces a pod of about 10 kB to the few facts that the rules need, and words why it does not work. */
import { type Condition, conditionOf, hashLabels, type Metadata, timeOf, withMessage } from './objects.ts';

interface Termination {
  readonly exitCode: number;
  readonly reason?: string;
  readonly message?: string;
  readonly startedAt?: string;
  readonly finishedAt?: string;
}

interface ContainerStatus {
  readonly name: string;
  readonly image: string;
  readonly restartCount: number;
  readonly state?: {
    readonly running?: { readonly startedAt: string };
    readonly waiting?: { readonly reason?: string; readonly message?: string };
    readonly terminated?: Termination;
  };
  readonly lastState?: { readonly terminated?: Termination };
}

export interface ApiPod {
  readonly metadata: Metadata;
  readonly spec: {
    readonly nodeName?: string;
    readonly restartPolicy?: string;
    readonly initContainers?: ReadonlyArray<{ name: string; restartPolicy?: string }>;
    readonly affinity?: { nodeAffinity?: { requiredDuringSchedulingIgnoredDuringExecution?: NodeSelector } };
  };
  readonly status: {
    readonly phase?: string;
    readonly startTime?: string;
    readonly reason?: string;
    readonly message?: string;
    readonly conditions?: readonly Condition[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
}

interface NodeSelector {
  readonly nodeSelectorTerms: ReadonlyArray<{
    matchFields?: ReadonlyArray<{ operator: string; values: string[] }>;
  }>;
}

/** The last time that a container has ended. */
export interface Exit {
  readonly container: string;
  /** How often the container has ended in the life of its pod. */
  readonly count: number;
  readonly startedMs: number;
  readonly endedMs: number;
  /** When the container was started again, or 0 if it does not run. */
  readonly restartedMs: number;
  /** Whether the runtime has lost the container, as in a reboot of the node. That is no crash. */
  readonly isLost: boolean;
  /** Whether the kubelet has removed the container that ended. Both of its times are then that of the restart. */
  readonly isRemoved: boolean;
  readonly text: string;
}

/** A kubelet first reports a pod as not ready within this time of accepting it. */
const firstStatusMs = 2_000;
const revisionLabels = [...Object.values(hashLabels), 'controller-revision-hash'];

export type Pod = ReturnType<typeof readPod>;

export function readPod({ metadata, spec, status }: ApiPod) {
  const isInitStep = ({ name }: ContainerStatus) =>
    spec.initContainers?.some((each) => each.name === name && each.restartPolicy !== 'Always');
  const isTask = (spec.restartPolicy ?? 'Always') !== 'Always';
  const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])].filter(
    (container) => !((isTask || isInitStep(container)) && container.state?.terminated?.exitCode === 0),
  );
  const ready = conditionOf(status, 'Ready');
  const scheduled = conditionOf(status, 'PodScheduled');
  const createdMs = timeOf(metadata.creationTimestamp);
  const changedMs = timeOf(ready?.lastTransitionTime) || createdMs;
  const startsMs = containers.map(({ state }) => timeOf(state?.running?.startedAt));
  const hasEnded = status.phase === 'Failed' || status.phase === 'Succeeded';
  const initStep = containers.find((container) => isInitStep(container) && container.state?.running);
  const fault = containers.map(faultOf).find((text) => text !== '') ?? '';
  const reason = () => {
    if (hasEnded && status.reason) return withMessage(status.reason, status.message);
    // What the scheduler adds about preemption is long, and rarely helps.
    if (scheduled?.status === 'False')
      return withMessage(
        'it cannot be scheduled',
        scheduled.message?.split(/ (?:no new claims|preemption:)/)[0],
      );
    return fault || (initStep ? `init container ${initStep.name} has not finished` : '');
  };
  return {
    name: metadata.name,
    uid: metadata.uid,
    nodeName: spec.nodeName ?? intendedNode(spec),
    revision: revisionLabels.map((label) => metadata.labels?.[label]).find(Boolean) ?? '',
    createdMs,
    /** When a deleted pod should be gone, or 0 if the pod was not deleted. */
    deadlineMs: timeOf(metadata.deletionTimestamp),
    hasEnded,
    hasFailed: status.phase === 'Failed',
    /** Whether the pod is meant to end, like that of a Job. */
    isTask,
    /** Whether a queue holds the pod back on purpose. */
    isGated: scheduled?.reason === 'SchedulingGated',
    isEvicted: status.reason === 'Evicted',
    isWaiting: status.phase === 'Pending' && initStep === undefined,
    isUnschedulable: scheduled?.status === 'False',
    isReady: ready?.status === 'True',
    /** When the pod became ready, or stopped being so. */
    changedMs,
    /** Whether the readiness has changed since the pod began to start. */
    hasChanged: changedMs - Math.max(createdMs, timeOf(status.startTime)) > firstStatusMs,
    /** Since when all containers run, or 0 if the status does not show that they do. */
    runningMs: startsMs.includes(0) ? 0 : Math.max(0, ...startsMs),
    /** Whether a container has failed or cannot be created. */
    hasFault: fault !== '',
    /** Why the pod does not work, or '' if its status does not say. */
    reason: reason(),
    exits: containers.flatMap(exitOf),
  };
}

/** Until the pod of a DaemonSet is scheduled, only its affinity names its node. */
function intendedNode({ affinity }: ApiPod['spec']): string {
  const selector = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return (
    selector?.nodeSelectorTerms[0]?.matchFields?.find(({ operator }) => operator === 'In')?.values[0] ?? ''
  );
}

function exitOf({ name, restartCount, state, lastState }: ContainerStatus): Exit[] {
  const last = state?.terminated ?? lastState?.terminated;
  const restartedMs = timeOf(state?.running?.startedAt);
  const endedMs = timeOf(last?.finishedAt) || (restartCount > 0 ? restartedMs : 0);
  if (endedMs === 0) return [];
  return [
    {
      container: name,
      count: restartCount + (state?.running ? 0 : 1),
      // A program that could not be started has the start time 0.
      startedMs: timeOf(last?.startedAt) || endedMs,
      endedMs,
      restartedMs,
      isLost: last?.reason === 'Unknown',
      isRemoved: !last?.finishedAt,
      text: last?.finishedAt
        ? exitText(name, last)
        : `container ${name} has ended, and its exit code is lost`,
    },
  ];
}

/** The text stays the same while the kubelet alternates between an attempt and a pause. */
function faultOf({ name, image, state, lastState }: ContainerStatus): string {
  if (state?.terminated) return state.terminated.exitCode === 0 ? '' : exitText(name, state.terminated);
  const { reason, message } = state?.waiting ?? {};
  if (reason === undefined || reason === 'ContainerCreating' || reason === 'PodInitializing') return '';
  if (reason === 'CrashLoopBackOff' && lastState?.terminated) return exitText(name, lastState.terminated);
  // Each layer puts its own words before the error of the registry.
  if (reason === 'ErrImagePull' || reason === 'ImagePullBackOff')
    return withMessage(`the image ${image} cannot be pulled`, message?.split(': ').slice(1).at(-1));
  return withMessage(`container ${name} cannot start`, message ?? reason);
}

function exitText(name: string, { exitCode, reason, message }: Termination): string {
  const how = reason === 'OOMKilled' ? 'ran out of memory (OOMKilled) and ended' : 'ended';
  return withMessage(`container ${name} ${how} with exit code ${exitCode}`, message);
}

/** Says why a pod does not work. Only events tell of a volume that is missing, or a probe that fails. */
export function explainPod({ name, uid, reason, isWaiting }: Pod): { text: string; eventsOf?: string } {
  if (reason !== '') return { text: `Pod ${name}: ${reason}` };
  return { text: `Pod ${name} ${isWaiting ? 'has not started' : 'is not ready'}`, eventsOf: uid };
}
