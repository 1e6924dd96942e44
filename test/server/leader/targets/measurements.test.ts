import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
import { TargetMeasurements } from '../../../../server/leader/targets/measurements.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

interface Agent {
  status: string;
  durationMs: number;
  delayMs?: number;
  isUnreachable?: boolean;
  /** After how many results its answer is full. */
  resultsMax?: number;
}

function leaderOf(agents: Record<string, Agent>, names = ['shop']) {
  const clock = new VirtualClock();
  const statuses = new Map(names.map((name) => [name, 'passing']));
  const state = {
    applied: { targets: statuses },
    targetAgents: { get: () => Object.keys(agents) },
    catalog: {
      node: () => ({ state: 'alive' }),
      checksOf: (node: string) =>
        ['web', '_node_maintenance'].map((id) => ({ node, id, serviceName: '', status: statuses.get(node) })),
    },
  };
  const call = async (_: string, { node, checks }: { node: string; checks: string[] }) => {
    const { status, durationMs, delayMs = 0, isUnreachable, resultsMax } = agents[node]!;
    if (delayMs > 0) await new Promise<void>((resolve) => clock.after(delayMs, resolve));
    if (isUnreachable) throw new ExpectedError('NOT_FOUND');
    const measurement = { durationMs, values: [] };
    return { results: checks.slice(0, resultsMax).map((id) => ({ id, status, measurement })) };
  };
  const measurements = new TargetMeasurements({ clock, state: () => state, localRpc: { call } } as never);
  const scrape = async () => {
    const reading = measurements.read();
    await clock.settleFor(15_000);
    return (await reading).map(({ status, durationMs }) => [status, durationMs]);
  };
  return { statuses, scrape };
}

test('the values come from an agent that agrees with the status, and end with a stale or removed check', async () => {
  const { statuses, scrape } = leaderOf({
    a: { status: 'critical', durationMs: 9_000 },
    b: { status: 'passing', durationMs: 20 },
  });
  expect(await scrape()).toEqual([['passing', 20]]);
  for (const [status, durationMs] of [
    ['critical', 9_000],
    ['warning', 9_000],
    ['stale', undefined],
  ] as const) {
    statuses.set('shop', status);
    expect(await scrape()).toEqual([[status, durationMs]]);
  }
  statuses.delete('shop');
  expect(await scrape()).toEqual([]);
});

test('a late answer serves the next scrapes, for five minutes at most', async () => {
  const agent: Agent = { status: 'passing', durationMs: 20, delayMs: 4_000 };
  const { scrape } = leaderOf({ agent });
  expect(await scrape()).toEqual([['passing', undefined]]);
  expect(await scrape()).toEqual([['passing', 20]]);
  Object.assign(agent, { delayMs: 0, isUnreachable: true });
  expect(await scrape()).toEqual([['passing', 20]]);
  for (let count = 0; count < 20; count++) await scrape();
  expect(await scrape()).toEqual([['passing', undefined]]);
});

test('a slow agent does not keep the values of another from changing', async () => {
  const quick = { status: 'passing', durationMs: 20 };
  const { scrape } = leaderOf({ quick, slow: { status: 'passing', durationMs: 99, delayMs: 60_000 } });
  expect(await scrape()).toEqual([['passing', 20]]);
  quick.durationMs = 30;
  expect(await scrape()).toEqual([['passing', 30]]);
});

test.each([undefined, 7])(
  'all checks are measured if an answer has room for %s results',
  async (resultsMax) => {
    const names = Array.from({ length: 250 }, (_, at) => `site-${at}`);
    const { scrape } = leaderOf(
      { a: { status: 'passing', durationMs: 20, ...(resultsMax && { resultsMax }) } },
      names,
    );
    expect(await scrape()).toEqual(names.map(() => ['passing', 20]));
  },
);
