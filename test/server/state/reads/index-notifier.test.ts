import { setMaxListeners } from 'node:events';
import { expect, test } from 'vitest';
import type { CatalogQuery } from '../../../../proto/rpc/rpc.ts';
import { announceDelayMs } from '../../../../server/leader/applied/agent-work.ts';
import { workTopics } from '../../../../server/state/fsm/applied/state.ts';
import { catalogRead } from '../../../../server/state/reads/catalog.ts';
import { IndexNotifier } from '../../../../server/state/reads/index-notifier.ts';
import { indexOf } from '../../../../server/state/reads/read.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { checkOf, FsmHarness, put, turned } from '../../fsm-harness.ts';

function watched(query: CatalogQuery) {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http'))]);
  harness.journal('db-1', [put(1, checkOf('tcp'))]);
  const clock = new VirtualClock();
  const notifier = new IndexNotifier(clock, () => harness.fsm.state);
  const abort = new AbortController();
  const index = () => indexOf(catalogRead, harness.fsm.state, query);
  const indexes: number[] = [];
  const done = (async () => {
    for await (const item of notifier.indexes(catalogRead, query, index(), abort.signal))
      indexes.push(item.index);
  })();
  const settle = () => new Promise<void>((resolve) => setImmediate(resolve));
  const change = async (run: () => void) => {
    run();
    notifier.notify();
    await settle();
  };
  return { harness, clock, abort, index, indexes, done, settle, change };
}

test('an index stream reports the changes of its query and no others', async () => {
  const { harness, indexes, index, change, abort, done } = watched({ of: 'nodeChecks', node: 'web-1' });
  await change(() => harness.journal('db-1', [turned(2, 'tcp', 'critical')]));
  expect(indexes).toEqual([]);
  await change(() => harness.journal('web-1', [turned(2, 'http', 'critical')]));
  expect(indexes).toEqual([index()]);
  abort.abort();
  await done;
});

test('changes in quick succession are reported once, with the last index', async () => {
  const { harness, clock, indexes, index, settle, change } = watched({ of: 'checks' });
  await change(() => harness.journal('web-1', [turned(2, 'http', 'critical')]));
  const first = index();
  await change(() => harness.journal('web-1', [turned(3, 'http', 'warning')]));
  await change(() => harness.journal('web-1', [turned(4, 'http', 'passing')]));
  expect(indexes).toEqual([first]);
  clock.runFor(10);
  await settle();
  expect(indexes).toEqual([first, index()]);
});

test('an index stream for an unknown node id reports the node when it appears', async () => {
  for (const table of ['node', 'nodeChecks'] as const) {
    const { harness, indexes, index, change, abort, done } = watched({ of: table, node: 'id-new-1' });
    await change(() => harness.journal('new-1', [put(1, checkOf('http'))]));
    expect(indexes).toEqual([index()]);
    abort.abort();
    await done;
  }
});

test('a replaced catalog wakes every index stream', async () => {
  const { harness, indexes, change } = watched({ of: 'service', name: 'unknown' });
  const index = 1_000;
  await change(() => harness.fsm.state.catalog.indexes.changeAll(index));
  expect(indexes).toEqual([index]);
});

test('a changed fleet check reaches the agents of a large fleet one after the other, and a changed target at once', async () => {
  const harness = new FsmHarness();
  const { state } = harness.fsm;
  const clock = new VirtualClock();
  const notifier = new IndexNotifier(clock, () => state);
  const abort = new AbortController();
  setMaxListeners(0, abort.signal);
  const nodes = Array.from({ length: 300 }, (_, n) => `web-${n}`);
  for (const node of nodes) harness.alive(node);
  let told = 0;
  const streams = nodes.map(async (node) => {
    const delayMs = (index: number) => announceDelayMs(state, node, index);
    const read = { topics: () => workTopics(node), delayMs };
    for await (const _ of notifier.indexes(read, null, 0, abort.signal)) told += 1;
  });
  const toldWithin = async (ms: number, changed?: readonly [topic: string, index: number]) => {
    if (changed) state.catalog.indexes.change(...changed);
    notifier.notify();
    await clock.settleFor(ms);
    const count = told;
    told = 0;
    return count;
  };
  expect(await toldWithin(20)).toBe(300);
  expect(await toldWithin(1, [workTopics('web-7')[1], 1_000])).toBe(1);
  const early = await toldWithin(50, [workTopics('')[0], 1_001]);
  expect(early).toBeLessThan(100);
  expect(await toldWithin(200)).toBe(300 - early);
  abort.abort();
  await Promise.all(streams);
});
