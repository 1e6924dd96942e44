/**
 * Decides whether a node is a problem.
 *
 * By default, a node may be not ready for 2 minutes. A cordoned or joining node gets 15, because it is
 * expected to be away, and one that an autoscaler removes gets 30.
 */
import { joinNames } from '../../proto/wording/join-names.ts';
import { causeWith, findingAbout } from '../findings.ts';
import { critical, passing, warning } from '../types/check-type.ts';
import { type BadTime, countBadTime, isProblemWhile } from './bad-time.ts';
import { isBeingRemoved } from './node-removal.ts';
import {
  type Condition,
  conditionOf,
  type Finding,
  type Metadata,
  type Timing,
  timeOf,
  undecided,
  withMessage,
} from './objects.ts';
import type { Pod } from './pod.ts';

export interface ApiNode {
  readonly metadata: Metadata;
  readonly spec: {
    readonly unschedulable?: boolean;
    readonly taints?: ReadonlyArray<{ readonly key: string; readonly timeAdded?: string }>;
  };
  readonly status: { readonly conditions?: readonly Condition[] };
}

export type Node = ReturnType<typeof readNode>;

const shortages = { DiskPressure: 'disk space', MemoryPressure: 'memory', PIDPressure: 'process ids' };
/** A kubelet reports its first status within this time of creating its Node. */
const firstStatusMs = 10_000;
/** The taint of a cordoned node can be this much younger than the first pods that its drain replaces. */
const taintDelayMs = 10_000;

export function readNode(node: ApiNode) {
  const { metadata, spec, status } = node;
  const ready = conditionOf(status, 'Ready');
  const createdMs = timeOf(metadata.creationTimestamp);
  const changedMs = timeOf(ready?.lastTransitionTime) || createdMs;
  return {
    name: metadata.name,
    uid: metadata.uid,
    isReady: ready?.status === 'True',
    /** When the node became ready, or stopped being so. */
    changedMs,
    message: ready?.message,
    isJoining: changedMs - createdMs < firstStatusMs || ready?.reason === 'NodeStatusNeverUpdated',
    isCordoned: spec.unschedulable === true,
    cordonedMs: timeOf(spec.taints?.find(({ key }) => key === 'node.kubernetes.io/unschedulable')?.timeAdded),
    isBeingRemoved: isBeingRemoved(node),
    shortages: Object.entries(shortages)
      .filter(([type]) => conditionOf(status, type)?.status === 'True')
      .map(([type, what]) => `${what} (${type})`),
  };
}

/**
 * Returns the cordoned nodes that a pod waits for: its own node during a reboot or, if the pod fits on no node,
 * those that were being drained when it was created. A pod with a local volume can run nowhere else.
 */
export function awaitedNodes(pod: Pod, cordoned: readonly Node[]): Node[] {
  return cordoned.filter(({ name, isReady, cordonedMs, changedMs }) =>
    pod.isUnschedulable && pod.nodeName === ''
      ? pod.createdMs >= cordonedMs - taintDelayMs && (isReady || pod.createdMs <= changedMs)
      : pod.nodeName === name && !isReady,
  );
}

/** Returns the result of a node, and its record. `workloads` names the workloads that have pods on the node. */
export function judgeNode(
  node: Node,
  workloads: () => string[],
  earlier: BadTime | undefined,
  timing: Timing,
): [Finding, { down: BadTime | undefined }] {
  const isExpected = node.isCordoned || node.isJoining || node.isBeingRemoved;
  const health = node.isReady ? 'good' : isExpected ? 'excused' : 'bad';
  // Twice the limit of a single failure, so that two quick reboots are no problem.
  const down = countBadTime(earlier, health, node.changedMs, 2 * timing.limits.nodeMs, timing);
  const finding = findingOf(node, workloads, down, timing);
  if (down?.health === 'bad' && finding.status === 'critical') down.isProblem = true;
  return [finding, { down }];
}

function findingOf(
  node: Node,
  workloads: () => string[],
  down: BadTime | undefined,
  { nowMs, limits }: Timing,
): Finding {
  const { name, uid, shortages } = node;
  if (node.isReady && node.isBeingRemoved) return passing(`Node ${name} is being removed`);
  if (isProblemWhile('good', down))
    return { ...undecided(`Node ${name} is ready again, but not yet for long`), replacesOutput: true };
  if (node.isReady && shortages.length === 0) return passing(`Node ${name} is ready`);
  if (node.isReady)
    return warning(`Node ${name} is short of ${shortages.join(' and ')}, and may evict pods`, {
      resultCause: causeWith([findingAbout('shortage', shortages)]),
    });
  const cordoned = node.isCordoned ? 'cordoned and ' : '';
  const removal = node.isBeingRemoved ? ', and its removal has not finished' : '';
  const again = down?.health === 'bad' && down.isRepeated ? ' again and again' : '';
  const output = withMessage(`Node ${name} is ${cordoned}not ready${again}${removal}`, node.message);
  const returnMs = node.isCordoned || node.isJoining ? limits.rebootMs : limits.nodeMs;
  // A taint can outlast its autoscaler, and the host of such a node is never reported as failed.
  const limitMs = node.isBeingRemoved ? 2 * limits.rebootMs : returnMs;
  if (nowMs - node.changedMs < limitMs && !isProblemWhile('bad', down)) return undecided(output);
  const names = joinNames(workloads());
  return { ...critical(output + (names && `\nThe node has pods of ${names}`)), failedNodes: [{ name, uid }] };
}
