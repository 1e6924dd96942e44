import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { RpcCalls } from '../../../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../../../proto/runtime/host.ts';
import type { FakeServer } from '../fake-server.ts';
import { startApi } from '../harness.ts';
import { realClock } from '../real-clock.ts';

interface Check {
  readonly Node: string;
  readonly CheckID: string;
  readonly Output: string;
  readonly OutputLive: boolean;
  readonly OutputTime: string;
}

/** Nodes a and b with one check each. Only the agents in `outputs` respond. */
async function cluster(outputs: Record<string, string>, timesOutSoon = false, id = 'disk') {
  const after: Clock['after'] = (delayMs, run) => realClock.after(timesOutSoon ? 50 : delayMs, run);
  const api = await startApi({ clock: { ...realClock, after } });
  const calls: Array<RpcCalls['agent.output']['params']> = [];
  for (const node of ['a', 'b', 'client1']) {
    api.server.join(node, '10.0.0.1');
    api.server.apply({
      kind: 'catalog.register',
      node: {
        ...{ name: node, id: `id-${node}`, address: '10.0.0.1', datacenter: 'dc1' },
        ...{ taggedAddresses: null, meta: null, skipUpdate: true },
      },
      service: null,
      checks: [
        {
          ...{
            node,
            id,
            name: 'disk',
            notes: '',
            status: 'passing',
            output: `${node} of the change`,
          },
          ...{ serviceId: '', serviceName: '', serviceTags: [], type: 'script', definition: {} },
        },
      ],
    });
  }
  const answer = api.server.call;
  api.server.call = (async (method: 'agent.output', params: RpcCalls['agent.output']['params']) => {
    if (method !== 'agent.output') return answer(method as never, params as never);
    calls.push(params);
    const output = outputs[params.node];
    if (output === 'silence') return new Promise(() => {});
    if (output === undefined) throw new ExpectedError('NOT_FOUND', 'no connection');
    return { outputs: { disk: { output, atWallMs: Date.UTC(2026, 10, 22, 4) } } };
  }) as FakeServer['call'];
  const read = async (path: string) => (await api.request(path)).json() as Check[];
  return { api, calls, read };
}

test('without output=live no agent is called', async () => {
  const { calls, read } = await cluster({ a: 'newest' });
  const [check] = (await read('/v1/health/node/a')).filter(({ CheckID }) => CheckID === 'disk');
  expect(check).toMatchObject({ Output: 'a of the change' });
  expect(check).not.toHaveProperty('OutputLive');
  expect(calls).toEqual([]);
});

test('output=live has the newest output; unreachable agents keep the one from the catalog', async () => {
  const { calls, read } = await cluster({ a: 'newest of a' });
  const checks = await read('/v1/health/state/passing?output=live');
  const disks = checks.filter(({ CheckID, Node }) => CheckID === 'disk' && Node !== 'client1');
  expect(disks).toMatchObject([
    { Node: 'a', Output: 'newest of a', OutputLive: true, OutputTime: '2026-11-22T04:00:00.000Z' },
    { Node: 'b', Output: 'b of the change', OutputLive: false, OutputTime: '2026-11-22T03:12:00.000Z' },
  ]);
  expect(calls.map(({ node }) => node).sort()).toEqual(['a', 'b']);
});

test('an agent that does not respond delays the response until the timeout', async () => {
  const { read } = await cluster({ a: 'newest of a', b: 'silence' }, true);
  const disks = (await read('/v1/health/state/passing?output=live')).filter(({ Node }) => Node !== 'client1');
  expect(disks.filter(({ CheckID }) => CheckID === 'disk')).toMatchObject([
    { Node: 'a', Output: 'newest of a', OutputLive: true },
    { Node: 'b', Output: 'b of the change', OutputLive: false },
  ]);
});

test("the output of this agent's own checks needs no RPC", async () => {
  const { api, calls, read } = await cluster({});
  await api.request('/v1/agent/check/register', { json: { ID: 'disk', Name: 'disk', TTL: '1m' } });
  await api.request('/v1/agent/check/update/disk', { json: { Output: 'from here' } });
  const checks = await read('/v1/health/node/client1?output=live');
  expect(checks.find(({ CheckID }) => CheckID === 'disk')).toMatchObject({
    Output: 'from here',
    OutputLive: true,
  });
  expect(calls).toEqual([]);
});

test('another value of output is rejected', async () => {
  const { api } = await cluster({});
  const rejected = await api.request('/v1/health/node/a?output=fresh');
  expect([rejected.status, rejected.text]).toEqual([400, 'Invalid output: "fresh" is not "live"']);
});

test('a filter sees the newest output, and other filters select before the agents are called', async () => {
  const { calls, read } = await cluster({ a: 'full', b: 'empty' });
  const nodes = async (filter: string) =>
    (await read(`/v1/health/state/any?output=live&filter=${filter}`)).map(({ Node }) => Node);
  await nodes('Node==b');
  expect(calls.map(({ node }) => node)).toEqual(['b']);
  expect(await nodes('Output==full')).toEqual(['a']);
});

test('a check whose id is a property of every object does not fail the request', async () => {
  const { read } = await cluster({}, false, 'constructor');
  expect(await read('/v1/health/state/any?output=live')).toContainEqual(
    expect.objectContaining({ CheckID: 'constructor', OutputLive: false }),
  );
});
