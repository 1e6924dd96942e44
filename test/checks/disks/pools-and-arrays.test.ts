/**
 * The texts of /proc/mdstat are recordings. All other answers here, including those of OpenZFS, are written
 * by hand.
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type Answers, problemsOf, runsOf, tableOf } from './replay.ts';

const mdstats = readFileSync(new URL('../../fixtures/disks/mdstat.txt', import.meta.url), 'utf8').split(
  '== ',
);

function hostWith(mounts: string[], more: Partial<Answers> = {}, full: string[] = []): Answers {
  const table = tableOf(['/ ext4', ...mounts]);
  const space = (real: string) => ({
    real,
    totalBytes: 100,
    freeBytes: full.includes(real) ? 0 : 50,
    totalInodes: 0,
    freeInodes: 0,
  });
  return { table, disks: Object.fromEntries(table.mounts.map(({ path }) => [path, space(path)])), ...more };
}

test.each([
  ['first-sync', 'passing', 'complete'],
  ['complete', 'passing', 'complete'],
  ['raid0', 'passing', 'complete'],
  ['spare', 'passing', 'complete'],
  ['failed-device', 'warning', 'ram1 has failed'],
  ['removed-device', 'warning', 'slot 1; present: ram0'],
  ['rebuild', 'warning', 'rebuild'],
  ['failed-array', 'critical', 'md0 has failed'],
])('an md array below LVM: %s is %s', async (name, status, text) => {
  const host = hostWith(['/a ext4 253:0', '/b ext4 253:1'], {
    files: {
      '/proc/mdstat': mdstats.find((each) => each.startsWith(name))!,
      '/sys/dev/block/253:0/uevent': 'DEVNAME=dm-0\n',
    },
    folders: { '/sys/class/block/dm-0/slaves': ['md0p1'] },
  });
  expect(await runsOf('/a')(host)).toMatchObject({ status, output: expect.stringContaining(text) });
  expect((await runsOf('/')(host)).status).toBe('passing');
  expect(problemsOf(await runsOf('*')(host))).toEqual(status === 'passing' ? [] : [`/dev/md0 ${status}`]);
  expect(problemsOf(await runsOf('*')(host, { exclude: ['/dev/md0'] }))).toEqual([]);
});

const boot = (id: string) => ({ '/proc/sys/kernel/random/boot_id': id });
const withPool = (state: string, mounts = ['/t zfs tank', '/t/a zfs tank/a'], bootId = '1') =>
  hostWith(mounts, {
    files: { ...boot(bootId), '/proc/spl/kstat/zfs/tank/state': `${state}\n` },
    folders: { '/proc/spl/kstat/zfs': ['tank'] },
  });

test.each([
  ['ONLINE', []],
  ['DEGRADED', ['tank warning']],
  ['SUSPENDED', ['tank critical']],
])(
  'without /dev/zfs, the kernel shows that a pool is %s, even if nothing is mounted',
  async (state, problems) => {
    expect(problemsOf(await runsOf('*')(withPool(state)))).toEqual(problems);
    expect(problemsOf(await runsOf('*')(withPool(state, [])))).toEqual(problems);
  },
);

test('a pool may be exported, but must come back after a reboot', async () => {
  const run = runsOf('*');
  const without = (bootId: string) => hostWith([], { files: boot(bootId) });
  await run(withPool('ONLINE'));
  for (const id of ['2', '2', '3']) expect(problemsOf(await run(without(id)))).toEqual(['tank critical']);
  for (const host of [withPool('ONLINE', undefined, '3'), without('3'), without('4')])
    expect(problemsOf(await run(host))).toEqual([]);
});

test('a problem stays with its mount point when disks swap their names', async () => {
  const run = runsOf('*');
  await run(hostWith(['/a xfs 8:1', '/b xfs 8:2'], {}, ['/a']));
  expect(problemsOf(await run(hostWith(['/a xfs 8:2', '/b xfs 8:1'], {}, ['/a', '/b'])))).toEqual([
    '/a critical',
    '/b critical',
  ]);
});

test('a full disk does not recover by becoming unreachable or by being unmounted automatically', async () => {
  const run = runsOf('*');
  await run(hostWith(['/a nfs'], {}, ['/a']));
  for (const host of [hostWith(['/a nfs'], { disks: {} }), hostWith(['/a autofs'])])
    expect(problemsOf(await run(host))).toEqual(['/a critical']);
  expect(problemsOf(await run(hostWith(['/a nfs'])))).toEqual([]);
});

test('an estimate does not end a problem that exact numbers have shown', async () => {
  const run = runsOf('*');
  const answering = (zfs: string) =>
    hostWith(['/t fuse.zfs tank'], { programs: { zfs, zpool: ' state: ONLINE' } });
  await run(answering('tank\tused\t450\ntank\tavailable\t50\n'));
  expect(problemsOf(await run(answering('connect: Permission denied')))).toEqual(['tank warning']);
});

const inFstab = (host: Answers, line: string): Answers => ({
  ...host,
  table: { ...host.table, fstab: tableOf([], [line]).fstab },
});

test.each([
  ['/t fuse.zfs tank', 'tank', 'To grant the rights'],
  ['/t btrfs', '/t', 'let the agent read'],
])(
  'the unknown health of %s is a warning if a check names it or /etc/fstab lists it',
  async (mount, name, advice) => {
    const host = hostWith([mount], { programs: { zfs: 'connect: Permission denied' } });
    const warning = { status: 'warning', output: expect.stringContaining(advice) };
    expect(problemsOf(await runsOf('*')(host))).toEqual([]);
    expect(await runsOf('/t')(host)).toMatchObject(warning);
    expect((await runsOf('*')(inFstab(host, mount))).items!.at(-1)).toMatchObject({ name, ...warning });
  },
);

test('a failed array and its file system are one problem, until the array works again', async () => {
  const run = runsOf('*');
  const problemsWith = async (mdstat: string, mounts: string[]) => {
    const files = { '/proc/mdstat': mdstat, '/sys/dev/block/9:0/uevent': 'DEVNAME=md0\n' };
    return problemsOf(await run(inFstab(hostWith(mounts, { files }, ['/a']), '/a ext4')));
  };
  const recorded = (name: string) => mdstats.find((each) => each.startsWith(name))!;
  expect(await problemsWith(recorded('failed-array'), ['/a ext4 9:0'])).toEqual(['/dev/md0 critical']);
  expect(await problemsWith('md0 : inactive ram0[0](S)', [])).toEqual(['/dev/md0 critical']);
  expect(await problemsWith(recorded('complete'), [])).toEqual(['/a critical']);
});

test('a mount outside /etc/fstab must come back after a reboot, unless it is temporary or was retired', async () => {
  const run = runsOf('*');
  const inBoot = (id: string, mounts: string[]) => hostWith(['/net autofs', ...mounts], { files: boot(id) });
  const mounts = ['/data xfs', '/old xfs', '/media/usb vfat', '/var/lib/kubelet/pods/a xfs', '/net/a nfs'];
  await run(inFstab(inBoot('1', [...mounts, '/unmounted xfs']), '/old xfs'));
  await run(inBoot('1', mounts));
  for (const id of ['2', '2', '3']) expect(problemsOf(await run(inBoot(id, [])))).toEqual(['/data critical']);
  for (const host of [inBoot('3', ['/data xfs']), inBoot('3', []), inBoot('4', [])])
    expect(problemsOf(await run(host))).toEqual([]);
});

test.each(['*', '/t*'])(
  'datasets that are not mounted after a reboot are one problem of their pool, with %s',
  async (pattern) => {
    const run = runsOf(pattern);
    const lasting = ['/t zfs tank', '/t/a zfs tank/a'];
    const all = withPool('ONLINE', [...lasting, '/t/old zfs tank/old', '/var/lib/docker/a zfs tank/layer']);
    await run(inFstab(all, '/t/old zfs'));
    await run(all);
    for (const mounts of [[], ['/t zfs tank']])
      expect(problemsOf(await run(withPool('ONLINE', mounts, '2')))).toEqual(['tank critical']);
    for (const host of [
      withPool('ONLINE', lasting, '2'),
      withPool('ONLINE', [], '2'),
      withPool('ONLINE', [], '3'),
    ])
      expect(problemsOf(await run(host))).toEqual([]);
  },
);

test.each([
  ['1.2', ['/dev/md0 critical']],
  ['external:imsm', []],
])(
  'an inactive array with the metadata %s, whose name a working array had, causes %j',
  async (metadata, problems) => {
    const run = runsOf('*');
    const problemsWith = async (mdstat: string) =>
      problemsOf(await run(hostWith([], { files: { '/proc/mdstat': mdstat } })));
    // This text is written by hand.
    const inactive = `md0 : inactive ram0[0](S)\n      5201 blocks super ${metadata}`;
    expect(await problemsWith(inactive)).toEqual([]);
    await problemsWith(mdstats.find((each) => each.startsWith('complete'))!);
    expect(await problemsWith(inactive)).toEqual(problems);
  },
);

test.each(['/net/a', '/net'])('an idle automount at %s does not end the problem of a mount', async (path) => {
  const run = runsOf('*');
  const shutDown = hostWith(['/net/a ext4']);
  Object.assign(shutDown.table.mounts[1]!, { fileSystemOptions: ['shutdown'] });
  for (const host of [shutDown, hostWith([`${path} autofs`])])
    expect(problemsOf(await run(host))).toEqual(['/net/a critical']);
  expect(problemsOf(await run(hostWith(['/net/a ext4'])))).toEqual([]);
});

test('the problem of a missing mount below an autofs mount ends with its line in /etc/fstab', async () => {
  const run = runsOf('*');
  const host = hostWith(['/net autofs']);
  for (let count = 0; count < 3; count++)
    expect(problemsOf(await run(inFstab(host, '/net/a nfs')))).toEqual(['/net/a critical']);
  expect(problemsOf(await run(host))).toEqual([]);
});

test('a missing dataset is forgotten once a complete list lacks it', async () => {
  const run = runsOf('*');
  await run(withPool('ONLINE'));
  const problemsWith = async (list: string) => {
    const programs = {
      zfs: 'tank\tused\t1\ntank\tavailable\t9\n',
      zpool: ' state: ONLINE',
      'zfs list': list,
    };
    return problemsOf(await run(hostWith(['/t zfs tank'], { files: boot('2'), programs })));
  };
  for (const list of ['tank\ntank/a\n', 'tank\nI/O error\n', ''])
    expect(await problemsWith(list)).toEqual(['tank critical']);
  for (const list of ['tank\n', '']) expect(await problemsWith(list)).toEqual([]);
});

const inContainer = (host: Answers): Answers => ({ ...host, table: { ...host.table, isOfContainer: true } });

test.each([
  ['failed-device', []],
  ['failed-array', ['/a critical']],
])(
  'a container leaves an array to its host, and reports only its own file system: %s',
  async (name, problems) => {
    const mdstat = mdstats.find((each) => each.startsWith(name))!;
    const files = { '/proc/mdstat': mdstat, '/sys/dev/block/9:0/uevent': 'DEVNAME=md0\n' };
    const host = hostWith(['/a xfs 9:0'], { files });
    const run = runsOf('*');
    expect(problemsOf(await run(host))).toEqual([expect.stringContaining('/dev/md0')]);
    expect(problemsOf(await run(inContainer(host)))).toEqual(problems);
    expect((await runsOf('/a')(inContainer(host))).status).toBe(problems.length > 0 ? 'critical' : 'passing');
  },
);

test('a container leaves a pool to its host, and reports its dataset if that is full or has failed', async () => {
  const mounts = ['/a zfs tank/a'];
  const run = runsOf('*');
  expect(problemsOf(await run(withPool('DEGRADED', mounts)))).toEqual(['tank warning']);
  expect(problemsOf(await run(inContainer(withPool('DEGRADED', mounts, '2'))))).toEqual([]);
  expect(problemsOf(await run(inContainer(withPool('SUSPENDED', mounts))))).toEqual(['/a critical']);
  expect(problemsOf(await run(inContainer(withPool('ONLINE', mounts))))).toEqual([]);
  expect(problemsOf(await run(inContainer(hostWith(mounts, {}, ['/a']))))).toEqual(['/a critical']);
});

test('a container leaves a Btrfs mirror to its host', async () => {
  const host = hostWith(['/a btrfs'], {
    folders: { '/sys/fs/btrfs': ['a-b'], '/sys/fs/btrfs/a-b/devinfo': ['1', '2'] },
    files: { '/sys/fs/btrfs/a-b/devinfo/2/missing': '1' },
  });
  const run = runsOf('*');
  expect(problemsOf(await run(host))).toEqual(['/a warning']);
  expect(problemsOf(await run(inContainer(host)))).toEqual([]);
});
