/** What people are told about a check with `once_per_site` while it moves between the hosts of its site. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { LocalRuntime } from '../../../agent/local/local-runtime.ts';
import { type CheckResult, critical, passing, type RunContext } from '../../../checks/types/check-type.ts';
import type { ParamsOf } from '../../../proto/rpc/rpc.ts';
import { commandLevels } from '../../../proto/version.ts';
import { callLeader } from '../system/applying.ts';
import { tokenOf } from '../system/enrollment.ts';
import { type RemoteClusterOptions, webhook } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

const check = { id: 'apps', os_service: '*', interval: '10s', start_period: '0s', once_per_site: true };
const member = { site: 'prod', file: { checks: [check] } };

/** Stands for what the check reads. Its only item is `web`. */
class Apps {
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

async function startedSite(options: Partial<RemoteClusterOptions> = {}) {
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

test('an item stays one problem through an upgrade, an election and the death of the host that runs it', async () => {
  const { cluster, system, observer, run, apps, failWeb, replaceAgents, reader } = await startedSite({
    servers: 3,
  });
  await failWeb();
  expect(observer.message('firing prod/apps:web').text).toMatch(/exit code 3/);
  expect(observer.message('firing prod/apps:web').title).toBe('prod: apps: web is critical');
  expect(new Set(apps.readers).size).toBe(1);
  const rows = Object.keys(await cluster.catalog()).filter((key) => key.includes('apps'));
  expect(rows).toEqual(['prod/apps', 'prod/apps:web']);

  // Only an agent that was given the status keeps the item critical with this result.
  apps.web = passing('web has just restarted', { isInconclusive: true });
  observer.mark();
  await replaceAgents([{ ...check, interval: '9s' }]);
  await run(10_000);
  const dying = reader();
  const leader = system.servers.find(({ isLeader }) => isLeader)!;
  leader.end('kill');
  await run(2_000);
  leader.start();
  await run(40_000);
  expect(reader()).toBe(dying);
  dying.end('power');
  await run(50_000);
  expect(reader().name).not.toBe(dying.name);
  await run(minuteMs);
  expect(apps.remembered).toBe(apps.readers.length);
  expect(observer.logged(/apps/)).toEqual([]);

  apps.web = passing('web works');
  await run(90_000);
  expect(observer.told().filter((line) => !line.includes(leader.name))).toEqual([
    `firing ${dying.name}`,
    'resolved prod/apps:web',
  ]);
  expect(observer.logged(/^check.*apps/)).toEqual([
    'check.changed prod/apps:web passing',
    'check.removed prod/apps:web',
  ]);
});

test('a failure of the check counts only if other hosts see it too, and ends if one host does not', async () => {
  const { observer, run, apps, failWeb, reader } = await startedSite();
  await failWeb();
  observer.mark();
  const first = reader().name;
  apps.isReadableFrom = (node) => node !== first;
  await run(minuteMs);
  expect(reader().name).not.toBe(first);
  expect(observer.everything()).toEqual([]);
  apps.isReadableFrom = () => false;
  await run(90_000);
  expect(observer.told()).toEqual(['firing prod/apps']);
  const last = reader().name;
  apps.isReadableFrom = (node) => node !== last;
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing prod/apps', expect.stringMatching(/resolved prod\/apps$/)]);
});

test('the only host with the check reports its failure, and the check is stale after that host dies', async () => {
  const { cluster, observer, run, apps } = await startedSite({ hosts: { k1: member, k2: { site: 'prod' } } });
  apps.isReadableFrom = () => false;
  await run(90_000);
  expect(observer.told()).toEqual(['firing prod/apps']);
  apps.isReadableFrom = () => true;
  await run(2 * minuteMs);
  observer.mark();
  cluster.host('k1').end('power');
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing k1', 'firing prod/apps']);
  expect(observer.event('check.changed prod/apps stale').Output).toMatch(/No agent of site prod runs/);
});

test('a dark site is one problem, also for a receiver of only the check', async () => {
  const routes = [{ receiver: 'dev', match: { check: 'apps*', site: 'prod' } }, { receiver: 'ops' }];
  const notify = { routes, receivers: [webhook('ops'), webhook('dev')] };
  const { cluster, observer, run, failWeb } = await startedSite({ serverFile: { notify } });
  await failWeb();
  cluster.link('prod').isUp = false;
  await run(4 * minuteMs);
  expect(await cluster.catalog()).toMatchObject({ 'prod/apps': 'pending', 'prod/apps:web': 'critical' });
  cluster.link('prod').isUp = true;
  await run(3 * minuteMs);
  for (const receiver of ['ops', 'dev'])
    expect(observer.told(receiver)).toEqual(['firing prod/apps:web', 'firing prod', 'resolved prod']);
  expect(await cluster.catalog()).toMatchObject({ 'prod/apps': 'passing', 'prod/apps:web': 'critical' });
});

test('a check that no host has any more goes away with its items', async () => {
  const { observer, run, failWeb, replaceAgents } = await startedSite();
  await failWeb();
  observer.mark();
  await replaceAgents([]);
  await run(4 * minuteMs);
  expect(observer.logged(/^check.*apps/)).toEqual(['check.removed prod/apps', 'check.removed prod/apps:web']);
  expect(observer.told()).toEqual(['resolved prod/apps:web']);
});

test('hosts warn until the upgrade is finalized, and while they have no site', async () => {
  const { supported } = commandLevels;
  const setLevel = (level: number) => void Object.assign(commandLevels, { supported: level });
  onTestFinished(() => setLevel(supported));
  setLevel(2);
  const { cluster, system, run } = await startedSite({ hosts: { k1: member, r1: { file: member.file } } });
  const warnings = async () => {
    const params = { query: { of: 'all' }, mode: 'stale', maxStaleMs: null } as const;
    const { checks } = (await callLeader(system, 'catalog.query', params)).rows;
    return checks.filter(({ status }) => status === 'warning').map(({ node, output }) => `${node} ${output}`);
  };
  expect(await warnings()).toEqual(Array(2).fill(expect.stringMatching(/is not run.*finalize-upgrade/)));
  cluster.host('s1').end('kill');
  setLevel(supported);
  cluster.host('s1').start();
  await run(15_000);
  await callLeader(system, 'upgrade.finalize', {});
  await run(30_000);
  expect(await warnings()).toEqual([expect.stringMatching(/^r1 .*needs a site/)]);
  expect(await cluster.catalog()).toMatchObject({ 'prod/apps': 'passing' });
});

test('a host writes only a few ordinary checks, and only of its own site', async () => {
  const { cluster, system, run } = await startedSite({ hosts: { k1: member, r1: { site: 'shop' } } });
  const query = { query: { of: 'nodes' }, mode: 'stale', maxStaleMs: null } as const;
  const { nodes } = (await callLeader(system, 'catalog.query', query)).rows;
  const agent = (node: string) => ({ node, nodeId: nodes.find(({ name }) => name === node)!.id });
  const ask = async (given: Partial<ParamsOf<'site.lease'>>) => {
    const params = { ...agent('r1'), check: 'apps', isRunning: given.report !== undefined, ...given };
    const answer = cluster
      .host('r1')
      .api!.rpc.call('site.lease', params, { token: tokenOf('r1', 'agent') })
      .then(
        ({ isHolder }) => isHolder,
        ({ code }) => code,
      );
    await run(1_000);
    return answer;
  };
  const row = {
    id: 'apps',
    name: 'apps',
    notes: '',
    status: 'critical',
    output: '',
    serviceId: '',
    type: '',
    definition: {},
  } as const;
  const report = { check: row, items: [], outcome: 'worked' as const, memory: '' };
  expect(await ask({ ...agent('k1'), report })).toBe('PERMISSION_DENIED');
  expect(await ask({ check: '_node_maintenance' })).toBe('BAD_REQUEST');
  expect([await ask({ report }), await ask({}), await ask({ report })]).toEqual([false, true, true]);
  expect(await ask({ report: { ...report, items: [{ ...row, id: 'serfHealth' }] } })).toBe('BAD_REQUEST');
  for (let n = 2; n <= 9; n++) expect(await ask({ check: `c${n}` })).toBe(n <= 8 || 'BAD_REQUEST');
  expect(await cluster.catalog()).toMatchObject({ 'prod/apps': 'passing', 'shop/apps': 'critical' });

  // The servers store no check of this type, and must not keep its items when they forget its lease.
  const unstored = { ...row, id: 'c2', type: 'maintenance' };
  await ask({ check: 'c2', report: { ...report, check: unstored, items: [{ ...row, id: 'c2:web' }] } });
  await run(3 * minuteMs);
  expect(await cluster.catalog()).not.toHaveProperty('shop/c2:web');
});
