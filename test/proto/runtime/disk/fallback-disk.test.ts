import { expect, test } from 'vitest';
import { FallbackDisk } from '../../../../proto/runtime/disk/fallback-disk.ts';
import type { Disk, DiskFile } from '../../../../proto/runtime/host.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

const text = (bytes: Uint8Array | undefined) =>
  bytes === undefined ? undefined : Buffer.from(bytes).toString('utf8');

/** A disk that rejects every change while `code` is set. */
function setUp() {
  const inner = new SimDisk({ random: new SeededRandom(1) });
  const refusing = { code: '' };
  const change = <Result>(act: () => Promise<Result>): Promise<Result> =>
    refusing.code === ''
      ? act()
      : Promise.reject(Object.assign(new Error(refusing.code), { code: refusing.code }));
  const guarded = (file: DiskFile): DiskFile => ({
    size: () => file.size(),
    read: (position, length) => file.read(position, length),
    write: (position, bytes) => change(() => file.write(position, bytes)),
    truncate: (length) => change(() => file.truncate(length)),
    preallocate: (length) => change(() => file.preallocate(length)),
    sync: () => change(() => file.sync()),
    close: () => file.close(),
  });
  const real: Disk = {
    open: (path, options) => change(async () => guarded(await inner.open(path, options))),
    list: (folder) => inner.list(folder),
    readFile: (path) => inner.readFile(path),
    makeFolder: () => change(() => inner.makeFolder()),
    rename: (from, to) => change(() => inner.rename(from, to)),
    remove: (path) => change(() => inner.remove(path)),
    syncFolder: (folder) => change(() => inner.syncFolder(folder)),
  };
  const clock = new VirtualClock();
  const disk = new FallbackDisk(real, clock, '/data');
  const problems: (string | null)[] = [];
  disk.onProblem((problem) => problems.push(problem));
  const put = async (path: string, content: string) => {
    const file = await disk.open(path, { create: true });
    await file.write(0, Buffer.from(content));
    return file;
  };
  return { inner, refusing, clock, disk, problems, put };
}

test('changes during a full disk are written to it when there is space again', async () => {
  const { inner, refusing, clock, disk, problems, put } = setUp();
  const log = await put('/data/log', 'one');
  await put('/data/old', 'x');
  refusing.code = 'ENOSPC';
  await log.write(3, Buffer.from(' two'));
  await (await put('/data/new.tmp', 'new')).close();
  await disk.rename('/data/new.tmp', '/data/new');
  await disk.remove('/data/old');
  expect(problems).toEqual(['cannot write to /data: the disk is full']);
  expect(text(await disk.readFile('/data/log'))).toBe('one two');
  expect(await disk.list('/data')).toEqual(['log', 'new']);
  expect(text(await inner.readFile('/data/log'))).toBe('one');

  await clock.settleFor(30_000);
  expect(problems).toHaveLength(1);
  refusing.code = '';
  await clock.settleFor(10_000);
  expect(problems).toEqual([expect.any(String), null]);
  expect(await inner.list('/data')).toEqual(['log', 'new']);
  await log.write(7, Buffer.from(' three'));
  expect(text(await inner.readFile('/data/log'))).toBe('one two three');
});

test('a disk that is read-only from the start can be read, and close writes the changes if possible', async () => {
  const { inner, refusing, disk, put, problems } = setUp();
  await put('/data/meta', 'here');
  refusing.code = 'EROFS';
  const file = await disk.open('/data/meta');
  expect(text(await file.read(0, 10))).toBe('here');
  await disk.makeFolder('/data/local');
  await put('/data/local/rows', 'rows');
  expect(problems).toEqual(['cannot write to /data: the file system is mounted read-only']);
  refusing.code = '';
  await disk.close();
  expect(text(await inner.readFile('/data/local/rows'))).toBe('rows');
});

test('errors that are not a problem of the disk are thrown', async () => {
  const { refusing, put, problems } = setUp();
  refusing.code = 'EACCES';
  await expect(put('/data/x', 'x')).rejects.toMatchObject({ code: 'EACCES' });
  expect(problems).toEqual([]);
});
