import { expect, test } from 'vitest';
import { mountProblem } from '../../../checks/host/mounts.ts';

const mountinfo = (mounts: Record<string, string>) =>
  Object.entries(mounts)
    .map(([mountPoint, rest], index) => {
      const [options, type, fileSystemOptions] = rest.split(' ');
      return `${30 + index} 1 8:${index} / ${mountPoint} ${options} shared:1 - ${type} /dev/sda${index} ${fileSystemOptions}`;
    })
    .join('\n');

const healthy = {
  '/': 'rw,relatime ext4 rw,errors=remount-ro',
  '/data': 'rw,relatime xfs rw,attr2',
  '/my\\040disk': 'rw xfs rw',
};
const fstab = `
# <file system> <mount point> <type> <options>
UUID=1  /           ext4  errors=remount-ro  0 1
UUID=2  /data       xfs   defaults,nofail    0 2
UUID=3  /my\\040disk xfs  defaults           0 2
UUID=4  none        swap  sw                 0 0
/dev/sr0 /cdrom     udf   noauto,ro          0 0`;

test.each(['/', '/var', '/data', '/data/db', '/database', '/cdrom', '/my disk'])(
  'healthy mounts have no problem: %s',
  (path) => {
    expect(mountProblem(path, mountinfo(healthy), fstab)).toBeNull();
  },
);

test.each(['/data', '/data/db'])('a missing mount of /etc/fstab is a problem: %s', (path) => {
  const { '/data': _missing, ...rest } = healthy;
  expect(mountProblem(path, mountinfo(rest), fstab)).toBe(
    'nothing is mounted at /data, but /etc/fstab has an entry for it',
  );
  expect(mountProblem(path, mountinfo(rest), '')).toBeNull();
  expect(mountProblem('/var', mountinfo(rest), fstab)).toBeNull();
});

test.each(['rw,relatime ext4 ro,errors=remount-ro', 'rw,relatime ext4 rw,errors=remount-ro,emergency_ro'])(
  'a file system that the kernel made read-only after an error is a problem: %s',
  (mount) => {
    const broken = mountinfo({ ...healthy, '/data': mount });
    expect(mountProblem('/data', broken, '')).toMatch(/has become read-only/);
    expect(mountProblem('/var', broken, '')).toBeNull();
  },
);

test('a read-only mount is a problem only when /etc/fstab says read-write', () => {
  const remounted = mountinfo({ ...healthy, '/data': 'ro,relatime xfs ro' });
  expect(mountProblem('/data', remounted, fstab)).toMatch(/\/etc\/fstab says read-write/);
  expect(mountProblem('/data', remounted, '/dev/sdb /data xfs ro 0 0')).toBeNull();
  // For example the root file system of a container.
  expect(mountProblem('/data', remounted, '')).toBeNull();
});

test('file systems that are always read-only have no problem', () => {
  const snap = mountinfo({ '/': 'rw ext4 rw', '/snap/core/1': 'rw,nodev squashfs ro' });
  expect(mountProblem('/snap/core/1', snap, '')).toBeNull();
});

test('a mount that covers another one at the same place counts', () => {
  const covered = `${mountinfo({ '/data': 'rw xfs ro' })}\n${mountinfo({ '/data': 'rw xfs rw' })}`;
  expect(mountProblem('/data', covered, '')).toBeNull();
});

test('the read-only mounts of a systemd service do not hide a file system that became read-only', () => {
  const own = mountinfo({ '/data': 'ro xfs ro' });
  expect(mountProblem('/data', own, '', mountinfo({ '/data': 'rw xfs ro' }))).toMatch(/has become read-only/);
  const otherDevice = mountinfo({ '/': 'rw ext4 rw', '/data': 'rw xfs ro' });
  expect(mountProblem('/data', own, '', otherDevice)).toBeNull();
});
