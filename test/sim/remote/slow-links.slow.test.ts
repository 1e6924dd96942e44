/** Links that carry the pings of a remote agent, but its results only slowly or not at all. */
import { expect, test } from 'vitest';
import { parseCheckDefinition } from '../../../proto/schema/definitions.ts';
import { between, minuteMs, started } from './scenario.ts';

/** Starts `r1` with `count` passing checks. `warn` gives each of them a warning with a long output. */
async function withChecks(count: number, outputBytes: number, servers = 1) {
  const scenario = await started({
    servers,
    hosts: { r1: {} },
  });
  const host = scenario.cluster.host('r1');
  const { local } = host.api!;
  const names = Array.from({ length: count }, (_, n) => `c${n}`);
  for (const name of names) {
    const parsed = parseCheckDefinition({ name, ttl: '1h' });
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
    local.registerCheck(parsed.definition);
    local.running.updateTtl(name, 'passing', '');
  }
  await scenario.run(10_000);
  scenario.observer.mark();
  const link = Object.assign(scenario.cluster.link('r1'), { bytes: 0, dials: 0 });
  const warn = () => {
    for (const name of names) local.running.updateTtl(name, 'warning', 'x'.repeat(outputBytes));
  };
  return { ...scenario, host, link, warn };
}

test.each([
  { count: 40, bytes: 4_000, kbit: 32, seconds: 55 },
  { count: 20, bytes: 4_000, kbit: 8, seconds: 110 },
])(
  '$count outputs of $bytes bytes are sent once at $kbit kbit/s',
  async ({ count, bytes, kbit, seconds }) => {
    const { observer, run, host, link, warn } = await withChecks(count, bytes);
    link.kbitPerSecond = kbit;
    await run(2_000);
    warn();
    host.programs[0]!.isUp = false;
    await run(seconds * 1_000);
    expect(observer.logged()).toContain('check.changed r1/shop critical');
    // A late failure waits in case its end is still on the way.
    await run(10_000);
    expect(observer.told()).toContain('firing r1/shop');
    expect(observer.logged(/^node|_agent/)).toEqual([]);
    expect(link).toMatchObject({ dials: 0, bytes: between(count * bytes, 1.3 * count * bytes) });
    const { ObservedAt } = observer.event(`check.changed r1/c${count - 1} warning`);
    expect(observer.secondsAt(ObservedAt)).toEqual(between(1, 3));
  },
);

test.each([1, 3])('results that cannot arrive are notified within 90 s (%i servers)', async (servers) => {
  const { cluster, observer, run, link, warn } = await withChecks(1, 4_000, servers);
  link.writeBytesMax = 1_400;
  warn();
  await run(90_000);
  expect(observer.told()).toEqual(['firing r1/_agent_sync']);
  link.writeBytesMax = Number.POSITIVE_INFINITY;
  await run(minuteMs / 2);
  const catalog = await cluster.catalog();
  expect([catalog['r1/c0'], catalog['r1/_agent_sync']]).toEqual(['warning', undefined]);
});

test('one request that takes 40 s keeps its connection, and is sent once', async () => {
  const { cluster, run, link, warn } = await withChecks(40, 4_000);
  link.writeBytesMax = 1_400;
  warn();
  await run(70_000);
  Object.assign(link, { writeBytesMax: Number.POSITIVE_INFINITY, kbitPerSecond: 32 });
  await run(30_000);
  // To remove this warning, the agent sends all checks with their outputs in one comparison.
  expect(await cluster.catalog()).toHaveProperty(['r1/_agent_sync']);
  Object.assign(link, { bytes: 0, dials: 0 });
  await run(2 * minuteMs);
  expect(await cluster.catalog()).not.toHaveProperty(['r1/_agent_sync']);
  expect(link).toMatchObject({ dials: 0, bytes: between(160_000, 360_000) });
});

test('results that have waited for the link cause no warning', async () => {
  const { observer, run, link, warn } = await withChecks(10, 4_000);
  Object.assign(link, { isUp: false, kbitPerSecond: 32 });
  warn();
  await run(45_000);
  link.isUp = true;
  await run(minuteMs);
  expect(observer.logged(/^check.*c9|_agent/)).toEqual(['check.changed r1/c9 warning']);
});
