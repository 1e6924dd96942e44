/** A subscriber with a filter hears of the same failures as a receiver with the same route. */
import { expect, onTestFinished, test } from 'vitest';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import type { EventFilter } from '../../../proto/rpc/rpc.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { siteOf, webhook } from './cluster.ts';
import { between, minuteMs, started } from './scenario.ts';

const selections: Record<string, [match: object, filter: Partial<EventFilter>]> = {
  host: [{ node: 'lisbon-2' }, { nodes: ['lisbon-2'] }],
  service: [{ service: 'till' }, { services: ['till'] }],
  tag: [{ tag: 'lisbon' }, { tags: ['lisbon'] }],
  label: [{ labels: { team: 'money' } }, { labels: ['team=money'] }],
  check: [{ check: 'run' }, { checks: ['run'] }],
  site: [{ meta: { site: 'lisbon' } }, { sites: ['lisbon'] }],
  expression: [{ node: 'print*' }, { expression: 'Node matches "^print" and To == "critical"' }],
  dependent: [{ node: 'vpn' }, { nodes: ['vpn'] }],
  elsewhere: [
    { node: 'r1', service: 'till' },
    { nodes: ['r1'], services: ['till'] },
  ],
};

/** The service `till` also runs on `r1`. The servers check the target `vpn`, which depends on `parent`. */
async function startedShop(parent: object) {
  const till = (tag: string) => ({ services: ['till'], file: { services: [{ name: 'till', tags: [tag] }] } });
  const context = await started({
    servers: 1,
    hosts: {
      ...siteOf('lisbon', 2),
      'lisbon-1': { site: 'lisbon', ...till('lisbon') },
      r1: till('r1'),
      r2: {},
    },
    serverFile: {
      notify: {
        receivers: Object.keys(selections).map(webhook),
        routes: Object.entries(selections).map(([receiver, [match]]) => ({ receiver, match })),
      },
    },
  });
  await apply(context.system, {
    targets: [
      targetOf(context.system, 'printer', { from: { agents: 2, select: { meta: { site: 'lisbon' } } } }),
      targetOf(context.system, 'vpn', { from: { agents: 1 }, depends_on: [parent] }),
    ],
    cron_jobs: [
      { name: 'backup', every: '90s', grace: '10s', meta: { site: 'lisbon' }, labels: { team: 'money' } },
    ],
  });
  await context.run(10_000);
  return context;
}

function lineOf({ Kind, Node, Check }: HealthEvent): string {
  return `${Kind === 'alert.opened' ? 'firing' : 'resolved'} ${Node}${Check && `/${Check}`}`;
}

test.each([
  ['lisbon', { node: 'lisbon' }],
  ['s1/_server_remote', { node: 'lisbon-1', service: 'till' }],
])('every way to select a part of the shop hears once of %s', async (subject, parent) => {
  const { cluster, system, observer, run } = await startedShop(parent);
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const subscribers = Object.entries(selections).map(([name, [, parts]]) => {
    const filter = { ...everyEvent, kinds: ['alert.*'], ...parts };
    const heard: string[] = [];
    const request = { after: 0, logId: '', filter };
    void (async () => {
      for await (const record of system.leader!.api!.rpc.stream('events.read', request, stop))
        if ('Kind' in record) heard.push(lineOf(record));
    })();
    const isTold = name !== 'elsewhere' || subject !== 'lisbon';
    return { name, filter, heard, lines: isTold ? [`firing ${subject}`, `resolved ${subject}`] : [] };
  });
  const setLink = (isUp: boolean) => {
    system.devices.set('vpn', isUp);
    if (subject === 'lisbon') cluster.link('lisbon').isUp = isUp;
    else cluster.internet.isServersLinkUp = isUp;
  };
  setLink(false);
  await run(2 * minuteMs);
  for (const { name, filter, lines } of subscribers) {
    const { events } = await callLeader(system, 'problems.opened', { filter });
    expect(events.map(lineOf), name).toEqual(lines.slice(0, 1));
  }
  const { problems } = await callLeader(system, 'problems.list', {});
  expect(problems.map(({ node }) => node)).toEqual(expect.arrayContaining(['backup', 'vpn', 'printer']));
  expect(problems.filter(({ causes }) => causes.length === 0)).toMatchObject([
    { node: subject.split('/')[0] },
  ]);

  const secret = (await callLeader(system, 'cron.secrets', {})).secrets[0]![1];
  void system.leader!.api!.cronReports.submit({
    secret,
    body: '',
    runId: '',
    isPost: false,
    signal: 'success',
  });
  setLink(true);
  await run(minuteMs);
  for (const { name, filter, heard, lines } of subscribers) {
    const found = await callLeader(system, 'events.search', {
      filter,
      text: '',
      after: 0,
      before: null,
      limit: 9,
    });
    // A receiver of a part reads no name in a warning about the servers.
    const told = lines.map((line) => line.replace('s1/_server', 'rollcall/_server'));
    expect({ told: observer.told(name), heard }, name).toEqual({ told, heard: lines });
    // A search applies `To == "critical"` to each event by itself.
    const searched = name === 'expression' ? lines.slice(0, 1) : lines;
    expect(found.events.map(({ event }) => lineOf(event)).reverse(), name).toEqual(searched);
  }
});

