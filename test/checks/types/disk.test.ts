import { expect, test } from 'vitest';
import { diskCheck } from '../../../checks/types/disk.ts';
import type { MountTable } from '../../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { diskHost, tableOf } from '../disks/replay.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

/**
 * Runs the check. Each listing returns the next of `tables`. `faults` has `hang` or an error code for a path.
 */
async function run(tables: MountTable[], keys: object = {}, faults: Record<string, string> = {}) {
  const clock = new VirtualClock();
  const facts = {
    mounts: async () => (tables.length > 1 ? tables.shift()! : tables[0]!),
    async disk(path: string) {
      const code = faults[path];
      if (code === 'hang') await new Promise(() => {});
      if (code !== undefined) throw Object.assign(new Error(code), { code });
      const inodes =
        path === '/mail' ? { totalInodes: 10, freeInodes: 3 } : { totalInodes: 0, freeInodes: 0 };
      return { totalBytes: 100, freeBytes: 50, ...inodes, real: path };
    },
  };
  const spec = define({ disk: '*', interval: '1m', ...keys }).spec as SpecOf<'disk'>;
  const running = diskCheck(diskHost(facts, clock)).run(spec, context({ timeoutMs: 1_000 }));
  await clock.settleFor(5_000);
  const result = await running;
  return {
    ...result,
    statuses: Object.fromEntries(result.items?.map(({ name, status }) => [name, status]) ?? []),
  };
}

test('a pattern finds each real file system once', async () => {
  const table = tableOf(
    [
      '/ ext4 8:1',
      '/var/bind ext4 8:1',
      '/b xfs 8:2',
      '/srv/data xfs 8:2',
      '/nas nfs4',
      '/cloud fuse.rclone',
      '/run tmpfs',
      '/proc proc',
      '/snap/core/1 squashfs',
      '/var/lib/docker/overlay2/1/merged overlay',
      '/etc/hosts ext4 8:9',
      '/auto autofs',
    ],
    ['/srv/data xfs', '/auto nfs x-systemd.automount'],
  );
  const { statuses, output, metrics } = await run([table]);
  expect(Object.keys(statuses)).toEqual(['/', '/cloud', '/nas', '/srv/data']);
  expect(output).toBe('Watching 4 file systems. The fullest is /, with 50.0 % used');
  expect(metrics).toContainEqual(expect.objectContaining({ name: '/nas used', value: 50 }));
  const some = await run([table], { disk: '/*a*', exclude: ['/n*'], warning: '40%' });
  expect(some.statuses).toEqual({ '/srv/data': 'warning', '/var/bind': 'warning' });
});

test('a root that is an overlay counts only with host_root', async () => {
  const table = tableOf(['/ overlay', '/var/lib/docker/overlay2/1/merged overlay']);
  expect((await run([table])).statuses).toEqual({});
  const { statuses } = await run([{ ...table, isOfHostRoot: true }], { warning: '40%' });
  expect(statuses).toEqual({ '/': 'warning' });
});

test('with host_root, a pattern warns if it reaches none of its mounts', async () => {
  const table = { ...tableOf(['/ ext4', '/private/a ext4']), isOfHostRoot: true };
  const faults = { '/private/a': 'EACCES' };
  const output = expect.stringContaining('cannot reach or measure /private/a');
  expect(await run([table], { disk: '/private/*' }, faults)).toMatchObject({ status: 'warning', output });
  expect(await run([table], {}, faults)).toMatchObject({ status: 'passing', output });
});

test('the output names the fullest file system, and its values come first', async () => {
  const { output, metrics } = await run([tableOf(['/ ext4', '/mail ext4'])]);
  expect(output).toBe('Watching 2 file systems. The fullest is /mail, with 70.0 % of its inodes used');
  expect(metrics![0]!.name).toBe('/mail used');
  expect((await run([tableOf(['/ ext4'])])).output).toBe('Watching 1 file system. / has 50.0 % used');
});

test('a mount that hangs makes only its own item critical', async () => {
  const result = await run([tableOf(['/ ext4', '/a nfs', '/b nfs'])], {}, { '/a': 'hang' });
  expect(result).toMatchObject({
    status: 'passing',
    statuses: { '/': 'passing', '/a': 'critical', '/b': 'passing' },
  });
});

test('a mount may disappear, also during a run, unless /etc/fstab expects it', async () => {
  const fstab = ['/data ext4 nofail', '/cdrom auto noauto', '/excluded ext4'];
  const tables = [tableOf(['/ ext4', '/usb vfat'], fstab), tableOf(['/ ext4'], fstab)];
  const { statuses } = await run(tables, { exclude: ['/excluded'] }, { '/usb': 'EIO', '/data': 'ENOENT' });
  expect(statuses).toEqual({ '/': 'passing', '/data': 'critical' });
});

test('a mount that the agent may not enter is a warning only if it is in /etc/fstab', async () => {
  const table = tableOf(['/db/wal ext4', '/var/lib/docker/v xfs'], ['/db/wal ext4']);
  const { statuses, output } = await run([table], {}, { '/db/wal': 'EACCES', '/var/lib/docker/v': 'EACCES' });
  expect(statuses).toEqual({ '/db/wal': 'warning' });
  expect(output).toContain('cannot reach or measure /var/lib/docker/v');
});

test('a share of /etc/fstab in a private folder is no warning, but one that fails is critical', async () => {
  const mounts = ['/home/pi/nas cifs', '/home/pi/old nfs4'];
  const faults = { '/home/pi/nas': 'EACCES', '/home/pi/old': 'ESTALE' };
  const { statuses, output } = await run([tableOf(mounts, mounts)], {}, faults);
  expect(statuses).toEqual({ '/home/pi/old': 'critical' });
  expect(output).toContain('cannot reach or measure /home/pi/nas');
});

test('without a list of mounts, the check fails and returns no items', async () => {
  const { status, items } = await run([tableOf([])]);
  expect([status, items]).toEqual(['warning', undefined]);
});

test.each(['warning', 'critical'])(
  'with more than 100 items that are %s, so is the check',
  async (status) => {
    const table = tableOf(Array.from({ length: 101 }, (_, number) => `/${number} xfs`));
    expect(await run([table], { [status]: '40%' })).toMatchObject({
      status,
      output: expect.stringContaining('101 file systems'),
    });
  },
);

test('a missing mount does not report the space of the file system that holds its mount point', async () => {
  expect(await run([tableOf(['/ ext4'], ['/data ext4'])], { disk: '/data', warning: '40%' })).toMatchObject({
    status: 'critical',
    output: 'Disk /data: nothing is mounted at /data, but /etc/fstab has an entry for it',
    metrics: [],
  });
});

test.each([
  ['60%', ['inodes']],
  ['40%', ['bytes', 'inodes']],
])('space and inodes are separate findings, with a warning at %s', async (warning, findings) => {
  const { items } = await run([tableOf(['/mail ext4 8:1'])], { warning });
  expect(items![0]!.resultCause?.findings).toEqual(findings.map((each) => `file system space ${each}`));
});
