/**
 * Decides whether a workload, such as a Deployment, is a problem. The rules look at pods and at the time,
 * because counts and conditions hide failures: a pod that crashes every minute is "available" in between.
 *
 * By default, a workload without a working pod is critical after 5 minutes, after 15 while its pods wait for
 * a cordoned node, and after 10 if its owner is unknown, such as an operator. A pause, a partition and
 * `OnDelete` excuse the old pods of a rollout, because they are meant to stay.
 */
import { durationText } from '../../proto/time/duration.ts';
import { causeWith } from '../findings.ts';
import { critical, passing } from '../types/check-type.ts';
import { type BadTime, countBadTime, type Health, isProblemWhile } from './bad-time.ts';
import {
  type Crashes,
  countCrashes,
  countReplacements,
  crashesToKeep,
  hasRun,
  isLoop,
  type Replacements,
} from './loops.ts';
import { awaitedNodes, type Node } from './node.ts';
import { type Finding, newest, type Timing, undecided, withMessage } from './objects.ts';
import { explainPod, type Pod } from './pod.ts';
import type { Workload } from './workload.ts';

/** What the API does not remember. All fields are undefined for a workload that has long been healthy. */
export interface WorkloadRecord {
  /** Since when no pod works. */
  downMs?: number | undefined;
  /** Set if that became a problem while no node had failed. A node that fails later is not its cause. */
  hasOwnFault?: true | undefined;
  /** The recent times without a working pod, and those in which single pods have not worked. */
  down?: BadTime | undefined;
  podsDown?: ReadonlyArray<BadTime & { uid: string }> | undefined;
  /** The last progress, while pods are missing and while pods are outdated. */
  lackingMs?: number | undefined;
  updatingMs?: number | undefined;
  crashes?: readonly Crashes[] | undefined;
  replacements?: Replacements | undefined;
  /** The last crash loop, which outlasts its pod. */
  loop?: { podUid: string; podCreatedMs: number; text: string; seenMs: number } | undefined;
}

/** The nodes by name, or null if the check may not read them. */
export type Nodes = ReadonlyMap<string, Node> | null;
export type ClusterNodes = { readonly nodes: Nodes; readonly cordoned: readonly Node[] };

/** One pod is enough for a warning, so the record need not grow with the workload. */
const podsKeptMax = 3;
/** After a reboot, a kubelet reports its pods as not ready within this time of reporting its node as ready. */
const restartMs = 30_000;

/** Returns the result of a workload, and the record for the next run. */
export function judgeWorkload(
  workload: Workload,
  pods: readonly Pod[],
  nodes: ClusterNodes,
  earlier: WorkloadRecord,
  timing: Timing,
): [Finding, WorkloadRecord] {
  if (workload.wanted === 0) return [passing(`${workload.kind} ${workload.name} wants no pods`), {}];
  const state = stateOf(workload, pods, nodes, timing);
  const crashing = countCrashes(state.reachable, earlier.crashes ?? [], timing);
  const looping = crashing.find(({ crashes }) => isLoop(crashes, timing));
  const clocks = clocksOf(state, earlier);
  const record: WorkloadRecord = {
    ...clocks,
    ...badTimesOf(state, clocks, earlier),
    crashes: crashesToKeep(crashing, state.live, earlier.crashes ?? [], timing),
    replacements: countReplacements(workload, state, state.isInService, earlier.replacements, timing),
    loop: looping
      ? {
          podUid: looping.pod.uid,
          podCreatedMs: looping.pod.createdMs,
          text: (looping.exit.isRemoved && earlier.loop?.text) || looping.exit.text,
          seenMs: timing.nowMs,
        }
      : unprovenLoop(state, earlier),
  };
  const { down } = record;
  // The problem must not outlast that of a node which has caused it, or it would be notified on its own.
  if (down?.goodMs && timing.nowMs - down.goodMs >= timing.limits.steadyMs) down.isProblem = undefined;
  const finding =
    loopProblem(state, record, looping) ?? timeProblem(state, record) ?? noProblem(state, crashing);
  if (
    record.downMs !== undefined &&
    finding.status === 'critical' &&
    finding.failedNodes?.length === 0 &&
    state.onFailedNodes.length === 0
  )
    record.hasOwnFault = true;
  // A single failure of a node is over when the pods work again.
  if (down?.health === 'bad' && finding.status === 'critical' && finding.failedNodes)
    down.isProblem = down.isRepeated || record.hasOwnFault ? true : undefined;
  return [finding, record];
}

