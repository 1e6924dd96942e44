/** Turns the objects of a cluster into the items of the check. This code does no I/O and reads no clock. */
import type { Work } from '../../proto/runtime/slices/scheduler.ts';
import { type CronJob, type CronJobRecord, type Job, judgeCronJob } from './cron-job.ts';
import { judgeWorkload, type Nodes } from './judge-workload.ts';
import { judgeNode } from './node.ts';
import type { Finding, Limits } from './objects.ts';
import { judgeOwner, type Owner, type OwnerRecord } from './owner.ts';
import type { Pod } from './pod.ts';
import type { Selection } from './selection.ts';
import type { Workload } from './workload.ts';

export interface Cluster {
  readonly nowMs: number;
  /** All nodes, also those that the check does not select. */
  readonly nodes: Nodes;
  readonly workloads: readonly Workload[];
  readonly cronJobs: readonly CronJob[];
  /** The Jobs and the pods, by the id of their owner. */
  readonly jobs: ReadonlyMap<string, readonly Job[]>;
  readonly pods: ReadonlyMap<string, readonly Pod[]>;
  /** The owners of all other selected pods, by their id. */
  readonly owners: ReadonlyMap<string, Owner>;
}

/** What the check remembers about objects that still exist, by their UID, or by the id of an `Owner`. It is saved as JSON. */
export type Records = Record<string, OwnerRecord & CronJobRecord>;

/** `earlier` is undefined in the first run. Pauses after each object, so that the agent stays responsive. */
export function* judgeCluster(
  { nowMs, nodes, workloads, cronJobs, jobs, pods, owners }: Cluster,
  selection: Selection,
  limits: Limits,
  earlier: Records | undefined,
): Work<{ findings: Map<string, Finding>; records: Records }> {
  const timing = { nowMs, limits, isFirstRun: earlier === undefined };
  const cordoned = [...(nodes?.values() ?? [])].filter((node) => node.isCordoned);
  const isDraining = cordoned.some(
    (node) => nowMs - Math.max(node.cordonedMs, node.changedMs) < limits.rebootMs,
  );
  const findings = new Map<string, Finding>();
  const records: Records = {};
  const add = ({ id, uid }: { id: string; uid: string }, [finding, record]: [Finding, Records[string]]) => {
    findings.set(id, finding);
    const fields = Object.entries(record).filter(([, value]) => value !== undefined);
    if (fields.length > 0) records[uid] = Object.fromEntries(fields);
  };
  for (const [name, node] of nodes ?? []) {
    const isHere = ({ id, isPerNode }: Workload) =>
      !isPerNode && pods.get(id)!.some((pod) => pod.nodeName === name && !pod.hasEnded);
    const names = () => [...new Set(workloads.filter(isHere).map((workload) => workload.name))];
    const id = `node/${name}`;
    if (selection.has(id))
      add({ id, uid: node.uid }, judgeNode(node, names, earlier?.[node.uid]?.down, timing));
    yield;
  }
  for (const workload of workloads) {
    add(
      workload,
      judgeWorkload(
        workload,
        pods.get(workload.id)!,
        { nodes, cordoned },
        earlier?.[workload.uid] ?? {},
        timing,
      ),
    );
    yield;
  }
  for (const cronJob of cronJobs) {
    const own = jobs.get(cronJob.id)!.map((job) => ({ ...job, pods: pods.get(job.id)! }));
    add(cronJob, judgeCronJob(cronJob, own, isDraining, earlier?.[cronJob.uid] ?? {}, timing));
    yield;
  }
  const remembered = Object.keys(earlier ?? {}).filter((key) => key.includes('/') && selection.has(key));
  for (const id of new Set([...owners.keys(), ...remembered])) {
    const result = findings.has(id)
      ? undefined
      : judgeOwner(id, owners.get(id), { nodes, cordoned }, earlier?.[id], timing);
    if (result) add({ id, uid: id }, result);
    yield;
  }
  return { findings, records };
}
