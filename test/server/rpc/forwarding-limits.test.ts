import { expect, test } from 'vitest';
import type { CallMethod, CallOptions, Rpc } from '../../../proto/rpc.ts';
import {
  ForwardingLimits,
  forwardedCallsMax,
  forwardedStreamsMax,
} from '../../../server/rpc/forwarding-limits.ts';
import { localRpc } from '../../../server/rpc/in-process.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { TestCluster, until } from '../cluster.ts';

test('the calls of one host wait on the follower, and those of other hosts reach the leader', async () => {
  const cluster = new TestCluster('forwarded calls');
  const leader = await cluster.grow(3);
  await cluster.settle(2_000);
  const follower = cluster.servers.find((server) => server !== leader)!;
  let forwarded = 0;
  const answer = new Promise((resolve) => cluster.clock.after(1_000, () => resolve({})));
  Object.assign(leader.handlers!.calls, { 'catalog.query': () => ++forwarded && answer });
  const read = (hostKey: string) => {
    const peer = { nodeId: hostKey, node: hostKey, hostKey, kind: 'agent', clusterId: '' } as const;
    const rpc = localRpc(follower.handlers!, peer, cluster.clock);
    return rpc.call('catalog.query', { query: { of: 'checks' }, mode: 'consistent', maxStaleMs: null });
  };
  const reads = [...Array.from({ length: 2_000 }, () => read('a')), read('b')];
  await cluster.settle(500);
  expect(forwarded).toBe(forwardedCallsMax + 1);
  await until(cluster, Promise.all(reads));
  expect(forwarded).toBe(2_001);
});

test('health changes do not wait for other calls of their host, and waiting counts toward the timeout', async () => {
  const clock = new VirtualClock();
  const sent: unknown[] = [];
  const call = (method: string, _params: unknown, { timeoutMs }: CallOptions) => {
    sent.push([method, timeoutMs]);
    return new Promise<void>((resolve) => clock.after(100, resolve));
  };
  const rpc = new ForwardingLimits(clock).limit('a', 's1', { call } as unknown as Rpc);
  const send = (method: CallMethod, timeoutMs = 500) =>
    rpc.call(method, {} as never, { timeoutMs }).catch(({ code }) => code);
  for (let n = 0; n < forwardedCallsMax; n++) void [send('kv.write'), send('catalog.query')];
  sent.length = 0;
  const answers = Promise.all([send('kv.write', 50), send('kv.write'), send('journal.digest')]);
  await clock.settleFor(500);
  expect(await answers).toEqual(['BUSY', undefined, undefined]);
  expect(sent).toEqual([
    ['journal.digest', 500],
    ['kv.write', 400],
  ]);
});

test('each host has its own limit of forwarded streams', async () => {
  const limits = new ForwardingLimits(new VirtualClock());
  const rpc = { stream: () => ['item'] } as unknown as Rpc;
  const open = (host: string) =>
    limits
      .limit(host, 's1', rpc)
      .stream('events.read', {} as never)
      [Symbol.asyncIterator]();
  const streams = Array.from({ length: forwardedStreamsMax }, () => open('a'));
  await Promise.all(streams.map((stream) => stream.next()));
  await expect(open('a').next()).rejects.toMatchObject({ code: 'BUSY' });
  expect((await open('b').next()).value).toBe('item');
  await streams[0]!.next();
  expect((await open('a').next()).value).toBe('item');
});
