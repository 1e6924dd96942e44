/** What is left of the failure of a site when some of its hosts do not return, or when an operator has planned the failure. */
import { expect, test } from 'vitest';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { siteOf } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

async function startedWithPrinter() {
  const context = await started({ servers: 1, hosts: siteOf('lisbon', 2) });
  const { system, run } = context;
  const from = { agents: 2, select: { meta: { site: 'lisbon' } } };
  await apply(system, { targets: [targetOf(system, 'printer', { from })] });
  await run(10_000);
  return context;
}

test('a healthy target passes at once when its site returns without one of its two agents', async () => {
  const { cluster, observer, run } = await startedWithPrinter();
  cluster.link('lisbon').isUp = false;
  await run(80_000);
  expect(await cluster.catalog()).toMatchObject({ 'printer/port': 'stale' });
  cluster.host('lisbon-1').end('power');
  cluster.link('lisbon').isUp = true;
  await run(2 * minuteMs);
  const passedTime = observer.events.findLast(({ Node, To }) => Node === 'printer' && To === 'passing')!.Time;
  expect(observer.secondsAt(passedTime) - observer.event('node.recovered lisbon').seconds).toBeLessThan(10);
  expect(observer.told()).toEqual(['firing lisbon', 'resolved lisbon', 'firing lisbon-1']);
});

test('the hosts and targets behind a failed site count as problems only while the site does', async () => {
  const { cluster, system, run } = await startedWithPrinter();
  const countedWith = async (enable: boolean) => {
    await callLeader(system, 'agent.maintenance', { node: 'lisbon', service: '', enable, reason: 'router' });
    await run(2_000);
    const { problems } = await callLeader(system, 'problems.list', {});
    return problems.flatMap(({ node, isExpected }) => (isExpected ? [] : node)).sort();
  };
  cluster.link('lisbon').isUp = false;
  await run(80_000);
  expect(await countedWith(true)).toEqual([]);
  expect(await countedWith(false)).toEqual(['lisbon', 'lisbon-1', 'lisbon-2', 'printer']);
});
