/** Who gets what no route takes, which rules are refused, and what a customer's chat may read. */
import { describe, expect, test } from 'vitest';
import { generalReceivers, unroutedSeverity } from '../../../proto/schema/notify/audience.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import { reportNotifyMistakes } from '../../../proto/schema/notify/mistakes.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { type NotifySettings, notifySchema } from '../../../proto/schema/notify/settings.ts';
import { ownersOfItem } from '../../../proto/wording/plain-words.ts';
import { TestCluster, until } from '../cluster.ts';
import { setCheck } from './commands.ts';
import { TestReceivers, webhook } from './receivers.ts';
import { Scenario } from './scenario.ts';
import { chat, Teams, target } from './teams.ts';

const [ops, acme] = [chat('ops'), chat('acme')];
const on = (receiver: ReceiverConfig) => ({ ...receiver, default: true });
const off = (receiver: ReceiverConfig) => ({ ...receiver, default: false });
const pager = { name: 'pager', type: 'pagerduty', routing_key: 'a'.repeat(32) } as const;
const forShop = (receiver: string) => ({ receiver, match: { node: 'shop' } });

function mistakesOf(settings: object): string[] {
  const found: string[] = [];
  reportNotifyMistakes(
    notifySchema.parse(settings),
    { complete: true, datacenter: 'dc1' },
    (level, path, text) => found.push(`${level} ${path.join('.')}: ${text}`),
  );
  return found;
}

test.each([
  ['the only receiver gets the rest', [ops], [forShop('ops')], ['ops: shop', 'ops: blog']],
  [
    'a receiver that nothing names gets only the rest',
    [ops, off(acme)],
    [forShop('acme')],
    ['acme: shop', 'ops: blog'],
  ],
  [
    'one that a route names gets no rest',
    [on(ops), acme],
    [forShop('acme')],
    ['ops: shop', 'acme: shop', 'ops: blog'],
  ],
  ['nobody wins over default: true', [on(ops)], [forShop('nobody')], ['ops: blog']],
  ['nobody wins over later routes', [ops], [forShop('nobody'), { receiver: 'ops' }], ['ops: blog']],
  [
    'nobody for the rest leaves default: true alone',
    [on(ops)],
    [{ receiver: 'nobody' }],
    ['ops: shop', 'ops: blog'],
  ],
  ['nobody takes the rest', [off(acme)], [forShop('acme'), { receiver: 'nobody' }], ['acme: shop']],
  [
    'a receiver may be called nobody',
    [chat('nobody')],
    [{ receiver: 'nobody' }],
    ['nobody: shop', 'nobody: blog'],
  ],
])('%s', (_, receivers, routes, told) => {
  expect(mistakesOf({ receivers, routes })).toEqual([]);
  const run = new Teams([target('shop'), target('blog')], { receivers, routes });
  run.turn(['shop', 'blog'], 'critical', 60);
  expect(
    run
      .firstLines()
      .map((line) => line.split(' is ')[0])
      .sort(),
  ).toEqual(told.toSorted());
});

test.each([
  [[ops, acme], undefined, undefined],
  [[ops, acme], [forShop('acme'), { receiver: 'ops' }], undefined],
  [[ops, acme], [forShop('acme')], undefined],
  [[ops], [{ receiver: 'nobody' }, forShop('ops')], /^error routes.1: .*put that route later/],
  [
    [ops],
    [{ receiver: 'ops' }, forShop('nobody')],
    /^warning routes.1: routes.0. sends all these problems anyway/,
  ],
  [[ops], [{ ...forShop('nobody'), hours: '22:00-06:00' }], /^error routes.0.hours: has no effect/],
])('the receivers %j with the routes %j', (receivers, routes, mistake) => {
  expect(mistakesOf({ receivers, routes }).slice(0, 1)).toEqual(
    mistake ? [expect.stringMatching(mistake)] : [],
  );
});

