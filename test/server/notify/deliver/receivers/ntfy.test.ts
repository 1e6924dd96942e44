import { afterEach, expect, test } from 'vitest';
import { closeServers } from '../../../../checks/host/servers.ts';
import { firing, send } from './notifications.ts';
import { server } from './recording-server.ts';

afterEach(closeServers);

test.each([
  [40009, { kind: 'retry', unauthorized: true }],
  [40010, { kind: 'retry', unauthorized: true }],
  [40018, { kind: 'rejected' }],
  [40101, { kind: 'retry', unauthorized: true }],
  [42901, { kind: 'retry', rateLimited: true }],
  [40301, { kind: 'retry', unauthorized: true }],
  [42908, { kind: 'retry', rateLimited: true, afterMs: 900_000 }],
  [42909, { kind: 'retry', unauthorized: true }],
])('error %i of ntfy is %j', async (code, expected) => {
  const { url } = await server({ status: Math.floor(code / 100), body: JSON.stringify({ code }) });
  expect(await send({ type: 'ntfy', url: `${url}/topic` })).toEqual({
    ...expected,
    reason: expect.any(String),
  });
});

test('an acknowledgement does not look like a recovery, and no message is empty', async () => {
  const { url, requests } = await server();
  await send({ type: 'ntfy', url: `${url}/topic` }, { ...firing, kind: 'acknowledged', text: '' });
  expect(JSON.parse(requests[0]!.text)).toMatchObject({ tags: ['eyes'], message: firing.title });
});
