/** What people are told about a check with `once_per_site` while it moves between the hosts of its site. */
import { expect, test } from 'vitest';
import { passing } from '../../../checks/types/check-type.ts';
import type { ParamsOf } from '../../../proto/rpc/rpc.ts';
import { callLeader } from '../system/applying.ts';
import { tokenOf } from '../system/enrollment.ts';
import { minuteMs } from './scenario.ts';
import { check, member, startedSite } from './site-check.ts';

test('an item stays one problem through an upgrade, an election and the death of the host that runs it', async () => {
  const { cluster, system, observer, run, apps, failWeb, replaceAgents, reader } = await startedSite({
    servers: 3,
  });
  await failWeb();
  expect(observer.message('firing prod/apps:web').title).toMatch(
    /^apps: web on prod is critical: .*exit code 3/,
  );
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

test('a check that no host has any more goes away with its items', async () => {
  const { observer, run, failWeb, replaceAgents } = await startedSite();
  await failWeb();
  observer.mark();
  await replaceAgents([]);
  await run(4 * minuteMs);
  expect(observer.logged(/^check.*apps/)).toEqual(['check.removed prod/apps', 'check.removed prod/apps:web']);
  expect(observer.told()).toEqual(['resolved prod/apps:web']);
});

test('hosts warn while they have no site', async () => {
  const { cluster, system, run } = await startedSite({ hosts: { k1: member, r1: { file: member.file } } });
  const warnings = async () => {
    const params = { query: { of: 'all' }, mode: 'stale', maxStaleMs: null } as const;
    const { checks } = (await callLeader(system, 'catalog.query', params)).rows;
    return checks.filter(({ status }) => status === 'warning').map(({ node, output }) => `${node} ${output}`);
  };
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
