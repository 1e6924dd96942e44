import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { catalogRows } from '../../../../agent/link/reads/catalog-rows.ts';
import { TableReader } from '../../../../agent/link/reads/table-reader.ts';
import { Views } from '../../../../agent/link/reads/views.ts';
import { fullAccess } from '../../../../proto/acl/access.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { serviceOf } from '../../../server/fsm-harness.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { FakeServer } from '../../api/http/fake-server.ts';

const query = { of: 'checks' } as const;
const options = { mode: 'default', maxStaleMs: null } as const;

function largeServer(): FakeServer {
  const server = new FakeServer();
  for (let n = 0; n < 40; n++) server.flap(`db-${n}`, 'passing');
  return server;
}

function start(bytesMax?: number) {
  const clock = new VirtualClock();
  const server = largeServer();
  const views = new Views(clock, catalogRows, bytesMax);
  /** Resolves to the number of rows that the server has sent. */
  const read = async (key = 'a', from = server) => {
    let sent = 0;
    const { rows } = await views.read(key, async (have) => {
      const answer = await from.call('catalog.query', { query, have, ...options });
      sent = answer.rows.checks.length;
      return answer;
    });
    expect(rows).toEqual((await from.call('catalog.query', { query, ...options })).rows);
    return sent;
  };
  return { clock, server, read };
}

test('a repeated read gets only changed rows, until its view expires', async () => {
  const { clock, server, read } = start();
  expect([await read(), await read(), await read()]).toEqual([40, 40, 0]);
  server.flap('db-7', 'critical');
  expect(await read()).toBe(1);
  clock.runFor(60_000);
  expect(await read()).toBe(40);
});

test('after a deployment, the list of services gets only the name that has changed', async () => {
  const server = new FakeServer();
  const node = { id: '', address: '10.0.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
  const register = (name: string, tag: string) =>
    server.apply({
      kind: 'catalog.register',
      node: { name: 'a', skipUpdate: false, ...node },
      service: serviceOf(name, { name, tags: [tag] }),
      checks: [],
    });
  for (let n = 0; n < 40; n++) register(`shop-${n}`, 'v1');
  const views = new Views(new VirtualClock(), catalogRows);
  const params = { query: { of: 'serviceNames' }, ...options } as const;
  const read = async () => {
    let sent: unknown;
    const { rows } = await views.read('a', async (have) => {
      const answer = await server.call('catalog.query', { have, ...params });
      sent = answer.rows.serviceNames;
      return answer;
    });
    expect(rows).toEqual((await server.call('catalog.query', params)).rows);
    return sent;
  };
  await read();
  await read();
  register('shop-7', 'v2');
  expect(await read()).toEqual([{ name: 'shop-7', tags: ['v2'] }]);
  server.apply({ kind: 'catalog.deregister', node: 'a', serviceId: 'shop-8', checkId: '' });
  expect(await read()).toEqual([]);
});

test('a view keeps its rows when a change is outside of its filter', async () => {
  const server = largeServer();
  const views = new Views(new VirtualClock(), catalogRows);
  const filtered = { ...query, select: { filter: 'Node != "db-7"', pending: 'critical' } } as const;
  const read = () =>
    views.read('a', (have) => server.call('catalog.query', { query: filtered, have, ...options }));
  await read();
  const before = await read();
  server.flap('db-7', 'critical');
  const after = await read();
  expect(after.index).toBeGreaterThan(before.index);
  expect(after.rows).toBe(before.rows);
  server.flap('db-8', 'critical');
  expect((await read()).rows).not.toEqual(before.rows);
});

test('reads that begin while a result is loaded do not load it again', async () => {
  const { read } = start();
  expect(await Promise.all([read(), read(), read()])).toEqual([40, 0, 0]);
});

test('views stay within their size, also when they grow by changes', async () => {
  const { server, read } = start(15_000);
  for (const key of 'aabb') await read(key);
  expect([await read('b'), await read('a')]).toEqual([0, 40]);
  server.flap('db-7', 'x'.repeat(15_000));
  expect([await read(), await read()]).toEqual([1, 40]);
});

test('a view does not keep a write that a recovery has lost, although its index is used again', async () => {
  const { server, read } = start();
  server.flap('db-1', 'critical');
  await read();
  await read();
  const recovered = largeServer();
  recovered.skip(1_000);
  recovered.flap('db-2', 'warning');
  expect(await read('a', recovered)).toBe(40);
});

test('a blocking query whose stream is silently stuck gets a failure within 10 s, and the stream is closed', async () => {
  const { clock, server } = start();
  const signals: AbortSignal[] = [];
  const stream: Rpc['stream'] = (_method, _params, streamOptions) => {
    signals.push(streamOptions!.signal!);
    return { [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }) };
  };
  const rpc = { call: server.call, send: server.send, stream };
  const reader = new TableReader('catalog', { rpc, clock, random: new SeededRandom(1) });
  const client = {
    token: undefined,
    access: fullAccess,
    renewAccess: async () => {},
    signal: new AbortController().signal,
  };
  for (const status of ['critical', 'warning']) {
    const { index } = await reader.query(client, query, options);
    const blocked = reader.block(client, query, options, {
      index: BigInt(index),
      waitMs: 600_000,
      digestOf: undefined,
    });
    await nextTurn();
    server.flap('db-0', status);
    await clock.settleFor(10_000);
    expect((await blocked).rows.checks[0]).toMatchObject({ status });
  }
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
});
