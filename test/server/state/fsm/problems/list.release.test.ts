import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import { notificationsOf } from '../../../../../server/notify/decide/withheld.ts';
import { listOpenProblems, listProblems } from '../../../../../server/state/fsm/problems/list.ts';
import {
  allRows,
  newestRows,
  type ProblemRow,
  problemRow,
} from '../../../../../server/state/fsm/problems/state.ts';
import { settingsOf } from '../../../notify/scenario.ts';
import { ProblemsHarness } from './harness.ts';

function randomStep(cluster: ProblemsHarness, step: number): void {
  const bytes = [...createHash('sha256').update(`${step}`).digest()];
  const pick = <const Item>(items: readonly Item[]) => items[bytes.pop()! % items.length]!;
  const node = pick(['a', 'b', 's1']);
  const id = pick(['x', 'y', 'z']);
  const status = pick(['passing', 'critical', 'warning', 'pending']);
  const life = cluster.fsm.state.catalog.node(node)?.life ?? 0;
  pick([
    () => cluster.register(node, id, status),
    () => cluster.register(node, id, status, { minPassing: 2 }),
    () => cluster.set(node, id, status),
    () => cluster.deregister(node, id),
    () => cluster.alive(node),
    () => cluster.wait(pick([1, 10, 70])),
    pick([
      () => cluster.failed(node, life),
      () => cluster.shutDown(node),
      () => cluster.apply({ kind: 'node.reap', node, life }),
      () => cluster.apply({ kind: 'node.retire', node, isLeaving: false }),
    ]),
  ])();
}

test('in a random history the list agrees with the catalog, and with a server that loads snapshots', () => {
  const cluster = new ProblemsHarness();
  const other = new ProblemsHarness();
  for (let step = 0; step < 1_500; step++) {
    randomStep(cluster, step);
    randomStep(other, step);
    if (step % 7 === 0) other.loadOwnSnapshot();
    const { catalog } = cluster.fsm.state;
    const bad = catalog
      .nodes()
      .filter(({ state }) => state !== 'left')
      .flatMap(({ name }) => catalog.checksOf(name))
      .filter(({ id, status }) => id !== 'serfHealth' && ['warning', 'critical'].includes(status));
    const failing = cluster.open('check').filter(({ paused }) => paused === '');
    expect(failing.map(({ node, check, status }) => `${node} ${check} ${status}`).sort()).toEqual(
      bad.map(({ node, id, status }) => `${node} ${id} ${status}`),
    );
    expect(new Set(cluster.open().map(({ key }) => key)).size).toBe(cluster.open().length);
    expect(JSON.stringify(other.list())).toBe(JSON.stringify(cluster.list()));
    for (const row of newestRows(cluster.fsm.state)) problemRow.parse(row);
  }
  expect(other.events).toEqual(cluster.events);
});

test('in a random history the indexes have the same problems as a scan of all problems', () => {
  const cluster = new ProblemsHarness();
  for (let step = 0; step < 1_500; step++) {
    randomStep(cluster, step);
    if (step % 100 === 0) cluster.loadOwnSnapshot();
    const { problemIndex } = cluster.fsm.state;
    const { open, removed, ended, paused } = problemIndex;
    const rows = allRows(cluster.fsm.state);
    const expectSame = (indexed: Iterable<ProblemRow>, isWanted: (row: ProblemRow) => boolean) => {
      const [found, wanted] = [new Set(indexed), rows.filter(isWanted)];
      expect([found.size, wanted.every((row) => found.has(row))]).toEqual([wanted.length, true]);
    };
    const laterMs = cluster.clusterMs + 20_500;
    const isExpired = (row: ProblemRow) => (row.expiresClusterMs ?? Infinity) <= laterMs;
    expectSame(open, (row) => row.ended === null);
    expectSame(removed, (row) => row.ended?.status === '');
    expectSame(ended.dueAt(Infinity), (row) => row.ended !== null);
    expectSame(paused.dueAt(laterMs), (row) => row.ended === null && isExpired(row));
  }
});

test('leaving out the ended problems does not change why an open one is not notified', () => {
  const cluster = new ProblemsHarness();
  const config = notifyConfigOf(settingsOf({ receiver: 'ops' }));
  for (let step = 0; step < 1_500; step++) {
    randomStep(cluster, step);
    const { state } = cluster.fsm;
    const now = { clusterMs: cluster.clusterMs, wallMs: cluster.wallMs };
    const [short, whole] = [listOpenProblems, listProblems].map((list) => {
      const problems = list(state, now);
      const explain = runAtOnce(notificationsOf(state, problems, config, now));
      return new Map(problems.filter(({ ended }) => ended === null).map((each) => [each.id, explain(each)]));
    });
    expect(short).toEqual(whole);
  }
});

test('a receiver that cannot be reached is a critical problem of the servers', () => {
  const cluster = new ProblemsHarness();
  cluster.apply({
    kind: 'warning.begin',
    warning: { kind: 'delivery', subject: 'ops', node: 's1', output: '', receivers: [] },
  });
  expect(cluster.open('server')).toMatchObject([{ check: '_server_delivery', severity: 'critical' }]);
});
