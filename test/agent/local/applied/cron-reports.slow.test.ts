/** An agent's kept reports of cron jobs, with three servers in virtual time. */
import { expect, onTestFinished, test } from 'vitest';
import {
  type CronReport,
  CronReports,
  keptReportsMax,
  type SavedCronReports,
} from '../../../../agent/local/applied/cron-reports.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { makeSecret } from '../../../../proto/secrets/own-secrets.ts';
import { TestCluster, until } from '../../../server/cluster.ts';
import { sourcesOf } from '../../../server/leader/applied/sources.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

async function start() {
  const cluster = new TestCluster('cron reports');
  const leader = await cluster.grow(3);
  await cluster.settle(2_000);
  const jobs = ['backup', 'silent'].map((name) => ({ name, every: '60s', grace: '20s' }));
  const definitions = sourcesOf({ cron_jobs: jobs });
  await until(cluster, leader.rpc.call('fleet.put', { definitions, prune: false, dryRun: false, by: '' }));
  const { secrets } = await until(cluster, leader.rpc.call('cron.secrets', {}));
  const secret = secrets[0]![1];
  const random = new SeededRandom('agent');
  const warnings: string[] = [];
  const network = { isDown: false, losesAnswers: false };
  const call: Rpc['call'] = async (method, params) => {
    if (network.isDown) throw new ExpectedError('NO_SERVERS');
    const answer = await leader.rpc.call(method, params);
    if (network.losesAnswers) throw new ExpectedError('CONNECTION_LOST');
    return answer;
  };
  let file: SavedCronReports | undefined;
  const stored = {
    read: () => structuredClone(file),
    write(value: SavedCronReports) {
      file = value;
    },
    saved: async () => {},
  };
  const logger = { warn: (text: string) => void warnings.push(text) };
  const host = { suspendedMs: 0 };
  const startAgent = () =>
    new CronReports({
      clock: cluster.clock,
      random,
      logger,
      rpc: { call },
      stored,
      suspendedMs: () => host.suspendedMs,
    });
  let agent = startAgent();
  onTestFinished(() => agent.stop());
  const submit = (more: Partial<CronReport> = {}, delayMs = 0) =>
    agent
      .submit({ secret, signal: 'success', body: '', runId: '', isPost: true, ...more }, delayMs)
      .catch((error: unknown) => (isExpected(error) ? error.code : Promise.reject(error)));
  return {
    cluster,
    network,
    host,
    warnings,
    random,
    submit,
    others: cluster.servers.filter((server) => server !== leader),
    report: (more?: Partial<CronReport>, delayMs = 0) => until(cluster, submit(more, delayMs)),
    keptCount: () => file?.reports.length,
    restartAgent() {
      agent.stop();
      agent = startAgent();
    },
    /** The statuses that the job has had, from the event log. */
    statuses: (name: string) =>
      leader.events.filter(({ Kind, Node }) => Kind === 'check.changed' && Node === name).map(({ To }) => To),
  };
}

test('a job that ran during 100 s without a quorum is not late, and a job that did not run is', async () => {
  const { cluster, others, network, report, restartAgent, statuses, keptCount } = await start();
  expect(await report()).toBe('recorded');
  for (const server of others) server.crash();
  await cluster.settle(55_000);
  expect([await report({ signal: 'start' }), await report()]).toEqual(['kept', 'kept']);
  restartAgent();
  await cluster.settle(42_000);
  // The agent finds the servers only some time after they have elected a leader.
  network.isDown = true;
  for (const server of others) await server.start();
  await cluster.leader();
  await cluster.settle(20_000);
  network.isDown = false;
  await cluster.settle(12_000);
  expect([statuses('backup'), statuses('silent'), keptCount()]).toEqual([['passing'], ['critical'], 0]);
  // The next run counts from the time of the report, not from its arrival.
  await cluster.settle(15_000);
  expect(statuses('backup')).toEqual(['passing', 'critical']);
});

