import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { folderLock, socketPath } from '../../../../agent/run/host/folder-lock.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'lock-'));
});
afterEach(async () => {
  await rm(folder, { recursive: true });
});

test('a locked folder is refused with the process id of its owner, until it is released', async () => {
  const release = await folderLock.acquire(folder);
  await expect(folderLock.acquire(folder)).rejects.toMatchObject({
    code: 'DISK_IN_USE',
    message: expect.stringContaining(`process ${process.pid}`),
  });
  await release();
  await (await folderLock.acquire(folder))();
});

test('a copy of a locked folder can be locked', async () => {
  const release = await folderLock.acquire(folder);
  const copy = await mkdtemp(join(tmpdir(), 'lock-'));
  await cp(folder, copy, { recursive: true });
  await (await folderLock.acquire(copy))();
  await rm(copy, { recursive: true });
  await release();
});

test('a process that ends without a release frees the folder', async () => {
  const program = `
    const server = require('node:net').createServer((socket) => socket.end(String(process.pid)));
    server.listen({ path: ${JSON.stringify(await socketPath(folder))} }, () => console.log('listens'));`;
  const child = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'ignore'] });
  await once(child.stdout, 'data');
  await expect(folderLock.acquire(folder)).rejects.toMatchObject({
    code: 'DISK_IN_USE',
    data: { pid: child.pid },
  });
  child.kill('SIGSTOP');
  await expect(folderLock.acquire(folder)).rejects.toThrow('another process');
  child.kill('SIGKILL');
  await once(child, 'exit');
  await (await folderLock.acquire(folder))();
});

test('exactly one of many simultaneous attempts gets the lock', async () => {
  const results = await Promise.allSettled(Array.from({ length: 10 }, () => folderLock.acquire(folder)));
  const taken = results.filter((result) => result.status === 'fulfilled');
  expect(taken).toHaveLength(1);
  for (const result of results) {
    if (result.status === 'rejected') expect(result.reason).toMatchObject({ code: 'DISK_IN_USE' });
  }
  await taken[0]!.value();
});

test('the error names a folder that cannot be written', async () => {
  await expect(folderLock.acquire(`${folder}/none`)).rejects.toMatchObject({
    code: 'CANNOT_WRITE',
    message: expect.stringContaining(`${folder}/none`),
  });
});
