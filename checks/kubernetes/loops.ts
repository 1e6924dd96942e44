/**
 * Finds containers that crash, and pods that are replaced, again and again. Such pods can be ready in most
 * runs of the check, and the API shows only the last crash, so the check has to count.
 */
import { newest, type Timing } from './objects.ts';
import type { Exit, Pod } from './pod.ts';
import type { Workload } from './workload.ts';

/** Failures in a row, without a long run between them. */
interface Series {
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** The crashes of one container. `total` also counts those before this series. */
export interface Crashes extends Series {
  readonly key: string;
  readonly total: number;
  /** How long the last known run has lasted. */
  readonly runMs?: number;
}

/** The replacements in a workload, and the new pod that the check follows to see whether it lasts. */
export interface Replacements extends Series {
  readonly generation: number;
  /** The UID of the last pod that was replaced. */
  readonly lostUid?: string;
  readonly pod: Pick<Pod, 'uid' | 'nodeName' | 'revision' | 'createdMs'>;
}

/** The failures must go on for some time, because a pod may crash a few times until its database is up. */
export function isLoop({ count, firstMs, lastMs }: Series, { limits }: Timing): boolean {
  return count >= 3 && lastMs - firstMs >= limits.crashingMs;
}

/** One container is enough to find a loop, so the record need not grow with the workload. */
const crashesKeptMax = 10;

/** Returns the containers that have crashed at least twice in a row, the longest series first. */
export function countCrashes(pods: readonly Pod[], earlier: readonly Crashes[], timing: Timing) {
  const { nowMs, limits } = timing;
  const found = pods.flatMap((pod) =>
    pod.exits.flatMap((exit) => {
      const key = `${pod.uid}/${exit.container}`;
      const known = earlier.find((each) => each.key === key);
      const runMs = exit.isRemoved ? (known?.runMs ?? 0) : exit.endedMs - exit.startedMs;
      // A container that crashes every 12 minutes has not recovered after 10.
      const recoveryMs = runMs < limits.podMs ? limits.podMs : limits.crashPauseMs;
      const hasRecovered = nowMs - (exit.restartedMs || nowMs) >= recoveryMs;
      if (exit.isLost || exit.count < 2 || runMs >= limits.crashPauseMs || hasRecovered) return [];
      const { count, total, firstMs } = known ?? estimate(pod, exit, timing);
      const lastMs = exit.isRemoved && known?.total === exit.count ? known.lastMs : exit.endedMs;
      const crashes = { key, firstMs, lastMs, runMs, count: count + exit.count - total, total: exit.count };
      return [{ pod, exit, crashes }];
    }),
  );
  return found.sort((a, b) => a.crashes.firstMs - b.crashes.firstMs);
}

/** Returns the series to remember: those that were found, and those about which a status says nothing now. */
export function crashesToKeep(
  found: ReadonlyArray<{ crashes: Crashes }>,
  pods: readonly Pod[],
  earlier: readonly Crashes[],
  timing: Timing,
): Crashes[] | undefined {
  const unknown = earlier.filter(({ key }) => {
    const pod = pods.find(({ uid }) => key.startsWith(`${uid}/`));
    return pod && !hasRun(pod, timing) && !pod.exits.some(({ container }) => key.endsWith(`/${container}`));
  });
  const all = [...found.map(({ crashes }) => crashes), ...unknown];
  return all.length === 0 ? undefined : all.slice(0, crashesKeptMax);
}

/** Whether the status proves that all containers have run for long enough to end a crash loop. */
export function hasRun({ runningMs }: Pod, { nowMs, limits }: Timing): boolean {
  return runningMs > 0 && nowMs - runningMs >= limits.podMs;
}

/** With `restartPolicy: Never`, a Job makes a new pod after each crash. Returns the last pod of such a loop. */
export function failingPod(pods: readonly Pod[], timing: Timing): Pod | undefined {
  const hasLasted = (pod: Pod) =>
    hasRun(pod, timing) ||
    pod.exits.some(({ startedMs, endedMs }) => endedMs - startedMs >= timing.limits.crashPauseMs);
  const goodMs =
    newest(pods.filter((pod) => (pod.hasEnded && !pod.hasFault) || hasLasted(pod)))?.createdMs ?? 0;
  const failed = pods
    .filter((pod) => pod.hasEnded && pod.hasFault && pod.createdMs > goodMs)
    .sort((a, b) => a.createdMs - b.createdMs);
  const last = failed.at(-1);
  const series = last && { count: failed.length, firstMs: failed[0]!.createdMs, lastMs: last.createdMs };
  return series && isLoop(series, timing) ? last : undefined;
}

/**
 * Guesses when a series has begun that the check sees for the first time. Restarts from before the first run
 * count only if they were frequent over the pod's whole life: 20 in an hour do, and 20 in a month do not.
 */
function estimate(
  pod: Pod,
  { count: total, startedMs, endedMs, isRemoved }: Exit,
  { limits, isFirstRun }: Timing,
) {
  const averageMs = (endedMs - pod.createdMs) / total;
  return isFirstRun && averageMs < limits.podMs
    ? { total, count: total, firstMs: pod.createdMs + endedMs - startedMs }
    : { total, count: isRemoved ? 1 : 2, firstMs: startedMs };
}

/**
 * Counts how many new pods in a row were replaced before they had lasted `limits.podMs`. A replacement does
 * not count if a change of the workload explains it, or a node that is drained or has failed.
 */
export function countReplacements(
  { kind, generation, isInferred }: Workload,
  { live: pods, evicted }: Record<'live' | 'evicted', readonly Pod[]>,
  isInService: (nodeName: string) => boolean,
  earlier: Replacements | undefined,
  { nowMs, limits }: Timing,
): Replacements | undefined {
  // Only evictions count for an unknown owner, and each short-lived Job would otherwise need a record.
  if (isInferred && evicted.length === 0) return undefined;
  const isNew = ({ createdMs }: Pick<Pod, 'createdMs'>) => nowMs - createdMs < limits.podMs;
  const series = earlier && isNew(earlier.pod) ? earlier : undefined;
  const next = newest(pods.filter(isNew));
  if (next === undefined) return series?.generation === generation ? series : undefined;
  const { uid, nodeName, revision, createdMs } = next;
  const followed = { generation, pod: { uid, nodeName, revision, createdMs } };
  if (series === undefined) return { ...followed, ...evictionsBefore(next, evicted, limits.podMs) };
  const same = pods.find((pod) => pod.uid === series.pod.uid);
  if (same !== undefined) return { ...series, generation, pod: { ...series.pod, nodeName: same.nodeName } };
  // Only a Deployment keeps its evicted pods, and so shows that somebody has merely deleted a pod.
  // An unknown owner may replace its pods on purpose.
  const isDeleted =
    (kind === 'Deployment' || isInferred) && !evicted.some((pod) => pod.uid === series.pod.uid);
  if (isDeleted || generation !== series.generation || !isInService(series.pod.nodeName))
    return { ...series, ...followed };
  if (createdMs <= series.pod.createdMs) return series;
  if (revision !== series.pod.revision) return { ...series, ...followed };
  return {
    ...followed,
    lostUid: series.pod.uid,
    count: series.count + 1,
    firstMs: series.firstMs || createdMs,
    lastMs: createdMs,
  };
}

/** A Deployment keeps its evicted pods, which show the replacements from before the check began. */
function evictionsBefore(pod: Pod, evicted: readonly Pod[], lifeMsMax: number): Series {
  const series = { count: 0, firstMs: 0, lastMs: pod.createdMs };
  let replacedMs = pod.createdMs;
  for (const { revision, createdMs } of evicted.toSorted((a, b) => b.createdMs - a.createdMs)) {
    if (revision !== pod.revision || replacedMs - createdMs >= lifeMsMax) break;
    series.count += 1;
    series.firstMs = replacedMs;
    replacedMs = createdMs;
  }
  return series;
}
