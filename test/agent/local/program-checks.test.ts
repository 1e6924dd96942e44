/** A program that fails is one message. The checks of a real agent report to the real notifier. */
import { expect, test } from 'vitest';
import { type CheckResult, critical, passing, warning } from '../../../checks/types/check-type.ts';
import { parseServiceDefinition } from '../../../proto/schema/definitions.ts';
import { define } from '../../checks/fakes.ts';
import type { HostRecord } from '../../server/notify/fleet.ts';
import { Teams } from '../../server/notify/teams.ts';
import { localHost, noFiles } from './harness.ts';

const refused = critical('Trace "http://127.0.0.1:80/": dial tcp 127.0.0.1:80: connect: connection refused');
const answer = passing('HTTP TRACE http://127.0.0.1:80/: 405 Not Allowed Output: ');
const item = (name: string, result: CheckResult) => passing('', { items: [{ name, ...result }] });
const unit = (result: CheckResult) => item('nginx.service', result);
const stopped = { nginx: refused, shop: refused, units: unit(critical('failed')) };

async function host({
  interval = '20s',
  labels = {},
  shop = { http: 'http://localhost/' } as object,
  root = { http: 'http://127.0.0.1:80/' } as object,
  healthyS = 70,
} = {}) {
  const { local, clock, kinds, records } = localHost({ node: 'web' });
  const servers = new Teams([], {
    routes: [{ match: { labels: { team: 'shop' } }, receiver: 'shop' }, { receiver: 'ops' }],
  });
  servers.isRechecked = ({ check, status }, request) => {
    const answer = local.running.recheck(check, request);
    return answer?.isRunning === false && answer.status === status;
  };
  servers.restart();
  const healthy = { nginx: answer, shop: passing(''), units: unit(passing('')), queues: item('443', answer) };
  let results: Record<string, CheckResult> = healthy;
  let tookMs = 20;
  kinds.load = async () => ({
    run: (_, { checkId }) =>
      new Promise((resolve) => {
        const result = results[checkId]!;
        clock.after(checkId === 'nginx' ? tookMs : 20, () => resolve(result));
      }),
  });
  const check = { id: 'shop', interval: '2s', labels, ...shop };
  const service = parseServiceDefinition({ name: 'shop', port: 80, check });
  const checks = [
    { id: 'units', os_service: '*', interval: '30s' },
    { id: 'queues', listeners: '*', interval: '15s' },
    {
      id: 'nginx',
      ...root,
      labels: { covers: 'nginx.service 80 443' },
      interval,
      retry_interval: '10s',
      recovery_interval: '20s',
      failures_before_critical: 3,
      affects_discovery: false,
    },
  ].map((keys) => define({ name: keys.id, ...keys }));
  local.start({ ...noFiles, checks, services: service.ok ? [service.definition] : [] });
  /** Lets time pass with these results, and returns the messages. */
  const run = async (seconds: number, changed: Record<string, CheckResult> = {}, nginxMs = 20) => {
    [results, tookMs] = [{ ...healthy, ...changed }, nginxMs];
    for (let second = 0; second < seconds; second++) {
      await clock.settleFor(1_000);
      for (const record of records.splice(0)) servers.record(record as HostRecord);
      servers.seconds(1);
    }
    return servers.messages();
  };
  expect(await run(healthyS)).toEqual([]);
  return run;
}

const titles = (messages: string[]) => messages.map((message) => message.split('\n')[0]);
const down = 'nginx on web is down: connection refused';

test.each([
  ['crashes', '20s', 20],
  ['crashes, and is checked rarely', '5m', 20],
  ['freezes', '20s', 10_000],
])('a program that %s is one message and one recovery', async (_, interval, tookMs) => {
  const run = await host({ interval });
  const failure = await run(100, stopped, tookMs);
  expect(titles(failure)).toEqual([`ops: ${down}`]);
  expect(failure[0]).toMatch(/Affects: .*shop/);
  expect(failure[0]).not.toContain('TRACE');
  const recovery = [...(await run(25, { ...stopped, nginx: answer })), ...(await run(90))];
  expect(recovery).toEqual([expect.stringMatching(/^ops: nginx on web has recovered.*\nIt answers again\n/)]);
});

test('the team of a service at the port hears of the program, whatever the check of the service asks', async () => {
  const run = await host({ labels: { team: 'shop' }, shop: { args: ['check-shop'] } });
  expect(titles(await run(70, stopped)).sort()).toEqual([`ops: ${down}`, `shop: ${down}`]);
});

test('a broken application is told without a wait, and does not hide the crash of its web server', async () => {
  const run = await host();
  expect(titles(await run(10, { shop: critical('no database') }))).toEqual([
    'ops: shop on web is down: no database',
  ]);
  expect(titles(await run(70, stopped))).toEqual([`ops: ${down}`]);
});

test('a service that stays down after its program has recovered is told', async () => {
  const run = await host();
  await run(70, stopped);
  expect(titles(await run(70, { shop: refused })).at(-1)).toMatch(/shop.* on web is down/);
});

test('connections that wait at any port are held back only by the check of the program', async () => {
  const queues = item('443', warning('9 connections wait at port 443'));
  expect(titles(await (await host())(1_000, { nginx: refused, queues }))).toEqual([`ops: ${down}`]);
  const run = await host({ shop: { tcp: 'localhost:443' } });
  expect(titles(await run(1_000, { shop: refused, queues })).at(-1)).toContain('9 connections wait');
});

test.each([{ tcp: 'localhost:443' }, { http: 'http://localhost:81/', depends_on: [{ check: 'nginx' }] }])(
  'a frozen program whose own check is `listening` is one message, of %j',
  async (shop) => {
    const run = await host({ root: { listening: 80 }, shop });
    const queues = item('443', warning('9 connections wait at port 443'));
    expect(titles(await run(1_000, { shop: refused, queues }))).toEqual([expect.stringContaining('shop on')]);
  },
);

test('an old failure of the check of a program does not hide the crash of its unit', async () => {
  const run = await host();
  const nginx = critical('TLS 127.0.0.1:443: the certificate has expired');
  expect(titles(await run(1_000, { nginx }))).toEqual([expect.stringContaining('web is critical: the cert')]);
  expect(titles(await run(50, { nginx, units: stopped.units }))).toEqual([
    'ops: nginx.service on web is critical: failed',
  ]);
});

test('a program that does not start with its host is one message', async () => {
  const run = await host({ healthyS: 0 });
  expect(titles(await run(150, stopped))).toEqual([`ops: ${down}`]);
});

test.each([
  ['1h', '3600s'],
  ['10s', undefined],
])(
  'a check with the interval %s tells the servers how long before its failure it has worked',
  async (interval, told) => {
    const { local, clock, kinds, records } = localHost({ node: 'web' });
    let result = passing('');
    kinds.load = async () => ({ run: async () => result });
    local.start({ ...noFiles, checks: [define({ name: 'backup', tcp: 'nas:22', interval })] });
    const toldAfter = async (next: CheckResult) => {
      result = next;
      await clock.settleFor(2.5 * 3_600_000);
      return records.findLast((record) => record.kind === 'check.put')!.check.definition.Interval;
    };
    expect(await toldAfter(passing(''))).toBeUndefined();
    expect(await toldAfter(critical('refused'))).toBe(told);
    expect(await toldAfter(passing(''))).toBeUndefined();
  },
);
