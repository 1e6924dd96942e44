import { expect, test } from 'vitest';
import { startApi } from './harness.ts';

test('an agent without gossip refuses the routes that need it, and still describes itself', async () => {
  const api = await startApi({ gossip: null, config: { advertise: { host: '127.0.0.1', port: 0 } } });
  for (const route of [
    'PUT /v1/event/fire/deploy',
    'GET /v1/event/list',
    'GET /v1/operator/keyring',
    'GET /v1/agent/key-rotation',
    'PUT /v1/agent/join/10.0.0.1',
  ]) {
    const [method, path] = route.split(' ');
    const { status, text, header } = await api.request(path!, { method: method! });
    expect([route, status, header('x-rollcall-error'), text]).toEqual([
      route,
      400,
      'NO_GOSSIP',
      expect.stringContaining('a remote agent does not gossip'),
    ]);
  }
  expect((await api.request('/v1/agent/self')).json()).toMatchObject({ Member: { Name: 'client1' } });
  expect((await api.request('/v1/agent/info')).json()).toMatchObject({ Members: {} });
  expect(api.bugs).toEqual([]);
});