test.each([
  [[ops, acme], [forShop('acme')], undefined],
  [[ops, acme], [forShop('acme'), forShop('ops')], 'critical'],
  [[off(acme)], undefined, 'critical'],
  [[off(ops)], [{ receiver: 'ops', match: { severity: 'critical' as const } }], 'warning'],
])('the receivers %j with the routes %j leave nobody for: %s', (receivers, routes, severity) => {
  expect(unroutedSeverity(notifyConfigOf({ receivers, routes }))).toBe(severity);
});

test.each([
  ['a chat is there', [ops, pager], ['ops']],
  ['it is alone', [pager], ['pager']],
  ['the chat is a customer', [off(acme), pager], ['pager']],
])('PagerDuty gets a warning only if nobody else does: %s', (_, receivers, told) => {
  const run = new Scenario();
  run.restart({ receivers });
  run.disk('warning', 16 * 60);
  expect(run.sent.map(({ receiver, severity }) => `${receiver} ${severity}`)).toEqual(
    told.map((name) => `${name} warning`),
  );
});

test('the incident of a pager ends when only a warning is left', () => {
  const run = new Scenario();
  run.restart({ receivers: [pager] });
  run.disk('critical', 120);
  run.disk('warning', 20 * 60);
  expect(run.sent.map(({ kind, severity }) => `${kind} ${severity}`)).toEqual([
    'firing critical',
    'resolved critical',
    'firing warning',
  ]);
});

describe('the id of a check selects its items', () => {
  test.each([
    ['disks:/var', ['disks']],
    ['db:disks:/var', ['db', 'db:disks']],
    ['disks', []],
    ['service:web', []],
    ['service:web:8080', []],
  ])('%s', (id, owners) => expect(ownersOfItem(id)).toEqual(owners));

  test('in a route and in a silence', () => {
    const run = new Scenario({ receiver: 'ops', match: { check: ['disks', 'units'] } });
    const match = { node: '', service: '', check: 'units', tag: '', labels: {} };
    const silence = {
      id: 'a',
      match,
      startWallMs: null,
      durationMs: 3_600_000,
      recurring: null,
      reason: '',
      by: '',
    };
    run.write({ kind: 'silence.put', silence });
    for (const id of ['disks:/', 'disks-old', 'units:nginx']) run.check(id, { status: 'critical' });
    run.seconds(120);
    expect(run.sent.map(({ alerts }) => alerts[0]!.check)).toEqual(['disks:/']);
  });
});

test('a receiver for which the routes leave nothing reads no names', () => {
  expect([
    ...generalReceivers(notifyConfigOf({ receivers: [ops, acme], routes: [{ receiver: 'ops' }] })),
  ]).toEqual(['ops']);
});

test('names are for the receivers that get everything, the rest, or all critical problems', () => {
  const receivers = [ops, acme, on(chat('all')), off(pager), off(chat('globex'))];
  const routes = [forShop('acme'), { receiver: 'pager', match: { severity: 'critical' as const } }];
  expect([...generalReceivers(notifyConfigOf({ receivers, routes }))].sort()).toEqual([
    'all',
    'ops',
    'pager',
  ]);
});

