import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { startApi } from '../harness.ts';

/** The status line of the response to these bytes. */
async function raw(port: number, bytes: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(bytes);
  const [data] = await once(socket, 'data');
  socket.destroy();
  return String(data).split('\r\n', 1)[0]!;
}

test('http_config.block_endpoints rejects every path with the prefix, also an encoded one', async () => {
  const api = await startApi({
    config: { blockedEndpoints: ['/v1/agent/m', '/v1/events'] },
  });
  for (const [path, method] of [
    ['/v1/agent/members', 'GET'],
    ['/v1/%61gent/members?wan=1', 'GET'],
    ['/v1/agent/maintenance?enable=true', 'PUT'],
  ] as const) {
    const { status, text } = await api.request(path, { method });
    expect([status, text]).toEqual([403, 'Endpoint is blocked by agent configuration']);
  }
  const absolute = 'GET http://localhost/v1/agent/members HTTP/1.1\r\nHost: localhost\r\n\r\n';
  expect(await raw(api.http.address.port, absolute)).toBe('HTTP/1.1 403 Forbidden');
  expect((await api.request('/v1/agent/self')).status).toBe(200);

  const listener = new WebSocket(api.url('/v1/events/stream').replace('http:', 'ws:'));
  listener.on('error', () => {});
  const [, answer] = await once(listener, 'unexpected-response');
  expect(answer.statusCode).toBe(403);
});

test('http_config.allow_write_http_from rejects writes from other networks', async () => {
  const config = { writeNetworks: ['10.0.0.0/8', '::1/128'] };
  const api = await startApi({ config });
  const write = () => api.request('/v1/agent/maintenance?enable=false', { method: 'PUT' });
  expect(await write()).toMatchObject({ status: 403, text: 'Access is restricted' });
  expect((await api.request('/v1/agent/members')).status).toBe(200);
  config.writeNetworks = ['10.0.0.0/8', '127.0.0.1/8'];
  expect((await write()).status).toBe(200);
});

test('limits.http_max_conns_per_client rejects further connections with status 429', async () => {
  const api = await startApi({ config: { httpConnectionsPerClientMax: 2 } });
  const { port } = api.http.address;
  const blocked = [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')];
  await Promise.all(blocked.map((socket) => once(socket, 'connect')));
  const request = 'GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\n\r\n';
  expect(await raw(port, '')).toBe('HTTP/1.1 429 Too Many Requests');
  blocked[0]!.destroy();
  await expect.poll(() => raw(port, request)).toBe('HTTP/1.1 200 OK');
  blocked[1]!.destroy();
});