type State = ReturnType<typeof stateOf>;
type Crashing = ReturnType<typeof countCrashes>[number];

function stateOf(
  workload: Workload,
  pods: readonly Pod[],
  { nodes, cordoned }: ClusterNodes,
  timing: Timing,
) {
  const nodeOf = (pod: Pod) => nodes?.get(pod.nodeName);
  // A pod can stay `Ready` in the API after its node has failed.
  const isOnFailedNode = (pod: Pod) => nodes !== null && pod.nodeName !== '' && !nodeOf(pod)?.isReady;
  const onFailedNodes = pods.filter((pod) => !pod.hasEnded && isOnFailedNode(pod));
  // The pod of a DaemonSet on a failed node belongs to the problem of that node.
  const isExcused = workload.isPerNode && pods.some(isOnFailedNode);
  const present = pods.filter((pod) => !pod.hasEnded && !(isExcused && isOnFailedNode(pod)));
  const live = present.filter((pod) => pod.deadlineMs === 0);
  const reachable = live.filter((pod) => !isOnFailedNode(pod));
  const excused = new Set(isExcused ? pods.filter(isOnFailedNode).map((pod) => pod.nodeName) : []);
  // The clocks of a pod that waits for a drained node start late, so that it gets as much time as that node.
  const delayMs = timing.limits.rebootMs - timing.limits.outageMs;
  const drainedMs = (pod: Pod) =>
    Math.min(
      timing.nowMs,
      Math.max(
        0,
        ...awaitedNodes(pod, cordoned).map((node) => Math.max(node.changedMs, pod.createdMs) + delayMs),
      ),
    );
  return {
    ...timing,
    cordoned,
    drainedMs,
    workload,
    title: `${workload.kind} ${workload.name}`,
    wanted: Math.max(workload.wanted - excused.size, isExcused ? live.length : 0),
    isUpdating: workload.isUpdating && !isExcused,
    present,
    live,
    reachable,
    onFailedNodes: isExcused ? [] : onFailedNodes,
    working: reachable.filter((pod) => pod.isReady),
    notWorking: live.filter((pod) => !pod.isReady || isOnFailedNode(pod)),
    // A StatefulSet waits even for a pod that has ended, which a finalizer can keep.
    overdue: (workload.kind === 'StatefulSet' ? pods : present).find(
      (pod) => pod.deadlineMs !== 0 && pod.deadlineMs < timing.nowMs,
    ),
    evicted: pods.filter((pod) => pod.isEvicted),
    nodeOf,
    /** Since when a pod does not work. A pod gets the full time to start again when its node returns. */
    failedMs: (pod: Pod) =>
      Math.max(
        pod.changedMs,
        drainedMs(pod),
        nodeOf(pod)?.changedMs ?? (isOnFailedNode(pod) ? timing.nowMs : 0),
      ),
    isInService: (nodeName: string) => {
      const node = nodes?.get(nodeName);
      return node ? node.isReady && !node.isCordoned && !node.isBeingRemoved : nodes === null;
    },
  };
}

