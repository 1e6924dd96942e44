import { expect, test } from 'vitest';
import { member, recordedExchanges, shapeOf, startApi } from '../harness.ts';

/** Three nodes, one second apart from the next, and one without an agent. */
async function row() {
  const api = await startApi();
  const tags = { role: 'node', dc: 'dc1', id: 'id-server3', rc_port: '8300' };
  api.members.push(member('server2'), member('server3', { tags }));
  for (const { name } of api.members) api.server.join(name, '10.0.0.1');
  const Service = { Service: 'web' };
  for (const Node of ['client1', 'ext', 'server2', 'server3']) {
    await api.request('/v1/catalog/register', { json: { Node, Address: '10.0.0.1', Service } });
  }
  return api;
}

test('coordinates have the form of the recorded responses', async () => {
  const api = await row();
  const paths = { nodes: 'nodes', 'nodes of a segment': 'nodes?segment=alpha', node: 'node/server2' };
  for (const [name, path] of Object.entries({ datacenters: 'datacenters', ...paths })) {
    const { response } = recordedExchanges('coordinate').get(name)!;
    const answer = await api.request(`/v1/coordinate/${path}`);
    expect([name, shapeOf(answer.json())]).toEqual([name, shapeOf(response.body)]);
  }
  for (const path of ['node/nope', 'node/']) {
    expect(await api.request(`/v1/coordinate/${path}`)).toMatchObject({ status: 404, text: '' });
  }
  expect((await api.request('/v1/coordinate/datacenters')).json()).toMatchObject([
    { Datacenter: 'dc1', Coordinates: [{ Node: 'server3' }] },
  ]);
});

test.each([
  ['_agent', ['client1', 'server2', 'server3', 'ext']],
  ['server3', ['server3', 'server2', 'client1', 'ext']],
  ['nope', ['client1', 'ext', 'server2', 'server3']],
])('near=%s sorts by the estimated round-trip time', async (near, order) => {
  const api = await row();
  const paths = ['catalog/nodes', 'catalog/service/web', 'health/service/web'];
  for (const path of paths) {
    const rows = (await api.request(`/v1/${path}?near=${near}`)).json() as Array<{
      Node: string | { Node: string };
    }>;
    const names = rows.map(({ Node }) => (typeof Node === 'string' ? Node : Node.Node));
    expect([path, names]).toEqual([path, order]);
  }
});

test('coordinates that clients send are accepted if they have 8 dimensions', async () => {
  const api = await row();
  const update = (Vec: readonly number[]) =>
    api.request('/v1/coordinate/update', {
      json: { Node: 'ext', Segment: '', Coord: { Vec, Error: 1.5, Adjustment: 0, Height: 0 } },
    });
  expect(await update([0, 0, 0, 0, 0, 0, 0, 1])).toMatchObject({ status: 200, text: '' });
  expect(await update([1])).toMatchObject({ status: 500, text: 'incompatible coordinate' });
});
