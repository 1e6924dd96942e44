import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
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

const isRootOnLinux = existsSync('/proc/net/tcp') && process.getuid?.() === 0;

test.skipIf(!isRootOnLinux)(
  "a user's process that runs its parent's program is no worker of it",
  async () => {
    // Under another name, Node.js does not count as an interpreter.
    const daemon = `${tmpdir()}/daemon-${process.pid}`;
    copyFileSync(process.execPath, daemon);
    onTestFinished(() => rmSync(daemon));
    const job = `process.stdin.on('end', () => process.exit()).resume();
    const server = net.createServer().listen(0, '127.0.0.1', () => console.log('%d', server.address().port));`;
    const program = `child_process.spawn(process.execPath, ['--eval', process.argv[1]], { uid: 65534, cwd: '/', stdio: 'inherit' })`;
    const parent = spawn(daemon, ['--eval', program, job]);
    onTestFinished(() => void parent.stdin.end());
    const port = Number(await once(parent.stdout, 'data'));
    const server = (await findServers('')).find((each) => each.listeners.some((its) => its.port === port));
    expect(server).toMatchObject({ executable: daemon, uid: 65_534 });
  },
);
