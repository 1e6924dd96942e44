import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { aliasChecksFromCatalog } from '../../../../agent/local/alias-checks.ts';
import {
  countTime,
  readsWaitingMax,
  readWaitMsMax,
  runStep,
  sliceMs,
} from '../../../../proto/runtime/slices/scheduler.ts';
import { catalogRead } from '../../../../server/state/reads/catalog.ts';
import { selectedRows } from '../../../../server/state/reads/read.ts';
import { readAll, startAclCluster } from './acl-cluster.ts';

test('while the queue of reads is full, lists get 429, but writes and alias checks work', async () => {
  const { clock, createToken, register, wait } = await startAclCluster();
  const rpc = await createToken('reader', readAll);
  let isOverloaded = true;
  const fillTurn = () => {
    if (!isOverloaded) return;
    countTime(sliceMs);
    void runStep(clock, fillTurn, 'reads');
  };
  for (let count = 0; count < readsWaitingMax; count += 1) fillTurn();
  const list = () =>
    wait(rpc.call('catalog.query', { query: { of: 'checks' }, mode: 'default', maxStaleMs: null }));
  try {
    await expect(list()).rejects.toMatchObject({ status: 429 });
    await register('shop', 'warning');
    expect(await wait(aliasChecksFromCatalog(rpc, 'db-1', 'instance-4'))).toMatchObject([
      { status: 'warning' },
    ]);
  } finally {
    isOverloaded = false;
    await nextTurn();
  }
  expect((await list()).rows.checks.map(({ id }) => id)).toContain('check-shop');
});

test('a filter that gets too few slices fails with 429 before its caller suspects the leader', () => {
  let nowMs = 0;
  function* select(): Generator<void, never> {
    for (;;) yield;
  }
  const work = selectedRows(
    { ...catalogRead, select },
    { of: 'checks' },
    { nodes: [], services: [], checks: [] },
    { nowMs: () => nowMs++ },
  );
  work.next();
  nowMs += readWaitMsMax;
  expect(() => work.next()).toThrow('too many large reads');
});
