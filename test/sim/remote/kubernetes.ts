/** A Kubernetes cluster for simulated agents: an API with Nodes, and Deployments with one pod each. */
import type { Readable } from 'node:stream';
import { loadKubernetesNode } from '../../../agent/run/agent.ts';
import { ApiError, type KubernetesApi } from '../../../checks/kubernetes/api.ts';
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type { RemoteClusterOptions, RemoteHostOptions } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

// Virtual time does not wait for `import()`.
await loadKubernetesNode();
await checkTypes({} as CheckHost).load('kubernetes');

interface NodeFields {
  readonly uid?: string;
  readonly ready?: 'True' | 'Unknown';
  readonly taint?: string;
  readonly unschedulable?: boolean;
  readonly deletionTimestamp?: string;
}

export class SimKubernetes {
  /** `hang` affects only the watches that begin meanwhile, and `expired` ends each watch with 410. */
  fault: 'hang' | 'expired' | 'unauthorized' | null = null;
  readonly #clock: Clock;
  readonly #created: string;
  readonly #nodes = new Map<string, object>();
  readonly #workloads = new Map<string, { deployment: object; pod: object }>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#created = new Date(clock.wallMs() - 3_600_000).toISOString();
  }

  putNode(name: string, fields: NodeFields = {}): void {
    const { uid = `uid-${name}`, ready = 'True', taint, unschedulable, deletionTimestamp } = fields;
    this.#nodes.set(name, {
      metadata: { name, uid, creationTimestamp: this.#created, deletionTimestamp },
      spec: { unschedulable, taints: taint ? [{ key: taint, effect: 'NoSchedule' }] : [] },
      status: { conditions: [this.#ready(ready)] },
    });
  }

  deleteNode(name: string): void {
    this.#nodes.delete(name);
  }

  putWorkload(name: string, nodeName: string, phase: 'ready' | 'unready' | 'no image'): void {
    const metadata = { name, uid: name, namespace: 'shop', creationTimestamp: this.#created };
    const ready = phase === 'ready';
    const state =
      phase === 'no image'
        ? { waiting: { reason: 'ImagePullBackOff' } }
        : { running: { startedAt: this.#created } };
    this.#workloads.set(name, {
      deployment: {
        metadata,
        spec: { replicas: 1, selector: { matchLabels: { app: name } } },
        status: { replicas: 1, updatedReplicas: 1 },
      },
      pod: {
        metadata: {
          ...metadata,
          name: `${name}-abc-${nodeName}`,
          uid: `${name}-${nodeName}`,
          labels: { app: name, 'pod-template-hash': 'abc' },
          ownerReferences: [{ kind: 'ReplicaSet', name: `${name}-abc`, controller: true }],
        },
        spec: { nodeName, containers: [{ name, image: 'box' }] },
        status: {
          phase: 'Running',
          conditions: [this.#ready(ready ? 'True' : 'False')],
          containerStatuses: [{ name, image: 'box', ready, restartCount: 0, state }],
        },
      },
    });
  }

  /** `process` is the clock of the agent. */
  open(process: Clock, signal: LightAbortSignal): KubernetesApi {
    return {
      list: async (path, receive) => {
        if (this.fault === 'unauthorized') throw new ApiError(401, 'Unauthorized');
        for (const item of this.#list(path)) receive(item as never);
        return this.#clock.wallMs();
      },
      stream: async (path) => this.#watch(path, process, signal) as unknown as Readable,
    };
  }

  #ready(status: string): object {
    return { type: 'Ready', status, lastTransitionTime: new Date(this.#clock.wallMs()).toISOString() };
  }

  #list(path: string): object[] {
    const { pathname, searchParams } = new URL(path, 'https://cluster');
    const workloads = [...this.#workloads.values()];
    if (pathname.endsWith('/pods')) return workloads.map(({ pod }) => pod);
    if (pathname.endsWith('/deployments')) return workloads.map(({ deployment }) => deployment);
    if (!pathname.endsWith('/nodes')) return [];
    const wanted = searchParams.get('fieldSelector')?.replace('metadata.name=', '');
    return [...this.#nodes].flatMap(([name, node]) => (name === (wanted ?? name) ? [node] : []));
  }

  async *#watch(path: string, process: Clock, signal: LightAbortSignal): AsyncGenerator<Buffer> {
    const isHanging = this.fault === 'hang';
    let sent: object | undefined;
    if (this.fault === 'expired') yield Buffer.from('{"type":"ERROR","object":{"code":410,"metadata":{}}}\n');
    for (let seconds = 0; isHanging || seconds < 30; seconds++) {
      if (signal.aborted) throw signal.reason;
      const [node] = this.#list(path);
      if (!isHanging && node !== sent) {
        const line = Buffer.from(
          `${JSON.stringify({ type: node ? 'MODIFIED' : 'DELETED', object: node ?? sent })}\n`,
        );
        yield* [line.subarray(0, 20), line.subarray(20)];
      }
      sent = node;
      await new Promise<void>((resolve) => void process.after(1_000, resolve));
    }
  }
}

/** Starts the site `prod` with an agent on each of `nodes`, and the `others`, which can also read the API. */
export async function startedKubernetes(
  nodes: readonly string[],
  file: object = {},
  others: Record<string, RemoteHostOptions> = {},
  options: Partial<RemoteClusterOptions> = {},
) {
  const scenario = await started({ servers: 1, isDirect: true, ...options });
  const { cluster, system, observer, run } = scenario;
  const api = new SimKubernetes(system.clock);
  for (const name of nodes) api.putNode(name);
  const agents = nodes.map((name) => [name, { site: 'prod', file: { kubernetes_node: name, ...file } }]);
  for (const host of await cluster.enroll({ ...Object.fromEntries(agents), ...others })) {
    host.programs = [];
    host.checkPorts = (process) => ({ openKubernetes: async (_file, signal) => api.open(process, signal) });
    host.start();
    await run(3_000);
  }
  await run(minuteMs);
  observer.mark();
  return { ...scenario, api };
}
