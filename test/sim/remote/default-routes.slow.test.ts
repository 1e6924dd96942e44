/** With the packaged checks, one receiver and no routes, a person hears of warnings and failures. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { LocalRuntime } from '../../../agent/local/local-runtime.ts';
import { type CheckResult, critical, passing, warning } from '../../../checks/types/check-type.ts';
import { root } from '../../docs/documents.ts';
import type { RemoteHostOptions } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

const packaged: object[] = parse(readFileSync(`${root}agent/package/etc/checks.yaml`, 'utf8')).checks;

function host(site = '', checks: object[] = []): RemoteHostOptions {
  return { ...(site && { site }), file: { checks: [...packaged, ...checks] } };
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

test('each severity of a packaged check and of a check of a site is sent within 20 minutes', async () => {
  const ofSite = { id: 'app', process: 'app', interval: '1m', once_per_site: true };
  const { observer, run, results } = await startedWithDefaults({
    healthy: host(),
    filling: host(),
    full: host(),
    'slow-1': host('slow', [ofSite]),
    'broken-1': host('broken', [ofSite]),
  });
  for (const key of ['filling/disk', 'slow-1/process']) results.set(key, warning('worn'));
  for (const key of ['full/disk', 'broken-1/process']) results.set(key, critical('broken'));
  await run(20 * minuteMs);
  const told = observer.messages.flatMap(({ alerts }) =>
    alerts.map(({ node, check, status }) => `${node}/${check} ${status}`),
  );
  expect(new Set(told)).toEqual(
    new Set([
      'filling/host-disks warning',
      'full/host-disks critical',
      'slow/app warning',
      'broken/app critical',
    ]),
  );
  expect(observer.message('firing filling/host-disks').title).toMatch(
    /^file systems on filling has a warning/,
  );
});
