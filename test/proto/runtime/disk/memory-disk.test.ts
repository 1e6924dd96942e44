import { expect, test } from 'vitest';
import { MemoryDisk } from '../../../../proto/runtime/disk/memory-disk.ts';
import { skipWithoutLinux } from '../../../linux.ts';

test('an open file can still be read after it was removed', async () => {
  const disk = new MemoryDisk();
  const file = await disk.open('/data/file', { create: true });
  await file.write(0, Buffer.from('abc'));
  await disk.remove('/data/file');
  expect(Buffer.from(await file.read(0, 3)).toString()).toBe('abc');
  expect(await disk.list('/data')).toEqual([]);
});

test('preallocated zeros take no memory', async (t) => {
  skipWithoutLinux(t);
  const disk = new MemoryDisk();
  const before = process.memoryUsage().arrayBuffers;
  const file = await disk.open('/data/file', { create: true });
  await file.preallocate(500_000_000);
  await file.write(0, Buffer.from('abc'));
  expect(await file.size()).toBe(500_000_000);
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(50_000_000);
});
