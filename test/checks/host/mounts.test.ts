import { expect, test } from 'vitest';
import * as mountState from '../../../checks/disks/mount-state.ts';
import * as mounts from '../../../checks/host/mounts.ts';
import type { CheckMemory } from '../../../proto/runtime/check-host.ts';

const { HostView, parseFstab, parseMountinfo } = mounts;

/** By default, the agent has the same mounts as process 1. */
function mountProblem(path: string, own: string, fstab: string, init = own, memory?: CheckMemory) {
  const table = {
    mounts: new HostView().mountsOf(parseMountinfo(own), parseMountinfo(init)),
    fstab: parseFstab(fstab),
  };
  return mountState.mountProblem({ named: path, real: path }, table, memory);
}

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

test.each(['/', '/var', '/data', '/data/db', '/database', '/my disk'])(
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

test('a mount point of /etc/fstab must be mounted, even with noauto, a slash at its end, or as a link', () => {
  expect(mountProblem('/cdrom', mountinfo(healthy), fstab)).toMatch(/nothing is mounted at \/cdrom/);
  expect(mountProblem('/srv', mountinfo(healthy), 'nas:/a /srv/ nfs rw')).toMatch(
    /nothing is mounted at \/srv,/,
  );
  const table = {
    mounts: new HostView().mountsOf(parseMountinfo(mountinfo(healthy)), []),
    fstab: parseFstab('a /link xfs rw'),
  };
  expect(mountState.mountProblem({ named: '/link', real: '/data' }, table)).toBeNull();
  expect(mountState.mountProblem({ named: '/link', real: '/other' }, table)).toMatch(
    /nothing is mounted at \/other/,
  );
});

/**
 * Returns a function for the runs of one check. Its argument describes what is mounted at /data, if anything.
 */
function runsOf(path: string, table = '') {
  const memory: CheckMemory = new Map();
  return (data?: string) => {
    const text = mountinfo({ '/': 'rw ext4 rw', ...(data && { '/data': data }) });
    return mountProblem(path, text, table, text, memory);
  };
}

test.each(['/data', '/data/db'])('a mount that a check has seen must stay: %s', (path) => {
  const gone = 'nothing is mounted at /data, where /dev/sda1 was mounted before';
  const states = [undefined, 'rw xfs rw', undefined, undefined, 'rw xfs rw'];
  expect(states.map(runsOf(path))).toEqual([null, null, gone, gone, null]);
});

test.each(['ro tmpfs ro', 'ro tmpfs rw'])(
  'a mount that a check has seen writable must stay so: %s',
  (readOnly) => {
    const problem = 'the file system has become read-only';
    const states = [readOnly, 'rw tmpfs rw', readOnly, readOnly, 'rw tmpfs rw'];
    expect(states.map(runsOf('/data'))).toEqual([null, null, problem, problem, null]);
    expect(states.map(runsOf('/data', 'none /data tmpfs ro'))).toEqual(states.map(() => null));
  },
);

test('a mount that is read-only on purpose has no problem', () => {
  expect(runsOf('/data', '/dev/sdb /data ext4 ro')('rw ext4 ro')).toBeNull();
  expect(runsOf('/data')('rw overlay ro,lowerdir=/a:/b')).toBeNull();
  expect(runsOf('/data')('rw overlay ro,lowerdir=/a,upperdir=/b')).toMatch(/has become read-only/);
});

test('a bind mount in /etc/fstab may be read-only like its source, but may not become so', () => {
  const states = ['ro ext4 ro', 'rw ext4 rw', 'ro ext4 ro'];
  const problem = 'the file system has become read-only';
  expect(states.map(runsOf('/data', '/image /data none bind'))).toEqual([null, null, problem]);
  expect(runsOf('/data', '/image /data none bind,rw')('ro ext4 ro')).toMatch(/says read-write/);
});

test('an automounter may unmount a file system that a check has seen', () => {
  const memory: CheckMemory = new Map();
  const idle = { '/': 'rw ext4 rw', '/net': 'rw autofs rw' };
  const states = [{ ...idle, '/net/nas': 'rw nfs4 rw' }, idle].map(mountinfo);
  expect(states.map((text) => mountProblem('/net/nas', text, '', text, memory))).toEqual([null, null]);
});

test("the mounts are those of the host, without the sandbox's", () => {
  const host = mountinfo({ '/': 'rw ext4 rw', '/data': 'rw xfs rw' });
  const sandbox = parseMountinfo(
    `${mountinfo({ '/': 'ro ext4 rw', '/data': 'ro xfs rw' })}\n50 1 8:0 /home /home ro - ext4 /dev/sda0 rw`,
  );
  const view = new HostView();
  const list = (init: string) =>
    view.mountsOf(sandbox, parseMountinfo(init)).map(({ path, isReadOnly }) => [path, isReadOnly]);
  expect(list(host)).toEqual([
    ['/', false],
    ['/data', false],
  ]);
  // The host unmounts /data, but the sandbox keeps its copy.
  for (let run = 0; run < 2; run++) expect(list(mountinfo({ '/': 'rw ext4 rw' }))).toEqual([['/', false]]);
  // With hidepid, process 1 is not visible.
  expect(list('')).toEqual([
    ['/', false],
    ['/data', false],
    ['/home', false],
  ]);
});
