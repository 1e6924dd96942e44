/**
 * Causes a situation with real file systems, in namespaces of its own, and records what the host answers.
 * Needs root.
 */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Answers } from './replay.ts';
import type { Situation } from './situations.ts';

const setup = `
set -e
exec 3>&1 >&2
for folder in /mnt /run /var/lib; do mount -t tmpfs -o mode=755,size=1G none $folder; done
cd /mnt; mkdir data b /run/lock /var/lib/zfs; touch fstab loops; mount --bind fstab /etc/fstab
# The kernel frees a loop device that is still mounted when the namespace ends.
trap 'xargs -r losetup -d <loops' EXIT
disk() { truncate -s $2 image$1; ln -s $(losetup -f --show image$1 | tee -a loops) d$1; }
lose() { truncate -s 0 image$1; losetup -c $(readlink d$1); }
# fill FOLDER [MIB]
fill() { head -c \${2:-300}M /dev/zero >$1/fill || :; sync $1/fill || :; sync -f $1 || :; }
start_zfs() { zfs-fuse --no-daemon --no-kstat-mount 3>&- & timeout 20 sh -c 'until zpool list; do sleep 0.1; done'; }
# ZFS updates its numbers when it commits a transaction group, which each change of a property waits for.
commit_zfs() { for n in 1 2 3 4; do zfs set test:commit=$n tank || :; done; }
`;

/** Returns the answers after each step. */
export async function record({ named, steps }: Situation): Promise<Answers[]> {
  const program = fileURLToPath(new URL('print-answers.ts', import.meta.url));
  const script = steps
    .map(({ run, asRoot }) => `${run}\n"$1" "$2" ${named} ${asRoot ? 0 : 65534} >&3`)
    .join('\n');
  const namespaces = ['--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const { stdout } = await promisify(execFile)('unshare', [
    ...namespaces,
    'bash',
    '-c',
    setup + script,
    'bash',
    process.execPath,
    program,
  ]);
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}