/** Each clock starts at a timestamp of the API if there is one, and otherwise now. */
function clocksOf(state: State, earlier: WorkloadRecord): WorkloadRecord {
  const { workload, present, live, nowMs, limits } = state;
  const latest = (pods: readonly Pod[], timeOf: (pod: Pod) => number) =>
    pods.reduce((ms, pod) => Math.max(ms, timeOf(pod)), 0);
  const nodeReturnedMs = latest(present, (pod) =>
    state.nodeOf(pod)?.isReady ? state.nodeOf(pod)!.changedMs : state.drainedMs(pod),
  );
  const progressMs = latest(present, (pod) => {
    // An older pod that becomes ready again is no progress, or one flapping pod would hide a stuck rollout.
    const hasStarted = pod.isReady && pod.changedMs - pod.createdMs < limits.podMs;
    return Math.max(
      hasStarted ? pod.changedMs : pod.createdMs,
      Math.min(nowMs, pod.deadlineMs),
      nodeReturnedMs,
    );
  });
  // A StatefulSet replaces a pod only when that pod is gone.
  const blockedMs =
    workload.refusedMs || (workload.kind === 'StatefulSet' && state.overdue?.deadlineMs) || nowMs;
  // After the first run, the check knows better than the remaining pods: a working pod may just have gone.
  const downMs = earlier.downMs ?? (state.isFirstRun ? latest(live, state.failedMs) || blockedMs : nowMs);
  const isDown = state.working.length === 0 && state.wanted > 0;
  return {
    downMs: isDown ? Math.max(downMs, earlier.hasOwnFault ? 0 : nodeReturnedMs) : undefined,
    hasOwnFault: isDown ? earlier.hasOwnFault : undefined,
    lackingMs: live.length < state.wanted ? Math.max(earlier.lackingMs ?? blockedMs, progressMs) : undefined,
    updatingMs: state.isUpdating ? Math.max(earlier.updatingMs ?? blockedMs, progressMs) : undefined,
  };
}

/** A start is excused, because a rollout, a drain and a reboot may follow each other closely. */
function healthOf(state: State, pod: Pod): Health {
  if (state.drainedMs(pod) > 0) return 'excused';
  const node = state.nodeOf(pod);
  if (state.onFailedNodes.includes(pod)) return node?.isBeingRemoved === false ? 'bad' : 'excused';
  if (pod.isReady) return 'good';
  return pod.hasChanged && !pod.isTask && pod.changedMs > (node?.changedMs ?? 0) + restartMs
    ? 'bad'
    : 'excused';
}

function badTimesOf(state: State, { downMs }: WorkloadRecord, earlier: WorkloadRecord): WorkloadRecord {
  const { workload, live, working, reachable, nowMs, limits } = state;
  const isBad = downMs !== undefined && live.some((pod) => healthOf(state, pod) === 'bad');
  const health = downMs === undefined ? 'good' : isBad ? 'bad' : 'excused';
  const changedMs =
    downMs === undefined
      ? working.reduce((ms, pod) => Math.min(ms, state.failedMs(pod)), nowMs)
      : live.reduce((ms, pod) => Math.max(ms, state.failedMs(pod)), earlier.down ? 0 : downMs);
  const podsDown = (state.wanted > 1 ? reachable : [])
    .flatMap((pod) => {
      const known = earlier.podsDown?.find(({ uid }) => uid === pod.uid);
      const time = countBadTime(known, healthOf(state, pod), pod.changedMs, limits.podMs, state);
      return time ? [{ ...time, uid: pod.uid }] : [];
    })
    .sort((a, b) => b.badMs - a.badMs);
  const limitMs = workload.isInferred ? limits.podMs : limits.outageMs;
  return {
    down: countBadTime(earlier.down, health, changedMs, limitMs, state),
    podsDown: podsDown.length === 0 ? undefined : podsDown.slice(0, podsKeptMax),
  };
}

/** Only a run that lasts ends a crash loop. A deleted pod, a reboot or an incomplete status does not. */
function unprovenLoop(state: State, { loop }: WorkloadRecord): WorkloadRecord['loop'] {
  if (loop === undefined) return undefined;
  const { workload, present, live, reachable, wanted, nowMs, limits } = state;
  const same = live.find((pod) => pod.uid === loop.podUid);
  if (same !== undefined) return reachable.includes(same) && hasRun(same, state) ? undefined : loop;
  // An unknown owner may be about to replace the pod.
  if (workload.isInferred && present.some((pod) => pod.uid === loop.podUid && pod.deadlineMs > nowMs))
    return { ...loop, seenMs: nowMs };
  if (workload.isInferred && nowMs - loop.seenMs < 2 * limits.replaceMs) return loop;
  const isReplacement = ({ createdMs }: Pod) =>
    createdMs >= loop.seenMs && createdMs - loop.seenMs < limits.podMs;
  if (live.some((pod) => isReplacement(pod) && pod.runningMs > 0 && !hasRun(pod, state))) return loop;
  const replacedMs = Math.min(loop.seenMs, (live.length >= wanted && newest(live)?.createdMs) || nowMs);
  // After a rollback, only older pods may remain.
  return replacedMs > loop.podCreatedMs && nowMs - replacedMs < limits.podMs ? loop : undefined;
}