test('a cursor gets one beginning and its end if a dependent fails after its site, across a reconnect', async () => {
  const { cluster, system, observer, run } = await startedShop({ node: 'lisbon' });
  const filter = { ...everyEvent, kinds: ['alert.*'], nodes: ['vpn'] };
  const heard: HealthEvent[] = [];
  const listen = async (ms: number) => {
    const stop = new AbortController();
    const request = { after: heard.at(-1)?.Offset ?? null, logId: '', filter, cursor: 'pager' };
    void (async () => {
      for await (const record of system.leader!.api!.rpc.stream('events.read', request, stop))
        if ('Kind' in record) heard.push(record);
    })();
    await run(ms);
    stop.abort();
  };
  cluster.link('lisbon').isUp = false;
  await listen(90_000);
  expect([heard, observer.told('dependent')]).toEqual([[], []]);
  system.devices.set('vpn', false);
  await run(40_000);
  await listen(1_000);
  const { Offset } = heard[0]!;
  expect((await callLeader(system, 'problems.opened', { filter })).events).toMatchObject([{ Offset }]);
  system.devices.set('vpn', true);
  cluster.link('lisbon').isUp = true;
  await listen(minuteMs);
  expect(heard).toMatchObject([{ Kind: 'alert.opened' }, { Kind: 'alert.resolved', Ref: Offset }]);
  expect(heard.map(lineOf)).toEqual(observer.told('dependent'));
});

test('a check that depends on a remote host is notified once that host would have failed', async () => {
  const { system, observer, run } = await startedShop({ node: 'r2' });
  observer.mark();
  system.devices.set('vpn', false);
  await run(90_000);
  expect(observer.message('firing vpn/port').seconds).toEqual(between(70, 85));
});

test('the route and the filter of a site do not hear of another site that shares its service', async () => {
  const sites = ['lisbon', 'porto'];
  const till = { services: ['till'], file: { services: [{ name: 'till' }] } };
  const routes = sites.map((site) => ({ receiver: site, match: { site } }));
  const { cluster, system, observer, run } = await started({
    servers: 1,
    hosts: Object.fromEntries(sites.map((site) => [`${site}-1`, { site, ...till }])),
    serverFile: { notify: { receivers: sites.map(webhook), routes } },
  });
  for (const site of sites) {
    cluster.link(site).isUp = false;
    await run(90_000);
  }
  for (const site of sites) {
    const filter = { ...everyEvent, kinds: ['alert.*'], sites: [site] };
    const { events } = await callLeader(system, 'problems.opened', { filter });
    expect([observer.told(site), events.map(lineOf)]).toEqual([[`firing ${site}`], [`firing ${site}`]]);
  }
});

test('the receiver of one site hears of the loss of all remote agents, beside that of the operators', async () => {
  const notify = {
    receivers: [webhook('ops'), webhook('shop')],
    routes: [{ receiver: 'shop', match: { site: 'lisbon' } }],
  };
  const hosts = { ...siteOf('lisbon', 1), r1: {}, r2: {} };
  const { cluster, observer, run } = await started({ servers: 1, hosts, serverFile: { notify } });
  cluster.internet.isServersLinkUp = false;
  await run(2 * minuteMs);
  for (const name of ['ops', 'shop'])
    expect(observer.told(name), name).toEqual([expect.stringMatching(/^firing \S*_server_remote$/)]);
});
