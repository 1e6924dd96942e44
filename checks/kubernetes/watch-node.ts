/** Follows one Node of a Kubernetes cluster. */
import type { Readable } from 'node:stream';
import { messageOf } from '../../proto/errors.ts';
import { sleep } from '../../proto/runtime/tasks/notifier.ts';
import type { NodePhase } from '../../proto/schema/kubernetes-nodes.ts';
import type { KubernetesApi, KubernetesHost } from './api.ts';
import { isBeingRemoved, type RemovableNode } from './node-removal.ts';

type Node = RemovableNode & { metadata: { uid: string }; spec?: { unschedulable?: boolean } };

export interface NodeState {
  readonly uid: string;
  readonly phase: NodePhase;
}

export interface NodeListener {
  /** Called at each change, and at least every 30 s while the API answers. Null if there is no such Node. */
  onState(state: NodeState | null): void;
  /** Called when a watch has ended without an error. A state alone may come from a list. */
  onWatched(): void;
  onError(message: string): void;
}

/**
 * A watch on a dead connection looks like one without changes, so each watch is short. The next one must
 * begin while the pod still has its token, which it loses about 45 s after the Node was deleted.
 */
const watchSeconds = 30;
const timeoutMs = 35_000;
const roundMsMin = 5_000;
const eventLengthMax = 4 * 1_048_576;

/** Runs until `signal` aborts, and never rejects. */
export async function watchNode(
  host: KubernetesHost,
  name: string,
  listener: NodeListener,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const pause = sleep(host.clock, roundMsMin, signal);
    await withApi(host, signal, async (api) => {
      listener.onState(await readNode(api, name));
      // A watch without a `resourceVersion` begins with the current state, so it cannot be too old (410).
      const body = await api.stream(`${pathOf(name)}&watch=true&timeoutSeconds=${watchSeconds}`);
      for await (const line of linesOf(body)) {
        const { type, object } = JSON.parse(line);
        if (type === 'ERROR') return;
        listener.onState(type === 'DELETED' ? null : stateOf(object));
      }
      listener.onWatched();
    }).catch((error: unknown) => signal.aborted || listener.onError(messageOf(error)));
    await pause;
  }
}

/** Returns those of `names` that no Node has. Rejects if the API cannot be read. */
export function findDeletedNodes(
  host: KubernetesHost,
  names: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  return withApi(host, signal, async (api) => {
    const deleted: string[] = [];
    for (const name of names) if ((await readNode(api, name)) === null) deleted.push(name);
    return deleted;
  });
}

async function withApi<Result>(
  host: KubernetesHost,
  signal: AbortSignal,
  use: (api: KubernetesApi) => Promise<Result>,
): Promise<Result> {
  const connection = new AbortController();
  const close = () => connection.abort(new Error('the API server has not answered in time'));
  const timer = host.clock.after(timeoutMs, close);
  signal.addEventListener('abort', close);
  try {
    return await use(await host.openKubernetes('', connection.signal));
  } finally {
    timer.cancel();
    signal.removeEventListener('abort', close);
    close();
  }
}

async function readNode(api: KubernetesApi, name: string): Promise<NodeState | null> {
  let state: NodeState | null = null;
  await api.list<Node>(pathOf(name), (node) => {
    state = stateOf(node);
  });
  return state;
}

function pathOf(name: string): string {
  return `/api/v1/nodes?fieldSelector=metadata.name%3D${encodeURIComponent(name)}`;
}

function stateOf(node: Node): NodeState {
  const { uid } = node.metadata;
  if (isBeingRemoved(node)) return { uid, phase: 'removing' };
  return { uid, phase: node.spec?.unschedulable ? 'cordoned' : 'active' };
}

async function* linesOf(body: Readable): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of body) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop()!;
    if (rest.length > eventLengthMax) throw new Error(`an event has more than ${eventLengthMax} characters`);
    yield* lines;
  }
}
