import { spawn } from 'node:child_process';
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

test.skipIf(!existsSync('/proc/net/tcp'))('the name of a process cannot change its user', async () => {
  const program = `process.title = 'a\\rUid:7';
    process.stdin.on('end', () => process.exit()).resume();
    net.createServer().listen(0, '127.0.0.1', () => console.log('ready'));`;
  // The program is found by its name only if it does not count as a worker of the test process.
  const child = spawn(process.execPath, ['--eval', program]);
  onTestFinished(() => void child.stdin.end());
  await once(child.stdout, 'data');
  const servers = await findServers('');
  expect(servers.filter(({ name }) => name === 'a').map(({ uid }) => uid)).toEqual([process.getuid!()]);
});
