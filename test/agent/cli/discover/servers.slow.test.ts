import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { addressesOf, findServers } from '../../../../agent/cli/discover/servers.ts';

test.skipIf(!existsSync('/proc/net/tcp'))('a listener is found with its program and address', async () => {
  const listener = createServer().listen(0, '127.0.0.5');
  onTestFinished(() => void listener.close());
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  const server = (await findServers('')).find((each) => each.listeners.some((its) => its.port === port))!;
  expect(server).toMatchObject({
    executable: process.execPath,
    uid: process.getuid!(),
    isInContainer: false,
  });
  expect(addressesOf(server, port)).toEqual([{ host: '127.0.0.5', port }]);
});
