import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import { member, startApi } from '../harness.ts';

const server = member('s1', {
  address: { host: '127.0.0.1', port: 8301 },
  tags: { id: 'id-s1', rc_port: '8300', rc_expect: '1', rc_http: '8500' },
});

test('the status of the cluster has the voters with their pages', async () => {
  const api = await startApi();
  api.members.push(server, member('s9', { tags: { rc_port: '8399' } }));
  const status = (await api.request('/v1/status/cluster')).json();
  expect(status).toMatchObject({
    Agent: 'client1',
    Datacenter: 'dc1',
    Error: '',
    Leader: 's1',
    Log: 'log-1',
  });
  expect(status).toMatchObject({
    Servers: [{ Name: 's1', Address: '127.0.0.1:8300', State: 'alive', Page: 'http://127.0.0.1:8500/ui' }],
  });
});

test('without a server, the status has the servers that gossip knows', async () => {
  const api = await startApi();
  api.server.fail(new ExpectedError('NO_SERVERS'));
  api.members.push({ ...server, state: 'failed' }, { ...server, name: 's2', state: 'left' });
  const response = await api.request('/v1/status/cluster');
  expect(response.status).toBe(200);
  expect(response.json()).toMatchObject({ Error: 'No server is reachable', Leader: '' });
  expect(response.json()).toMatchObject({ Servers: [{ Name: 's1', State: 'failed' }] });
});
