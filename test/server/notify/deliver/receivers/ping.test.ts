import { afterEach, expect, test } from 'vitest';
import { realReceiverHost } from '../../../../../agent/run/daemon/receiver-host.ts';
import { ping } from '../../../../../server/notify/deliver/receivers/ping.ts';
import { closedPort, closeServers, httpServer } from '../../../../checks/host/servers.ts';

afterEach(closeServers);

test('the heartbeat follows three redirects and needs a status of 2xx', async () => {
  const port = await httpServer(({ url = '' }, response) => {
    const left = Number(url.slice(1));
    if (left > 0) response.writeHead(302, { Location: `/${left - 1}` }).end();
    else response.writeHead(left === 0 ? 204 : 404).end();
  });
  const host = realReceiverHost(() => []);
  await ping(`http://127.0.0.1:${port}/3`, host);
  await expect(ping(`http://127.0.0.1:${port}/4`, host)).rejects.toThrow('stopped after 3 redirects');
  await expect(ping(`http://127.0.0.1:${port}/gone`, host)).rejects.toThrow('HTTP 404');
});

test('an error of the heartbeat has no secret of the configuration', async () => {
  const address = `127.0.0.1:${await closedPort()}`;
  const host = realReceiverHost(() => [address]);
  await expect(ping(`http://${address}/`, host)).rejects.toThrow(/^\(hidden\): connection refused$/);
});
