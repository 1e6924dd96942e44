/** Controls the test cluster, the chart, and the workloads in the namespace `shop`. */
import { attempt, run } from '../hosts/commands.ts';
import { documentedCommand } from '../hosts/documents.ts';

// Outside of `run`, kubectl and helm would reach the developer's own cluster.
export const folder = process.env.ROLLCALL_KUBERNETES;
if (process.env.KUBECONFIG !== `${folder}/state/admin.kubeconfig`)
  throw new Error('Run the scenarios with `sudo test/kubernetes/run`.');

export const guide = 'docs/how-to/monitor-kubernetes.md';

export const shell = (line: string, input = '') => run(['bash', '-ec', line], { input });
export const kubectl = (line: string, input = '') => shell(`kubectl ${line}`, input);
/** Runs kubectl in the namespace into which the guide installs the chart. */
export const inChart = (line: string) => kubectl(`--namespace rollcall ${line}`);
export const cluster = (line: string) => shell(`test/kubernetes/cluster ${line}`);

/** Runs the guide's `helm upgrade` with these values in YAML, and does not wait for the pods. */
export function upgradeChart(values: string, options = ''): Promise<string> {
  const command = documentedCommand(guide, 'Change the checks', /^helm upgrade/);
  return shell(`${command.replace('my-values.yaml', '-')} ${options}`, values);
}

export function waitForAgents(): Promise<string> {
  return inChart('rollout status daemonset/rollcall --timeout 4m');
}

export interface AgentPod {
  readonly name: string;
  readonly node: string;
  readonly isReady: boolean;
  readonly restarts: number;
}

export async function agentPods(): Promise<AgentPod[]> {
  const columns =
    ':metadata.name,:spec.nodeName,:status.containerStatuses[0].ready,:status.containerStatuses[0].restartCount';
  const table = await inChart(`get pods --no-headers --sort-by spec.nodeName -o 'custom-columns=${columns}'`);
  return (table.match(/.+/g) ?? []).map((row) => {
    const [name = '', node = '', ready, restarts] = row.split(/ +/);
    return { name, node, isReady: ready === 'true', restarts: Number(restarts) };
  });
}

interface Workload {
  /** Default: `box:1`. The nodes also have `box:2`. */
  readonly image?: string;
  /** A shell command. Default: run until SIGTERM. */
  readonly script?: string;
  /** Default: 1. */
  readonly replicas?: number;
  /** The only node on which the pods may run. Default: any. */
  readonly node?: string;
}

/** Creates or changes a Deployment, and does not wait for its pods. */
export async function deploy(name: string, workload: Workload = {}): Promise<void> {
  const { image = 'box:1', script, replicas = 1, node } = workload;
  const pod = {
    containers: [{ name, image, command: script && ['sh', '-c', script] }],
    nodeSelector: node && { 'kubernetes.io/hostname': node },
  };
  const labels = { app: name };
  const spec = { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } };
  const items = [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } },
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name, namespace: 'shop' }, spec },
  ];
  await kubectl('apply --filename -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
}

/** As `deploy`, but waits until the rollout is complete. */
export async function rollOut(name: string, workload: Workload = {}): Promise<void> {
  await deploy(name, workload);
  await kubectl(`--namespace shop rollout status deployment/${name} --timeout 4m`);
}

export async function printPods(): Promise<void> {
  const script = `kubectl get nodes,pods --all-namespaces -o wide
    kubectl --namespace rollcall logs --selector app.kubernetes.io/name=rollcall --prefix --tail 25 --ignore-errors --request-timeout 10s`;
  console.log(`${(await attempt(['bash', '-c', script])).output}\nMore logs are in ${folder}/logs.`);
}
