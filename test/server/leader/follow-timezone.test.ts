import { expect, test } from 'vitest';
import type { CallMethod, ParamsOf } from '../../../proto/rpc/rpc.ts';
import { commandLevels } from '../../../proto/version.ts';
import { TestCluster, until } from '../cluster.ts';
import { sourcesOf } from './applied/sources.ts';

const [berlin, tokyo] = ['Europe/Berlin', 'Asia/Tokyo'];
const receivers = [{ name: 'ops', type: 'slack', url: 'https://example.com/hook' }];
const routes = [
  { receiver: 'ops', hours: '09:00-17:00' },
  { receiver: 'ops', hours: '18:00-19:00', timezone: 'UTC' },
  { receiver: 'nobody' },
];
const job = { name: 'backup', cron: '0 3 * * *' };

/** Starts a cluster in UTC, with a route, a job and a silence that name no zone, and one of each that names UTC. */
async function started(commandLevel: number = commandLevels.supported) {
  const cluster = new TestCluster('zone');
  const server = await cluster.grow(1, { commandLevel });
  await cluster.settle(2_000);
  const call = <Method extends CallMethod>(method: Method, params: ParamsOf<Method>) =>
    until(cluster, server.rpc.call(method, params as never));
  const apply = (notify: unknown, more: Partial<ParamsOf<'fleet.put'>> = {}) =>
    call('fleet.put', {
      definitions: sourcesOf({ cron_jobs: [job, { ...job, name: 'fixed', timezone: 'UTC' }] }),
      notify: JSON.stringify(notify),
      statusPage: '{"title": "Shop"}',
      prune: false,
      dryRun: false,
      by: '',
      ...more,
    });
  await apply({ receivers, routes });
  for (const [id, mark] of Object.entries({ weekly: { isInClusterZone: true as const }, fixed: {} })) {
    const match = { node: 'web-1', service: '', check: '', tag: '', labels: {} };
    const recurring = { cron: '0 3 * * 0', timezone: 'UTC', endWallMs: null, ...mark };
    const silence = {
      id,
      by: 'ann',
      reason: 'work',
      match,
      startWallMs: null,
      durationMs: 60_000,
      recurring,
    };
    await call('silence.put', { silence });
  }
  /** Returns the zones of those that name none. */
  const zones = async () => {
    const { silences } = await call('silence.list', {});
    const jobs = await call('GET /v1/cron-jobs', { param: '', query: '' } as never);
    const pairs = [
      server.server.notifyRules.config()!.routes.map(({ hours }) => hours?.timezone),
      jobs.map(({ Schedule }) => /\((.*)\)/.exec(Schedule)![1]),
      silences.map(({ recurring }) => recurring!.timezone),
    ];
    expect(pairs.map(([, written]) => written)).toEqual(['UTC', 'UTC', 'UTC']);
    return [...new Set(pairs.map(([unwritten]) => unwritten))];
  };
  return { cluster, server, call, apply, zones };
}

test('what names no zone follows notify.timezone at once, and apply says so', async () => {
  const { call, apply, zones } = await started();
  const names = [
    'the hours of notify.routes[0], to ops',
    'the days and notices of the status page',
    'silence weekly of node=web-1, at "0 3 * * 0"',
    'cron job backup',
  ];
  const inBerlin = { receivers, routes, timezone: berlin };
  expect((await apply(inBerlin, { dryRun: true })).zoneMove).toEqual({ from: 'UTC', count: 4, names });
  expect(await zones()).toEqual(['UTC']);
  await apply(inBerlin);
  expect(await zones()).toEqual([berlin]);
  expect(await call('fleet.statusPage', { node: 's1' })).toMatchObject({ timezone: berlin });
  const again = await apply({ receivers, routes });
  expect([again.changes, again.zoneMove]).toEqual([[], undefined]);
  expect((await apply({ receivers, routes }, { prune: true })).zoneMove).toMatchObject({
    from: berlin,
    names,
  });
  expect(await zones()).toEqual(['UTC']);
  await call('notify.settings', { timezone: tokyo });
  expect(await zones()).toEqual([tokyo]);
});

test('the web page learns whether another zone would move a schedule', async () => {
  const levels = [commandLevels.supported, commandLevels.previous];
  const answers: unknown[] = [];
  for (const level of levels) {
    const { call } = await started(level);
    answers.push((await call('GET /v1/notify/status', { param: '', query: '' } as never)).Settings);
  }
  expect(answers).toMatchObject([{ HasSchedules: true }, { HasSchedules: false }]);
});

test('they also follow a zone that comes without a request', async () => {
  const { cluster, server, zones } = await started();
  await until(
    cluster,
    server.consensus.raftNode.propose({ kind: 'notify.settings', pageUrl: '', timezone: tokyo }),
  );
  await cluster.settle(5_000);
  expect(await zones()).toEqual([tokyo]);
});

test('what is stored before the upgrade is finalized does not move', async () => {
  const { apply, zones } = await started(commandLevels.previous);
  const { zoneMove } = await apply({ receivers, routes, timezone: berlin });
  expect(zoneMove?.names).toEqual(['the days and notices of the status page']);
  expect(await zones()).toEqual(['UTC']);
});

test('a cluster keeps the zone of its first leader', async () => {
  const cluster = new TestCluster('zone');
  const first = await cluster.grow(1, { timezone: berlin });
  await cluster.settle(2_000);
  await first.stop();
  Object.assign(first.config, { timezone: tokyo });
  await first.start();
  await cluster.settle(5_000);
  expect(await until(cluster, first.rpc.call('status', {}))).toMatchObject({ timezone: berlin });
});