test('a kept report grows older while its host is suspended', async () => {
  const { cluster, network, host, report, statuses } = await start();
  await cluster.settle(40_000);
  network.isDown = true;
  expect(await report()).toBe('kept');
  // The agent shares the clock of the servers, so the suspend only makes the report seem 30 s older.
  host.suspendedMs = 30_000;
  network.isDown = false;
  await cluster.settle(60_000);
  expect(statuses('backup')).toEqual(['passing', 'critical']);
});

test('kept reports arrive once and in their order, also if answers are lost and the agent restarts', async () => {
  const { cluster, network, report, restartAgent, statuses } = await start();
  network.losesAnswers = true;
  for (const signal of ['fail', 'success', 2, 0] as const) expect(await report({ signal })).toBe('kept');
  await cluster.settle(5_000);
  restartAgent();
  network.losesAnswers = false;
  expect(await report({ signal: 'fail' })).toBe('kept');
  await cluster.settle(5_000);
  expect(statuses('backup')).toEqual(['critical', 'passing', 'critical', 'passing', 'critical']);
  expect(await report()).toBe('recorded');
});

test.each([false, true])('delayed reports count in the order of their runs (kept: %s)', async (isDown) => {
  const { cluster, network, report, statuses } = await start();
  const statusAfter = async (...reports: Array<[exitCode: number, delayMs: number]>) => {
    network.isDown = isDown;
    for (const [signal, delayMs] of reports) await report({ signal }, delayMs);
    network.isDown = false;
    await cluster.settle(10_000);
    return statuses('backup').at(-1);
  };
  expect(await statusAfter([1, 2_000], [0, 7_000])).toBe('critical');
  expect(await statusAfter([0, 0], [1, 7_000])).toBe('passing');
  expect(await statusAfter([0, 7_000], [1, 2_000])).toBe('critical');
});

test('a delayed report ends its run, even if the start of that run has arrived late', async () => {
  const { cluster, report, statuses } = await start();
  await report({ signal: 'start', runId: 'a' });
  await report({ runId: 'a' }, 15_000);
  await cluster.settle(45_000);
  expect(statuses('backup')).toEqual(['passing']);
});

test('made-up secrets are limited, leave room for a known job, and are dropped when the leader refuses them', async () => {
  const { cluster, network, random, report, submit, restartAgent, statuses, keptCount, warnings } =
    await start();
  expect([await report(), await report({ secret: makeSecret(random) })]).toEqual(['recorded', 'NOT_FOUND']);
  restartAgent();
  network.isDown = true;
  const { unconfirmed, ofJob } = keptReportsMax;
  const times = async (count: number, more: () => Partial<CronReport>) => [
    ...new Set(await Promise.all(Array.from({ length: count }, () => submit(more())))),
  ];
  expect(await submit({ secret: 'guess' })).toBe('NOT_FOUND');
  expect(await times(unconfirmed + 5, () => ({ secret: makeSecret(random) }))).toEqual(['kept', 'BUSY']);
  expect(await times(ofJob, () => ({ signal: 'log' }))).toEqual(['recorded']);
  expect(await times(ofJob + 5, () => ({ signal: 'fail' }))).toEqual(['kept', 'BUSY']);
  expect(keptCount()).toBe(unconfirmed + ofJob);
  network.isDown = false;
  await cluster.settle(30_000);
  expect([keptCount(), warnings.length, statuses('backup')]).toEqual([
    0,
    unconfirmed,
    ['passing', 'critical'],
  ]);
});

test('a report with a token and the name of the job is kept like one with the secret', async () => {
  const { cluster, network, report, restartAgent, statuses } = await start();
  network.isDown = true;
  expect(await report({ secret: '', job: 'backup', token: '', signal: 3 })).toBe('kept');
  restartAgent();
  network.isDown = false;
  await cluster.settle(5_000);
  expect([statuses('backup'), statuses('silent')]).toEqual([['critical'], []]);
  expect(await report({ job: 'silent' })).toBe('BAD_REQUEST');
});
