import { cloudCheck } from './cluster.ts';
import { started } from './scenario.ts';

export const checks = [
  cloudCheck('10s'),
  cloudCheck('30s', { success_before_passing: 3 }),
  cloudCheck('20s', { failures_before_warning: 1, failures_before_critical: 3 }),
  cloudCheck('2m', { start_period: '0s' }),
];
export const services = [
  { name: 'pay', checks: [cloudCheck('1m')] },
  { name: 'till', checks: [{ id: 'drawer', tcp: 'drawer:80', interval: '5s' }] },
];

export async function startedWithHost(
  site: string,
  file: Record<string, unknown> = { checks, services },
  serverFile = {},
) {
  const scenario = await started({ servers: 1, serverFile });
  const { cluster, system, observer, run } = scenario;
  system.devices.add('drawer');
  const [host] = await cluster.enroll({ r1: { site, file, services: ['*'] } });
  let suspendedMs = 0;
  const { hostPorts } = host!;
  host!.hostPorts = (process) => ({ ...hostPorts(process), suspendedMs: () => suspendedMs });
  host!.start();
  await run(70_000);
  observer.mark();
  const cut = async (durationMs: number) => {
    cluster.link('r1').isUp = false;
    await run(durationMs);
    cluster.link('r1').isUp = true;
  };
  // The monotonic clock of the host leaves this time out.
  const suspend = (durationMs: number) => {
    suspendedMs += durationMs;
  };
  return { ...scenario, cut, suspend };
}