function loopProblem(
  state: State,
  { loop, replacements }: WorkloadRecord,
  looping?: Crashing,
): Finding | null {
  const { title, workload, limits, evicted } = state;
  if (looping !== undefined) {
    const { pod, exit } = looping;
    const logs = `kubectl logs -n ${workload.namespace} ${pod.name} -c ${exit.container} --previous`;
    return { ...critical(`${title} is in a crash loop: ${loop!.text}\nSee: ${logs}`), eventsOf: pod.uid };
  }
  if (replacements !== undefined && isLoop(replacements, state)) {
    const reason = newest(evicted.filter((pod) => pod.createdMs >= replacements.firstMs))?.reason ?? '';
    const output = withMessage(`${title} keeps losing its pods soon after they start`, reason);
    return { ...critical(output), eventsOf: reason === '' ? replacements.lostUid : undefined };
  }
  if (loop === undefined) return null;
  const now = state.notWorking.length > 0 ? `\n${explain(state).text}` : '';
  return critical(
    `${title} was in a crash loop, and its pods have not yet run for ${durationText(limits.podMs)}. Before, ${loop.text}${now}`,
  );
}

function timeProblem(
  state: State,
  { downMs, down, podsDown = [], hasOwnFault, lackingMs, updatingMs }: WorkloadRecord,
): Finding | null {
  const { title, workload, nowMs, limits } = state;
  const hasLasted = (sinceMs: number | undefined, limitMs: number) => nowMs - (sinceMs ?? nowMs) >= limitMs;
  const stepMs = limits.podMs + workload.minReadyMs;
  const stuck = state.notWorking.filter((pod) => hasLasted(state.failedMs(pod), limits.podMs));
  const revision = stuck.length > 0 ? newRevision(state.live) : null;
  // While a pause or a partition holds a rollout, it is stuck only if none of its new pods works.
  const isRollout = state.isUpdating || !state.working.some((pod) => pod.revision === revision);
  const stuckNew = isRollout ? stuck.find((pod) => pod.revision === revision) : undefined;
  const problem = (status: Finding['status'], summary: string, pod = stuckNew): Finding => {
    const { text, eventsOf } = explain(state, pod ?? stuck.find((each) => each.hasFault) ?? stuck[0]);
    return {
      status,
      output: `${title} ${summary}. ${text}`,
      eventsOf,
      failedNodes: hasOwnFault ? [] : failedNodesOf(state, stuck),
    };
  };
  const isDegraded = stuck.length > 0 || hasLasted(lackingMs, stepMs);
  // The pods of an unknown owner may be so short-lived that each run finds a new one starting.
  const isLasting = (pod: Pod) => !pod.isTask && hasLasted(pod.createdMs, limits.replaceMs);
  const isOutage =
    isProblemWhile('bad', down) ||
    (workload.isInferred
      ? hasLasted(downMs, limits.podMs) && state.present.some(isLasting)
      : hasLasted(downMs, limits.outageMs));
  if (downMs !== undefined && (isDegraded || isOutage))
    return problem(
      'critical',
      down?.isRepeated ? 'again and again has no working pod' : 'has no working pod',
    );
  if (stuckNew || hasLasted(updatingMs, stepMs))
    return problem('critical', `has a stuck rollout, with ${countText(state)}`);
  const tooEarly = {
    ...undecided(`${title} has ${countText(state)}, but not yet for long`),
    replacesOutput: true,
  };
  if (isProblemWhile('good', down)) return tooEarly;
  if (isDegraded) return problem('warning', `has ${countText(state)}`);
  const uid = podsDown.find((time) => isProblemWhile('bad', time))?.uid;
  const unsteady = state.notWorking.find((pod) => pod.uid === uid);
  if (unsteady && !down?.isProblem)
    return {
      ...problem('warning', 'has a pod that fails again and again', unsteady),
      resultCause: causeWith(['unsteady pod']),
    };
  return podsDown.some((time) => isProblemWhile('good', time)) ? tooEarly : null;
}

