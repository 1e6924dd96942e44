import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { aliasChecksFromCatalog } from '../../../agent/local/alias-checks.ts';
import {
  countTime,
  readsWaitingMax,
  readWaitMsMax,
  runStep,
  sliceMs,
} from '../../../proto/slices/scheduler.ts';
import { catalogRead } from '../../../server/reads/catalog.ts';
import { selectedRows } from '../../../server/reads/read.ts';
import { readAll, startAclCluster } from './acl-cluster.ts';

test('while the queue of one caller is full, its lists get 429, but writes, alias checks and other callers work', async () => {
  const { clock, follower, createToken, register, wait } = await startAclCluster();
  const rpc = await createToken('reader', readAll);
  const other = await createToken('other', readAll);
  let isOverloaded = true;
  const fillTurn = () => {
    if (!isOverloaded) return;
    countTime(sliceMs);
    void runStep(clock, fillTurn, `${follower.id} reader`);
  };
  for (let count = 0; count < readsWaitingMax; count += 1) fillTurn();
  const list = (caller = rpc) =>
    wait(caller.call('catalog.query', { query: { of: 'checks' }, mode: 'default', maxStaleMs: null }));
  try {
    await expect(list()).rejects.toMatchObject({ status: 429 });
    expect((await list(other)).rows.checks).not.toEqual([]);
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
