/** A site whose three hosts share a check with `once_per_site`. */
import { expect, onTestFinished, vi } from 'vitest';
import { LocalRuntime } from '../../../agent/local/local-runtime.ts';
import { type CheckResult, critical, passing, type RunContext } from '../../../checks/types/check-type.ts';
import type { RemoteClusterOptions } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

export const check = {
  id: 'apps',
  os_service: '*',
  interval: '10s',
  start_period: '0s',
  once_per_site: true,
};
export const member = { site: 'prod', file: { checks: [check] } };

/** Stands for what the check reads. Its only item is `web`. */
export class Apps {
  web = passing('web works');
  isReadableFrom = (_node: string) => true;
  /** The host of each run. */
  readonly readers: string[] = [];
  /** The number of runs, as the check has counted them in its memory. */
  remembered = 0;

  run(node: string, { memory }: RunContext): CheckResult {
    this.readers.push(node);
    this.remembered = Number(memory!.get('runs') ?? 0) + 1;
    memory!.set('runs', this.remembered);
    if (!this.isReadableFrom(node)) return critical('The API does not answer');
    return passing('Watching 1 app', { items: [{ name: 'web', ...this.web }] });
  }
}

export async function startedSite(options: Partial<RemoteClusterOptions> = {}) {
  const apps = new Apps();
  const { open } = LocalRuntime;
  const spy = vi.spyOn(LocalRuntime, 'open').mockImplementation((ports) => {
    const { load } = ports.checkTypes;
    ports.checkTypes.load = async (type) =>
      type === 'os_service'
        ? { run: async (_, context) => apps.run(ports.config.nodeName, context) }
        : load(type);
    return open(ports);
  });
  onTestFinished(() => spy.mockRestore());
  const scenario = await started({ servers: 1, hosts: { k1: member, k2: member, k3: member }, ...options });
  const { cluster, observer, run } = scenario;
  const failWeb = async () => {
    apps.web = critical('exit code 3');
    await run(minuteMs);
    expect(observer.told('ops')).toEqual(['firing prod/apps:web']);
  };
  const replaceAgents = async (checks: object[]) => {
    for (const host of cluster.remotes) {
      host.stop();
      await run(8_000);
      await cluster.configure(host, { checks });
      host.start();
      await run(8_000);
    }
  };
  return { ...scenario, apps, failWeb, replaceAgents, reader: () => cluster.host(apps.readers.at(-1)!) };
}