function noProblem(state: State, crashing: readonly Crashing[]): Finding {
  const { title, working, nowMs, limits } = state;
  const output = `${title} has ${countText(state)}`;
  if (state.notWorking.length > 0 || working.length < state.wanted || state.isUpdating) {
    const { text, eventsOf } = explain(state);
    // Events are worth a request only for `rollcall check test`, which shows passing items too.
    return {
      ...undecided(`${output}. ${text}`),
      replacesOutput: true,
      eventsOf: state.isFirstRun ? eventsOf : undefined,
    };
  }
  // A container has not recovered until it has clearly outlasted its previous run.
  const restarted = crashing.find(
    ({ exit }) => nowMs - exit.restartedMs < 2 * (exit.endedMs - exit.startedMs) + limits.podMs / 20,
  );
  return restarted
    ? { ...undecided(`${output}. Pod ${restarted.pod.name}: ${restarted.exit.text}`), replacesOutput: true }
    : passing(output);
}

function countText({ working, wanted }: State): string {
  return `${working.length} of ${wanted} pods working`;
}

/** Returns the revision that has appeared last, or null if all pods have the same one. */
function newRevision(pods: readonly Pod[]): string | null {
  const revisions = new Set(pods.toSorted((a, b) => a.createdMs - b.createdMs).map((pod) => pod.revision));
  return revisions.size > 1 ? [...revisions].at(-1)! : null;
}

function explain(state: State, stuck?: Pod): ReturnType<typeof explainPod> {
  const { workload, notWorking, overdue } = state;
  const pod =
    stuck ??
    notWorking.find((each) => each.hasFault) ??
    notWorking[0] ??
    (workload.refusal ? undefined : overdue);
  if (pod !== undefined) {
    if (state.onFailedNodes.includes(pod))
      return { text: `Pod ${pod.name} is on the node ${pod.nodeName}, which is not ready` };
    return pod === overdue
      ? { text: `Pod ${pod.name} is stuck in Terminating`, eventsOf: pod.uid }
      : explainPod(pod);
  }
  if (workload.refusal)
    return {
      text: withMessage('Pods cannot be created', workload.refusal),
    };
  if (state.live.length < state.wanted) {
    // A node that is short of disk space refuses each new pod. The evicted pods of a Deployment may be old.
    const refused = workload.kind === 'Deployment' ? undefined : newest(state.evicted);
    return refused
      ? { text: withMessage(`Its pod on the node ${refused.nodeName} has ended`, refused.reason) }
      : { text: 'Pods are missing', eventsOf: workload.uid };
  }
  return {
    text: workload.isUnnoticed
      ? 'Its controller has not acted on the last change'
      : 'Not all pods are updated',
    eventsOf: workload.uid,
  };
}

/** Returns the failed nodes if they explain the whole problem, including the replacements that wait. */
function failedNodesOf(state: State, stuck: readonly Pod[]): NonNullable<Finding['failedNodes']> {
  const { onFailedNodes, reachable, working, wanted, nodeOf } = state;
  if (working.length >= wanted || state.workload.refusal) return [];
  const awaitedBy = (pod: Pod) => awaitedNodes(pod, state.cordoned).filter((node) => !node.isReady);
  const drained = reachable.filter((pod) => awaitedBy(pod).length > 0);
  const others = reachable.filter((pod) => !pod.isReady && !drained.includes(pod));
  const evicted = onFailedNodes.filter((pod) => pod.deadlineMs !== 0);
  if (others.length > evicted.length || working.length + onFailedNodes.length + drained.length < wanted)
    return [];
  // Evicted pods stay for as long as their node is dead, but do not explain a later rollout.
  if (others.some((pod) => !evicted.some(({ revision }) => revision === pod.revision))) return [];
  if (others.some((pod) => pod.hasFault || (!pod.isWaiting && stuck.includes(pod)))) return [];
  const nodes = [...onFailedNodes.flatMap((pod) => nodeOf(pod) ?? []), ...drained.flatMap(awaitedBy)];
  return [...new Set(nodes)].map(({ name, uid }) => ({ name, uid }));
}
