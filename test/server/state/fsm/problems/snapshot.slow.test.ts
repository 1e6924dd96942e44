import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { newestRows } from '../../../../../server/state/fsm/problems/state.ts';
import { ProblemsHarness } from './harness.ts';

function step(cluster: ProblemsHarness, seed: string): void {
  const bytes = [...createHash('sha256').update(seed).digest()];
  const pick = <T>(...values: T[]) => values[bytes.pop()! % values.length]!;
  const node = pick('c', 'a', 'b');
  const id = pick('z', 'x', 'y');
  const status = pick('passing', 'warning', 'critical', 'pending');
  pick<() => unknown>(
    () => cluster.register(node, id, status, { name: pick('shop', 'api'), minPassing: pick(1, 2) }),
    () => cluster.register(node, id, status, { tags: [node] }),
    () => cluster.addCheck(node, pick('disk', 'cpu'), { status }),
    () => cluster.set(node, id, status),
    () => cluster.deregister(node, id),
    () => cluster.shutDown(node),
    () => cluster.failed(node),
    () => cluster.alive(node),
    () => cluster.alive(node),
    () => cluster.wait(pick(2, 20, 40, 400)),
  )();
}

test('a server that loads a snapshot before each command has the problems and events of one that applies the log', () => {
  const [applying, loading] = [new ProblemsHarness(), new ProblemsHarness()];
  for (let n = 0; n < 600; n++) {
    loading.loadOwnSnapshot();
    for (const cluster of [applying, loading]) step(cluster, `${n}`);
    expect([...newestRows(loading.fsm.state)]).toEqual([...newestRows(applying.fsm.state)]);
    expect(loading.newEvents()).toEqual(applying.newEvents());
  }
  expect(applying.list('service')).not.toEqual([]);
});