describe('with a leader', () => {
  async function start(settings: NotifySettings) {
    const cluster = new TestCluster('audience');
    const receivers = new TestReceivers({
      heartbeat: { url: 'https://example.com', interval: '10s' },
      ...settings,
    });
    const broken = new Map();
    const read: string[] = [];
    receivers.answer = ({ receiver, title, text }) => {
      if (!broken.has(receiver)) read.push(`${receiver}: ${title}\n${text}`);
      return broken.get(receiver) ?? { kind: 'delivered', detail: '' };
    };
    cluster.notify = () => receivers;
    const leader = await cluster.grow(1);
    const set = async (node: string, status: string, seconds: number) => {
      await until(
        cluster,
        leader.rpc.call('catalog.write', { body: setCheck(node, status), idempotencyKey: null }),
      );
      await cluster.settle(seconds * 1_000);
    };
    const titles = () =>
      read
        .splice(0)
        .map((each) => each.split('\n')[0])
        .sort();
    return { cluster, receivers, broken, read, set, titles };
  }

  test('a customer reads no name when the only other receiver breaks, and the heartbeat stops', async () => {
    const { cluster, receivers, broken, read, set } = await start({ receivers: [ops, off(acme)] });
    broken.set('ops', { kind: 'retry', reason: 'HTTP 404' });
    await set('payroll', 'critical', 120);
    expect(read).toEqual([expect.stringMatching(/^acme: rollcall cannot deliver some notifications/)]);
    expect(read[0]).not.toMatch(/payroll|\bops\b/);
    receivers.pings.length = 0;
    await cluster.settle(60_000);
    expect(receivers.pings).toEqual([]);
  });

  test("a customer is told without names when all the operators' receivers break together", async () => {
    const { broken, read, set } = await start({ receivers: [ops, chat('team'), off(acme)] });
    for (const name of ['ops', 'team']) broken.set(name, { kind: 'retry', reason: 'HTTP 404' });
    await set('payroll', 'critical', 120);
    expect(read[0]).toMatch(/^acme: rollcall cannot deliver some notifications/);
    expect(read.join()).not.toMatch(/payroll|team/);
  });

  test('a receiver gets what it has rejected, and who read of the outage hears its end', async () => {
    const routes = [{ receiver: 'sms', match: { node: 'blog' } }];
    const { cluster, broken, read, set, titles } = await start({
      receivers: [ops, off(webhook('sms'))],
      routes,
    });
    broken.set('sms', { kind: 'rejected', reason: 'HTTP 400' });
    await set('blog', 'critical', 170);
    expect(read.splice(0)).toEqual([
      expect.stringMatching(/^ops: sms gets no messages\nWaiting: up on blog/),
    ]);
    broken.clear();
    await cluster.settle(90_000);
    expect(titles()).toEqual(
      expect.arrayContaining([
        'ops: Receiver sms has recovered after 3 min',
        'sms: up on blog is critical: blog is critical',
      ]),
    );
    await set('blog', 'passing', 10);
    expect(titles()).toEqual(
      ['ops', 'sms'].map((name) => expect.stringContaining(`${name}: up on blog has recovered`)),
    );
  });

  test('a message whose content is always rejected is not tried for ever', async () => {
    const { receivers, set } = await start({ receivers: [webhook('ops')] });
    const isOfBlog = ({ alerts }: { alerts: readonly { node: string }[] }) => alerts[0]?.node === 'blog';
    receivers.answer = (each) =>
      isOfBlog(each) ? { kind: 'rejected', reason: 'HTTP 400' } : { kind: 'delivered', detail: '' };
    await set('blog', 'critical', 600);
    expect(receivers.received.filter(isOfBlog)).toHaveLength(2);
  });

  test('every receiver hears that failures reach nobody', async () => {
    const { read, set } = await start({ receivers: [off(ops), off(acme)], routes: [forShop('acme')] });
    await set('payroll', 'critical', 60);
    expect(read.sort()).toEqual(
      ['acme', 'ops'].map((name) => expect.stringMatching(`^${name}: .*\\n.*Some failures reach nobody`)),
    );
    expect(read.join()).not.toContain('payroll');
  });
});

test.each([
  ['h@example.com, Bob <i@example.com>', true],
  ['h@example.com; <i@example.com>', true],
  ['h@example.com Bob <i@example.com>', true],
  ['root@localhost,"Bob" <i@example.com>', true],
  ['Doe, Bob <i@example.com>', false],
  ['Ops @ Acme, Inc. <i@example.com>', false],
  ['i@example.com <i@example.com>', false],
  ['"h@example.com, by Bob" <i@example.com>', false],
])('the recipient %s is refused as several addresses: %s', (entry, isRefused) => {
  const mail = { name: 'mail', type: 'email', server: 'smtp:587', from: 'a@example.com', to: [entry] };
  const refusal = expect.stringMatching(/^refusal receivers\.0\.to\.0: has several addresses/);
  expect(mistakesOf({ receivers: [mail] })).toEqual(isRefused ? [refusal] : []);
});
