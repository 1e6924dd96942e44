# Reports what check-hardware.service has found as root. See docs/how-to/monitor-hosts.md#watch-the-hardware.
enable_local_script_checks: true

checks:
  - id: thin-pools
    name: LVM thin pools
    args: [/usr/local/bin/check-hardware, show, thin-pools]
    interval: 1m

  - id: lvm-raid
    name: LVM RAID
    args: [/usr/local/bin/check-hardware, show, lvm-raid]
    interval: 1m

  - id: smart
    name: health of the disks (SMART)
    args: [/usr/local/bin/check-hardware, show, smart]
    interval: 1m
