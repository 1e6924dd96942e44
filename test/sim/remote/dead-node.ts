import type { startedKubernetes } from './kubernetes.ts';

export const check = { id: 'k8s', kubernetes: '*', interval: '30s', start_period: '0s' };
export const chart = { checks: [{ ...check, once_per_site: true }] };
export type Scenario = Awaited<ReturnType<typeof startedKubernetes>>;

/** Kubernetes notices that the kubelet of `a` is silent. */
export async function loseKubelet({ api, run }: Scenario): Promise<void> {
  api.putWorkload('web', 'a', 'ready');
  await run(50_000);
  api.putNode('a', { ready: 'Unknown' });
  api.putWorkload('web', 'a', 'unready');
}
