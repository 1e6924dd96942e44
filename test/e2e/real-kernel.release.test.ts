/** Causes faults of disks and links under a real Debian kernel, and reads what rollcall says about them. */
import { existsSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import { describeWithPeers } from '../peers.ts';
import { kernelFolder, runInGuest } from './virtual-machine.ts';

const programs = ['qemu-system-x86_64', 'busybox', 'cpio', 'xzcat', 'mkfs.ext4', 'ip', 'lvs', 'smartctl'];
// `describeWithPeers` names a missing kernel like a missing program.
const peers = existsSync(`${kernelFolder}/boot`) ? programs : [...programs, `a kernel in ${kernelFolder}`];

const script = `
export HOME=/run TMPDIR=/run LVM_SYSTEM_DIR=/run/lvm-config
mkdir /run/lvm-config /var/lib/check-hardware
echo 'activation { udev_sync=0 udev_rules=0 monitoring=0 } global { thin_check_executable="" }' >/run/lvm-config/lvm.conf
# The user nobody may be unable to enter the folders above the repository.
mount --mkdir --bind . /run/repository && cd /run/repository
touch /run/node && mount --bind '${process.execPath}' /run/node
# report TITLE COMMAND…
report() { echo "=== $1"; shift; "$@"; echo "exit $?"; echo '=== '; }
as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
check() { as_nobody /run/node dist/agent/cli/main.js check test "agent/package/etc/checks.yaml#$1"; }
hardware() { examples/hardware/check-hardware save "$1" 2>>/run/errors && as_nobody examples/hardware/check-hardware show "$1"; }
until [ -e /dev/sdd ] && [ -e /dev/nvme0n1 ]; do sleep 0.1; done

mkfs.ext4 -q /dev/sda
mount --mkdir -o errors=remount-ro /dev/sda /mnt/data
report 'healthy ext4' check host-disks
echo offline >/sys/block/sda/device/state
dd if=/dev/zero of=/mnt/data/file count=1 conv=fsync
sync
report 'a write to the dead ext4' touch /mnt/data/other
report 'dead ext4' check host-disks

ip link set bond0 type bond mode active-backup miimon 100
for n in 1 2; do
  ip link add eth$n type veth peer name switch$n
  ip link set switch$n up
  ip link set eth$n master bond0
done
ip link set bond0 up
report 'healthy bond' check host-bonds
ip link set switch1 down
report 'bond without one link' check host-bonds
ip link set bond0 down
report 'bond that is switched off' check host-bonds

report 'no result yet' as_nobody examples/hardware/check-hardware show smart
vgcreate -q thin /dev/sdb
lvcreate -q --type thin-pool --size 20m --zero n --name pool thin
lvcreate -q --virtualsize 100m --name volume thin/pool
report 'empty thin pool' hardware thin-pools
dd if=/dev/zero of=/dev/mapper/thin-volume bs=1M count=18 conv=fsync
report 'thin pool at 90 %' hardware thin-pools
dd if=/dev/zero of=/dev/mapper/thin-volume bs=1M count=20 conv=fsync
report 'full thin pool' hardware thin-pools

vgcreate -q raid /dev/sdc /dev/sdd
lvcreate -q --type raid1 --nosync --size 8m --name mirror raid
report 'healthy LVM RAID' hardware lvm-raid
echo offline >/sys/block/sdd/device/state
dd if=/dev/zero of=/dev/mapper/raid-mirror count=1 conv=fsync
report 'LVM RAID with a dead disk' hardware lvm-raid
echo running >/sys/block/sdd/device/state
report 'LVM RAID whose disk is back' hardware lvm-raid
lvcreate -q --size 8m --name plain raid /dev/sdd
echo 1 >/sys/block/sdd/device/delete
report 'plain volume without its disk' hardware lvm-raid
report 'NVMe with a critical warning' hardware smart
cat /run/errors
`;

describeWithPeers('under a Debian kernel', peers, () => {
  let output = '';
  beforeAll(async () => {
    output = await runInGuest({
      script,
      modules: 'crc32c_generic ext4 bonding veth dm_thin_pool raid1 dm_raid nvme'.split(' '),
      disks: ['scsi-hd', 'scsi-hd', 'scsi-hd', 'scsi-hd', 'nvme,serial=1,smart_critical_warning=4'],
    });
  }, 20 * 60_000);

  test.each([
    ['healthy ext4', /passing.*\/mnt\/data.*exit 0/s],
    ['a write to the dead ext4', /exit 1/],
    ['dead ext4', /critical.*\/mnt\/data/],
    ['healthy bond', /2 of 2 links up.*exit 0/s],
    ['bond without one link', /warning.*1 of 2 links up: eth1 is down/],
    ['bond that is switched off', /is switched off.*exit 0/s],
    ['no result yet', /^WARNING: there is no result.*\nexit 1/],
    ['empty thin pool', /^OK.*\nexit 0/],
    ['thin pool at 90 %', /^WARNING: thin pool thin\/pool has used 90.00 % of its data.*\nexit 1/],
    ['full thin pool', /^CRITICAL: thin pool thin\/pool .*\nexit 2/],
    ['healthy LVM RAID', /^OK.*\nexit 0/],
    ['LVM RAID with a dead disk', /^WARNING: LVM RAID raid\/mirror has lost a disk.*\nexit 1/],
    ['LVM RAID whose disk is back', /^WARNING: LVM RAID raid\/mirror .*refresh needed.*\nexit 1/],
    ['plain volume without its disk', /^CRITICAL: volume raid\/plain .*exit 2/s],
    ['NVMe with a critical warning', /^CRITICAL: disk \/dev\/nvme0 is failing: .*reliability.*\nexit 2/],
  ])('%s', (title, expected) => {
    expect(output.split(`=== ${title}\n`)[1]?.split('=== ')[0], output).toMatch(expected);
  });
});
