/**
 * Checks the nodes and workloads of a Kubernetes cluster. This file runs the steps, and reports an API that
 * cannot be read. The rules are in `checks/kubernetes/`.
 */
import { messageOf } from '../../proto/errors.ts';
import { runSliced } from '../../proto/runtime/slices/scheduler.ts';
import { LightAbortController } from '../../proto/runtime/tasks/light-abort.ts';
import { afterRunning } from '../../proto/runtime/tasks/running-time.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { durationText } from '../../proto/time/duration.ts';
import { ApiError, type KubernetesApi, type KubernetesHost } from '../kubernetes/api.ts';
import { judgeCluster, type Records } from '../kubernetes/judge.ts';
import { limitsOf, undecided, withMessage } from '../kubernetes/objects.ts';
import { readCluster, readWarnings } from '../kubernetes/read-cluster.ts';
import { selectionOf } from '../kubernetes/selection.ts';
import {
  type CheckResult,
  type CheckType,
  critical,
  type ItemResult,
  type RunContext,
} from './check-type.ts';
import { failingItemsMax, foundItems } from './items.ts';

type Spec = SpecOf<'kubernetes'>;

/** Keys in the memory of the check: the records of the objects, and since when the API cannot be read. */
const recordsKey = 'kubernetes:records';
const unreadableKey = 'kubernetes:unreadable';

export function kubernetesCheck(host: KubernetesHost): CheckType<Spec> {
  return {
    async run(spec, { memory = new Map(), timeoutMs, signal }) {
      const startedWallMs = host.clock.wallMs();
      const abort = new LightAbortController();
      const close = () => abort.abort();
      const timer = afterRunning(host.clock, timeoutMs, () =>
        abort.abort(new Error(`no complete answer within the timeout of ${durationText(timeoutMs)}`)),
      );
      signal.addEventListener('abort', close, { once: true });
      try {
        const api = await host.openKubernetes(spec.kubeconfigFile, abort.signal);
        const items = await findItems(host, api, spec, memory);
        memory.delete(unreadableKey);
        return summary(spec, withinLimit(items));
      } catch (error) {
        const output = `The Kubernetes API cannot be read: ${messageOf(error)}${adviceFor(error, spec)}`;
        if (!memory.has(unreadableKey) && !signal.aborted) memory.set(unreadableKey, startedWallMs);
        // Wait for an API server that restarts, but report at once a check that has never worked.
        const isRecent =
          Math.abs(host.clock.wallMs() - Number(memory.get(unreadableKey))) < limitsOf(spec.graceMs).apiMs;
        return isRecent && memory.has(recordsKey) ? undecided(output) : critical(output);
      } finally {
        timer.cancel();
        signal.removeEventListener('abort', close);
        close();
      }
    },
  };
}

async function findItems(
  { clock }: KubernetesHost,
  api: KubernetesApi,
  { pattern, graceMs }: Spec,
  memory: NonNullable<RunContext['memory']>,
): Promise<ItemResult[]> {
  const selection = selectionOf(pattern);
  const cluster = await readCluster(api, selection);
  const earlier = memory.get(recordsKey) as Records | undefined;
  const { findings, records } = await runSliced(
    clock,
    judgeCluster(cluster, selection, limitsOf(graceMs), earlier),
  );
  memory.set(recordsKey, records);
  const warnings = await readWarnings(
    api,
    selection,
    new Set([...findings.values()].flatMap(({ eventsOf }) => eventsOf ?? [])),
  );
  return [...findings].map(([name, { eventsOf = '', output, ...finding }]) => {
    // A message about several problems shows only the first line of each.
    const [first, ...rest] = output.split('\n');
    const message = warnings.get(eventsOf)?.message;
    return {
      ...finding,
      name,
      output: message ? [withMessage(`${first}. Last warning`, message), ...rest].join('\n') : output,
    };
  });
}

/**
 * Workloads that failed nodes explain get only the room that other failing items leave. Otherwise a node with
 * 110 pods would make the check itself critical, and keep unrelated problems from being reported.
 */
function withinLimit(items: readonly ItemResult[]): ItemResult[] {
  const failing = items.filter(({ status }) => status !== 'passing');
  const explained = failing.filter(
    ({ name, failedNodes }) => failedNodes?.length && !name.startsWith('node/'),
  );
  const room = Math.max(0, failingItemsMax - (failing.length - explained.length));
  const surplus = new Set(explained.slice(room));
  return items.map((item) => (surplus.has(item) ? { ...item, ...undecided(item.output) } : item));
}

function summary({ pattern: { include } }: Spec, items: readonly ItemResult[]): CheckResult {
  if (items.length === 0) {
    const output = `No node or workload matches "${include}"`;
    return { status: include.includes('*') ? 'warning' : 'critical', output, items };
  }
  const result = foundItems('object', items);
  const nodes = items.filter(({ name }) => name.startsWith('node/')).length;
  const counts = Object.entries({ node: nodes, workload: items.length - nodes })
    .filter(([, count]) => count > 0)
    .map(([noun, count]) => `${count} ${noun}${count === 1 ? '' : 's'}`);
  return result.status === 'passing' ? { ...result, output: `Watching ${counts.join(' and ')}` } : result;
}

function adviceFor(error: unknown, { pattern }: Spec): string {
  if (!(error instanceof ApiError && error.status === 403)) return '';
  const rights =
    '\nThe check needs the right to list deployments, statefulsets, daemonsets, cronjobs, jobs, pods';
  return selectionOf(pattern).namespace
    ? `${rights} and events.`
    : `${rights}, events and nodes. With rights in only one namespace, use the pattern "NAMESPACE/*".`;
}
