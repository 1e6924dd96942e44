/** Lists the objects of a cluster. Each page is reduced at once, so only one page is in memory. */
import { ApiError, type KubernetesApi } from './api.ts';
import { type ApiCronJob, type ApiJob, type CronJob, type Job, readCronJob, readJob } from './cron-job.ts';
import type { Cluster } from './judge.ts';
import { type ApiNode, type Node, readNode } from './node.ts';
import { idOf, type Metadata, ownerOf, timeOf } from './objects.ts';
import type { Owner } from './owner.ts';
import { type ApiPod, type Pod, readPod } from './pod.ts';
import type { Selection } from './selection.ts';
import { type ApiWorkload, readWorkload, type Workload, workloadKinds } from './workload.ts';

interface ApiEvent {
  readonly metadata: Metadata;
  readonly involvedObject: { readonly uid: string };
  readonly reason?: string;
  readonly message?: string;
  readonly lastTimestamp?: string;
}

/** Events that repeat what the status of a pod says, or that healthy pods have too. */
const uselessWarnings: readonly unknown[] = [
  'BackOff',
  'Failed',
  'FailedScheduling',
  'DNSConfigForming',
  'MissingClusterDNS',
];

/** Asks only for one namespace if that is enough, so that a Role in that namespace is enough, too. */
function pathOf(group: string, kind: string, { namespace }: Selection): string {
  return `/${group}/v1${namespace ? `/namespaces/${namespace}` : ''}/${kind.toLowerCase()}s`;
}

/** Rejects if any list fails, because missing objects would end their problems. */
export async function readCluster(api: KubernetesApi, selection: Selection): Promise<Cluster> {
  const workloads: Workload[] = [];
  const cronJobs: CronJob[] = [];
  /** The objects whose pods and Jobs are never an item of their own, also if they are excluded. */
  const listed = new Set<string>();
  const isWanted = (kind: string, metadata: Metadata) => {
    listed.add(idOf(kind, metadata));
    return !metadata.deletionTimestamp && selection.has(idOf(kind, metadata));
  };
  for (const kind of workloadKinds) {
    await api.list<ApiWorkload>(pathOf('apis/apps', kind, selection), (workload) => {
      if (isWanted(kind, workload.metadata)) workloads.push(readWorkload(kind, workload));
    });
  }
  await api.list<ApiCronJob>(pathOf('apis/batch', 'CronJob', selection), (cronJob) => {
    if (isWanted('CronJob', cronJob.metadata)) cronJobs.push(readCronJob(cronJob));
  });
  const jobs = new Map(cronJobs.map(({ id }) => [id, [] as Job[]]));
  const owners = new Map<string, Owner>();
  // Take the time before the pods are read, so that a slow list makes no pod look older.
  const nowMs = await api.list<ApiJob>(pathOf('apis/batch', 'Job', selection), (object) => {
    const job = readJob(object);
    const owner = ownerOf('Job', object.metadata);
    const id = idOf(owner.kind, owner);
    jobs.get(id)?.push(job);
    const { name, namespace = '' } = object.metadata;
    if (listed.has(id)) listed.add(job.id);
    // With `restartPolicy: OnFailure`, a Job deletes its pod when it gives up. Its problem must stay.
    else if (selection.has(job.id))
      owners.set(job.id, { kind: 'Job', namespace, name, isStatic: false, job, pods: [] });
  });
  const pods = new Map([...workloads, ...[...jobs.values()].flat()].map(({ id }) => [id, [] as Pod[]]));
  await api.list<ApiPod>(pathOf('api', 'Pod', selection), (pod) => {
    const owner = ownerOf('Pod', pod.metadata);
    const id = idOf(owner.kind, owner);
    if (!listed.has(id) && !owners.has(id) && selection.has(id)) owners.set(id, { ...owner, pods: [] });
    (pods.get(id) ?? owners.get(id)?.pods)?.push(readPod(pod));
  });
  // The nodes come last, so that the node of each pod is known.
  return { nowMs, workloads, cronJobs, jobs, pods, owners, nodes: await readNodes(api, selection) };
}

async function readNodes(api: KubernetesApi, { namespace }: Selection): Promise<Cluster['nodes']> {
  const nodes = new Map<string, Node>();
  try {
    await api.list<ApiNode>('/api/v1/nodes', (node) => nodes.set(node.metadata.name, readNode(node)));
    return nodes;
  } catch (error) {
    if (namespace !== undefined && error instanceof ApiError && error.status === 403) return null;
    throw error;
  }
}

/** Returns the newest warning of each object with one of these UIDs. No verdict needs it, so this never rejects. */
export async function readWarnings(api: KubernetesApi, selection: Selection, uids: ReadonlySet<string>) {
  const warnings = new Map<string, { atMs: number; message: string }>();
  const receive = ({ metadata, involvedObject: { uid }, reason, message = '', lastTimestamp }: ApiEvent) => {
    const atMs = timeOf(lastTimestamp ?? metadata.creationTimestamp);
    if (uids.has(uid) && !uselessWarnings.includes(reason) && atMs >= (warnings.get(uid)?.atMs ?? 0))
      warnings.set(uid, { atMs, message });
  };
  if (uids.size > 0)
    await api
      .list(`${pathOf('api', 'Event', selection)}?fieldSelector=type%3DWarning`, receive)
      .catch(() => {});
  return warnings;
}
