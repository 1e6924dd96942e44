/** With the packaged checks, one receiver and no routes, a person hears of every kind of problem. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { LocalRuntime } from '../../../agent/local/local-runtime.ts';
import { type CheckResult, critical, passing, warning } from '../../../checks/types/check-type.ts';
import { root } from '../../docs/documents.ts';
import type { RemoteHostOptions } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

const packaged: object[] = parse(readFileSync(`${root}agent/package/etc/checks.yaml`, 'utf8')).checks;

function host(site = '', checks: object[] = [], services: object[] = []): RemoteHostOptions {
  return { ...(site && { site }), services: ['*'], file: { checks: [...packaged, ...checks], services } };
}

/** The keys of `results` are `HOST/TYPE`. All other checks of the machine pass. */
async function startedWithDefaults(hosts: Record<string, RemoteHostOptions>) {
  const results = new Map<string, CheckResult>();
  const { open } = LocalRuntime;
  const spy = vi.spyOn(LocalRuntime, 'open').mockImplementation((ports) => {
    const { load } = ports.checkTypes;
    ports.checkTypes.load = async (type) =>
      type === 'tcp'
        ? load(type)
        : { run: async () => results.get(`${ports.config.nodeName}/${type}`) ?? passing('fine') };
    return open(ports);
  });
  onTestFinished(() => spy.mockRestore());
  const serverFile = { notify: { routes: undefined } };
  return { ...(await started({ servers: 1, hosts, serverFile })), results };
}

test('each severity of a check, a host, a site and a service is sent within 20 minutes', async () => {
  const check = { process: 'app', interval: '1m' };
  const ofSite = { id: 'app', ...check, once_per_site: true };
  const { cluster, observer, run, results } = await startedWithDefaults({
    healthy: host(),
    filling: host(),
    full: host(),
    dead: host(),
    stopped: host(),
    'cut-1': host('cut'),
    'dark-1': host('dark'),
    'slow-1': host('slow', [ofSite]),
    'broken-1': host('broken', [ofSite]),
    cache: host('', [], [{ name: 'cache', check: { id: 'cache', ...check } }]),
    queue: host('', [], [{ name: 'queue', check: { id: 'queue', ...check } }]),
    pair: host('', [], [{ name: 'pair', min_passing: 2 }]),
    spare: host('', [], [{ name: 'pair', min_passing: 2 }]),
  });
  for (const key of ['filling/disk', 'slow-1/process', 'cache/process']) results.set(key, warning('worn'));
  for (const key of ['full/disk', 'broken-1/process', 'queue/process']) results.set(key, critical('broken'));
  cluster.host('dead').end('power');
  cluster.link('cut').isUp = false;
  for (const name of ['stopped', 'dark-1', 'spare']) cluster.host(name).stop();
  await run(20 * minuteMs);
  const told = observer.messages.flatMap(({ alerts }) =>
    alerts.map(({ node, check, service, status }) => `${node}/${check || service} ${status}`),
  );
  expect(new Set(told)).toEqual(
    new Set([
      'filling/host-disks warning',
      'full/host-disks critical',
      'dead/ failed',
      'stopped/ missing',
      'spare/ missing',
      'cut/ failed',
      'dark/ failed',
      'slow/app warning',
      'broken/app critical',
      'cache/cache warning',
      'queue/queue critical',
      '/pair critical',
    ]),
  );
  expect(observer.message('firing filling/host-disks').title).toBe('filling: file systems has a warning');
});
