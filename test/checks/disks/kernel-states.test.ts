/** Replays what Linux 6.1, 6.12 and 7.2 showed with failing disks. Each run is that of a restarted agent. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseMountinfo, toHostMount } from '../../../checks/host/mounts.ts';
import { type Answers, problemsOf, runsOf } from './replay.ts';

const recordings = new Map(
  readFileSync(new URL('../../fixtures/disks/kernel-states.txt', import.meta.url), 'utf8')
    .split(/^== /m)
    .slice(1)
    .map((text) => [text.split('\n', 1)[0]!, text.slice(text.indexOf('\n') + 1)]),
);

/** The name of a recording, or that name and changes to the recording, which are written by hand. */
type State = string | readonly [name: string, ...changes: Change[]];
type Change = (text: string) => string;

function answersOf(state: State): Answers {
  const [name, ...changes] = typeof state === 'string' ? [state] : state;
  const text = changes.reduce((changed, change) => change(changed), recordings.get(name)!);
  const files: Record<string, string> = {};
  for (const [, path = '', line] of text.matchAll(/^(\/.*?):(.*)/gm))
    files[path] = `${files[path] ?? ''}${line}\n`;
  // The recordings lack /sys/dev/block. It has an entry for each device that is present.
  for (const [, letter = ''] of text.matchAll(/^\/sys\/block\/sd(\w)\//gm))
    files[`/sys/dev/block/8:${'abcdef'.indexOf(letter) * 16}/uevent`] = `DEVNAME=sd${letter}\n`;
  for (const [, minor] of text.matchAll(/^\/sys\/block\/dm-(\d+)\//gm))
    files[`/sys/dev/block/253:${minor}/uevent`] = `DEVNAME=dm-${minor}\n`;
  const folders: Record<string, string[]> = {};
  for (const parts of Object.keys(files).map((path) => path.split('/'))) {
    for (let at = 2; at < parts.length - 1; at++) {
      const folder = parts.slice(0, at).join('/');
      folders[folder] = [...new Set([...(folders[folder] ?? []), parts[at]!])];
    }
  }
  const mountinfo = `1 1 0:1 / /proc rw - proc proc rw\n${files['/proc/self/mountinfo'] ?? ''}`;
  const mounts = parseMountinfo(mountinfo).map((mount) => toHostMount(mount));
  const [totalBytes = 1, freeBytes = 1] =
    /statfs: (\d+) blocks, (\d+)/.exec(text)?.slice(1).map(Number) ?? [];
  const disk = text.includes('call:stat: Input/output error')
    ? { message: 'i/o error', code: 'EIO' }
    : { real: '/mnt/a', totalBytes, freeBytes, totalInodes: 0, freeInodes: 0 };
  return { table: { mounts, fstab: [] }, disks: { '/mnt/a': disk }, files, folders };
}

/** Runs one check in each state, and returns the problems of each run, and all outputs of the last. */
async function replay(states: readonly State[]) {
  const [runPattern, runNamed] = [runsOf('*'), runsOf('/mnt/a')];
  const problems: string[] = [];
  let output = '';
  for (const answers of states.map(answersOf)) {
    const result = await runPattern(answers);
    problems.push(problemsOf(result).join(', '));
    output = result.items!.map((item) => item.output).join('\n');
    const item = result.items!.find(({ name }) => name === '/mnt/a');
    const named = await runNamed(answers);
    if (item) expect(named.status, 'a check that names the path').toBe(item.status);
  }
  return { problems, output };
}

const [fine, diskWarning, diskCritical] = ['', '/mnt/a warning', '/mnt/a critical'];
const [arrayWarning, arrayCritical] = ['/dev/md0 warning', '/dev/md0 critical'];

/** Names of recordings, the problems after a healthy run, those of a first run, and a part of the output. */
const verdicts: [names: RegExp, afterHealthy: string, atFirst: string, says: string][] = [
  [/healthy|after-fsck|scrubbed-reset|^lvm-/, fine, fine, ''],
  [/before-any-write|spare-dead|raid0-disk-dead/, fine, fine, ''],
  // Without the time of the error, which the recordings lack, the count may be years old.
  [/^ext4-write-error.*7\.2/, diskCritical, diskCritical, 'has become read-only'],
  [/^ext4-write-error/, diskCritical, diskWarning, 'has failed after an error'],
  [/^thin-ext4-full/, diskCritical, diskWarning, 'e2fsck -f /dev/mapper/v'],
  [/^ext4-damaged-inode/, diskWarning, diskWarning, 'e2fsck -f /dev/sdc'],
  [/^ext4-disk-pulled/, diskCritical, diskCritical, 'is gone'],
  [/^xfs-shut-down/, diskCritical, diskCritical, 'i/o error'],
  [/^btrfs-raid1-(?:disk-pulled|mounted-degraded)/, diskWarning, diskWarning, 'btrfs balance'],
  [/^md-.*(?:pulled|broken|all-disks|one-pair|second-disk)/, arrayCritical, arrayCritical, 'no writes'],
  [/inactive/, arrayCritical, fine, 'is inactive'],
  [/raid5-first-sync|grow-to-three/, fine, fine, 'synchronizing a new device'],
  [/first-sync|check|reshape|replace$|pending|delayed/, fine, fine, 'is complete'],
  [/has-taken-over|replace-done/, arrayWarning, arrayWarning, 'mdadm /dev/md0 --remove failed'],
  [/rebuild|takes-over/, arrayWarning, arrayWarning, 'a rebuild has begun'],
  [/degraded|without-a-disk|-lost|one-array-idle/, arrayWarning, arrayWarning, 'is degraded'],
  [/two-arrays-one-disk-dead/, `${arrayWarning}, /dev/md1 warning`, `${arrayWarning}, /dev/md1 warning`, ''],
];

function replacing(from: string | RegExp, to: string): Change {
  return (text) => text.replace(from, to);
}

function adding(...lines: string[]): Change {
  return (text) => `${text}${lines.join('\n')}\n`;
}

/** Disks have other names in each recording, so a healthy ext4 is made from the state itself. */
function healthyBefore(name: string): State {
  if (name.startsWith('md-')) return name === 'md-raid5-rebuild' ? 'md-raid5-reshape' : 'md-raid1-healthy';
  if (!/^(?:ext4-write|ext4-damaged|thin)/.test(name))
    return `${name.startsWith('btrfs') ? 'btrfs-raid1' : 'ext4'}-healthy`;
  return [name, replacing(/errors_count:\d+/, 'errors_count:0'), replacing(',emergency_ro', '')];
}

test.each([...recordings.keys()])('%s', async (name) => {
  const [, afterHealthy, atFirst, says] = verdicts.find(([names]) => names.test(name))!;
  const { problems, output } = await replay([healthyBefore(name), name, name]);
  expect(problems).toEqual([fine, afterHealthy, afterHealthy]);
  expect(output).toContain(says);
  expect((await replay([name, name])).problems).toEqual([atFirst, atFirst]);
});

const [dead, damaged] = ['ext4-write-error-remount-ro', 'ext4-damaged-inode-continue'];
/** The host booted at second 1000. The file system was mounted `seconds` later, and its error was at 1500. */
const mountedAfter = (seconds: number) =>
  adding(
    '/proc/stat:btime 1000',
    '/sys/fs/ext4/sdc/last_error_time:1500',
    `/sys/fs/ext4/sdc/journal_task:${seconds}`,
    `/proc/${seconds}/stat:${seconds} (jbd2/sdc-8) S${' 0'.repeat(18)} ${seconds * 100} 0`,
  );
const unmounted = replacing(/^\/proc\/self\/mountinfo.*/, '');
const withUuid = (uuid: string) => adding(`/sys/block/md0/md/uuid:${uuid}`);
const rebuildOfLastSlot = 'md-raid5-first-sync';

test.each<[string, ...[State, string][]]>([
  [
    'e2fsck ends the failure of ext4',
    ['ext4-healthy', fine],
    [dead, diskCritical],
    ['ext4-after-fsck', fine],
  ],
  ['a first run sees that ext4 has failed since it was mounted', [[dead, mountedAfter(10)], diskCritical]],
  ['an error from before the mount is a warning', [[dead, mountedAfter(900)], diskWarning]],
  [
    'a new mount, even in the second of the error, leaves a warning',
    [[dead, mountedAfter(10)], diskCritical],
    [[dead, mountedAfter(500)], diskWarning],
  ],
  [
    'a new mount after a run without the mount leaves a warning',
    ['ext4-healthy', fine],
    [dead, diskCritical],
    [[dead, unmounted], fine],
    [dead, diskWarning],
  ],
  [
    'an ext4 with old errors fails',
    [damaged, diskWarning],
    [['ext4-write-error-continue', replacing('errors_count:1', 'errors_count:2')], diskCritical],
    [[damaged, replacing('errors_count:1', 'errors_count:3')], diskCritical],
  ],
  [
    'a damaged inode stops an ext4 whose default is errors=remount-ro',
    ['ext4-healthy', fine],
    [[damaged, adding('/proc/fs/ext4/sdc/options:errors=remount-ro')], diskCritical],
  ],
  [
    'an I/O error outside the journal is a failure',
    ['ext4-healthy', fine],
    [[damaged, adding('/sys/fs/ext4/sdc/last_error_errcode:2')], diskCritical],
  ],
  [
    'the errors of /dev/root are found',
    ['ext4-healthy', fine],
    [[dead, replacing('/dev/sdc', '/dev/root')], diskCritical],
  ],
  ['no disk is gone in a container without /sys', [['ext4-healthy', replacing(/^\/sys.*/gm, '')], fine]],
  [
    'no disk is gone for a type with other device numbers',
    [['ext4-disk-pulled', replacing('- ext4', '- lustre')], fine],
  ],
  [
    'a rebuild is a warning until it ends',
    ['md-raid5-healthy', fine],
    [rebuildOfLastSlot, arrayWarning],
    [rebuildOfLastSlot, arrayWarning],
    ['md-raid5-healthy', fine],
  ],
  [
    'a rebuild is a warning although the check never saw the array complete',
    ['md-raid1-started-without-a-disk', arrayWarning],
    ['md-raid1-rebuild', arrayWarning],
  ],
  [
    'a rebuild is a warning after the array was inactive',
    ['md-raid5-healthy', fine],
    ['md-raid1-inactive', arrayCritical],
    [rebuildOfLastSlot, arrayWarning],
  ],
  [
    'the first sync of RAID 6 never looks like a rebuild',
    [[rebuildOfLastSlot, replacing('raid5', 'raid6')], arrayWarning],
  ],
  [
    'a new array has the name of an earlier one',
    [['md-raid5-healthy', withUuid('a')], fine],
    [['md-raid5-first-sync', withUuid('b')], fine],
  ],
  [
    'a first sync waits for another array',
    [['md-raid5-first-sync', replacing(/\[>.*/, '\tresync=DELAYED')], fine],
  ],
  [
    'the new disk fails in a first sync',
    ['md-raid5-first-sync', fine],
    [['md-raid5-first-sync', replacing('sdc[3]', 'sdd[4] sdc[3](F)')], arrayWarning],
  ],
  [
    'a spare takes over, and the failed disk is removed',
    ['md-raid1-spare-takes-over', arrayWarning],
    ['md-raid1-spare-has-taken-over', arrayWarning],
    ['md-raid1-healthy', fine],
  ],
])('%s', async (_, ...steps) => {
  const { problems } = await replay(steps.map(([state]) => state));
  expect(problems).toEqual(steps.map(([, expected]) => expected));
});
