#!/bin/sh
# When ext4 becomes read-only after an error (errors=remount-ro), Linux still lists the file system as `rw` in
# /proc/self/mountinfo. Newer kernels add the option `emergency_ro`. Programs that look for `ro` do not notice it, although all writes fail.
#
# Seen with Linux 6.18: "rw,relatime - ext4 /dev/loop0 rw,errors=remount-ro,emergency_ro", and touch fails with "Read-only file system".
# Debian's Linux 6.1.196 and 6.12.117 list it as `rw` too, and add no option, so the list of mounts does not show the failure at all.
# There only /sys/fs/ext4/DEVICE/errors_count rises. rollcall reads both (checks/host/mounts.ts, checks/disks/block-device.ts).
#
# Needs root, a loop device and e2fsprogs. The error is simulated in a temporary image.
set -eu
folder=$(mktemp -d)
trap 'umount "$folder/mnt" 2>/dev/null || true; rm -rf "$folder"' EXIT
mkdir "$folder/mnt"
dd if=/dev/zero of="$folder/image" bs=1M count=16 2>/dev/null
mkfs.ext4 -q "$folder/image"
mount -o loop,errors=remount-ro "$folder/image" "$folder/mnt"
device=$(basename "$(findmnt -n -o SOURCE "$folder/mnt")")
echo test > "/sys/fs/ext4/$device/trigger_fs_error"
grep " $folder/mnt " /proc/self/mountinfo
if touch "$folder/mnt/file"; then exit 1; fi
grep -q " $folder/mnt rw," /proc/self/mountinfo
# The kernel counts the error in the background.
sleep 1
[ "$(cat "/sys/fs/ext4/$device/errors_count")" -gt 0 ]
