/**
 * Faults of real file systems, and the right verdicts. `record.ts` causes the faults and records the host's
 * answers.
 */
export interface Situation {
  /** The path for a check without a pattern. */
  readonly named: string;
  readonly steps: readonly {
    /** Shell commands that run in /mnt. See `record.ts` for their functions. */
    readonly run: string;
    /** The failing items of a pattern. */
    readonly problems: readonly string[];
    /** The status of the check without a pattern. */
    readonly named: string;
    readonly says?: RegExp;
    /** Whether the checks run as root. Default: false, as in the packages. */
    readonly asRoot?: boolean;
  }[];
}

const healthy = { problems: [], named: 'passing' };
const fails = (name: string, status = 'critical') => ({ problems: [`${name} ${status}`], named: status });
const named = '/mnt/data';
const ext4 = 'disk 1 16M; mkfs.ext4 -q d1; mount d1 data';
const btrfs = 'disk 1 256M; mkfs.btrfs -q d1; mount d1 data';
const zfs = 'start_zfs; truncate -s 128M z1 z2; zpool create -m /mnt/data tank mirror /mnt/z1 /mnt/z2';

export const situations: Readonly<Record<string, Situation>> = {
  'xfs-shuts-down': {
    named,
    steps: [
      { run: 'disk 1 320M; mkfs.xfs -q d1; mount d1 data', ...healthy },
      { run: 'xfs_io -xc shutdown data', ...fails(named), says: /Input\/output error/ },
      { run: 'umount data; mount d1 data', ...healthy },
    ],
  },
  'ext4-shuts-down': { named, steps: [{ run: `${ext4}; xfs_io -xc shutdown data`, ...fails(named) }] },
  'mounts-of-a-full-disk-change': {
    named,
    steps: [
      { run: `${ext4}; fill data`, ...fails(named) },
      { run: 'mount --bind data b', ...fails(named) },
      { run: 'umount data', ...fails(named), says: /Disk \/mnt\/b/ },
      { run: 'mount --bind b data; rm data/fill; sync -f data', ...healthy, says: /Watching 1 / },
    ],
  },
  'read-only': {
    named,
    steps: [
      { run: ext4, ...healthy },
      { run: 'fill data; mount -o remount,ro data', ...fails(named), says: /has become read-only/ },
      { run: 'mount --bind data b', ...fails(named) },
      { run: 'echo /mnt/d1 /mnt/data ext4 ro >fstab', ...healthy, says: /100.0 %/ },
    ],
  },
  'fuse-without-allow-other': {
    named,
    steps: [
      { run: 'bindfs --no-allow-other b data', problems: [], named: 'warning', says: /measure \/mnt\/data/ },
      {
        run: 'echo /mnt/b /mnt/data fuse.bindfs rw >fstab',
        problems: [],
        named: 'warning',
        says: /measure \/mnt\/data/,
      },
      {
        run: 'umount data; echo /mnt/data/x /mnt/c none bind >>fstab',
        ...fails(named),
        says: /nothing is mounted/,
      },
      {
        run: 'bindfs --no-allow-other b data; echo /mnt/b /mnt/data fuse.bindfs rw >fstab',
        problems: [],
        named: 'warning',
      },
    ],
  },
  'link-in-fstab': {
    named: '/mnt/link',
    steps: [
      { run: 'ln -s data link; echo /mnt/b /mnt/link fuse.bindfs rw >fstab; bindfs b data', ...healthy },
      { run: 'umount data; bindfs --no-allow-other b data', problems: [], named: 'warning' },
      { run: 'umount data', ...fails('/mnt/link') },
    ],
  },
  'btrfs-metadata': {
    named,
    steps: [
      { run: btrfs, ...healthy },
      // Allocates all space for data, and then frees most of each block group.
      {
        run: 'for n in $(seq 300); do fallocate -l 1M data/$n || break; done; sync -f data; rm data/*[1-8]; sync -f data',
        ...healthy,
      },
      {
        run: 'for n in $(seq 4); do yes | split -a 6 -b 2000 - data/s$n- || sync -f data; done',
        ...fails(named),
        says: /metadata/,
      },
    ],
  },
  'btrfs-error-with-a-snapshot': {
    named,
    steps: [
      {
        run: `${btrfs}; btrfs subvolume snapshot -r data data/s; mount -o ro,subvol=s d1 b; echo /mnt/d1 /mnt/b btrfs ro >fstab`,
        ...healthy,
      },
      { run: 'lose 1; fill data', ...fails('/mnt/b'), says: /data: the file system has become read-only/ },
    ],
  },
  'btrfs-quota': {
    named: '/mnt/limited',
    steps: [
      {
        run: `${btrfs}; btrfs quota enable data; btrfs subvolume create data/s; btrfs qgroup limit 20M data/s; mkdir limited; mount -o subvol=s d1 limited`,
        ...healthy,
      },
      { run: 'fill limited', ...fails('/mnt/limited'), says: /quota/ },
      { run: 'btrfs qgroup limit none data/s', ...healthy, says: /No quota limits/ },
    ],
  },
  'btrfs-mirror': {
    named,
    steps: [
      { run: 'disk 1 256M; disk 2 256M; mkfs.btrfs -q -d raid1 -m raid1 d1 d2; mount d1 data', ...healthy },
      { run: 'lose 2; fill data 1', ...fails(named, 'warning'), says: /device 2/ },
      {
        run: 'umount data; mount -o degraded d1 data',
        ...fails(named, 'warning'),
        says: /device 2 is missing/,
      },
    ],
  },
  'zfs-fills': {
    named: '/mnt/data/1',
    steps: [
      {
        run: `${zfs}; for n in 1 2 3 4; do zfs create tank/$n; done`,
        ...healthy,
        named: 'warning',
        says: /Watching 1 .*To grant the rights/,
      },
      { run: 'for n in 1 2 3 4; do fill data/$n 20; done; commit_zfs', ...fails('tank', 'warning') },
      { run: 'zfs snapshot -r tank@s; rm data/*/fill; commit_zfs', ...fails('tank', 'warning') },
      { run: ':', asRoot: true, ...fails('tank', 'warning') },
      { run: 'fill data/1 8; commit_zfs', asRoot: true, ...fails('tank') },
      { run: 'zfs destroy -r tank@s; commit_zfs', asRoot: true, ...healthy },
    ],
  },
  'zfs-quota': {
    named: '/mnt/data/q/1',
    steps: [
      {
        run: `${zfs}; zfs create -o quota=20M tank/q; for n in 1 2; do zfs create tank/q/$n; fill data/q/$n 9; done; commit_zfs`,
        ...fails('/mnt/data/q', 'warning'),
      },
      { run: ':', asRoot: true, ...fails('/mnt/data/q', 'warning') },
      { run: 'zfs set quota=none tank/q', asRoot: true, ...healthy },
    ],
  },
  'zfs-mirror': {
    named,
    steps: [
      {
        run: `${zfs}; zpool offline tank /mnt/z2`,
        ...healthy,
        named: 'warning',
        says: /cannot see the health/,
      },
      {
        run: 'chmod a+rx /run/zfs; chmod a+w /run/zfs/zfs_socket',
        ...fails('tank', 'warning'),
        says: /DEGRADED: \/mnt\/z2 is OFFLINE$/m,
      },
      { run: 'zpool online tank /mnt/z2', ...healthy },
      {
        run: 'zpool export tank; rm z1; zpool import -d /mnt tank',
        ...fails('tank', 'warning'),
        says: /\/mnt\/z1 is UNAVAIL/,
      },
    ],
  },
};
