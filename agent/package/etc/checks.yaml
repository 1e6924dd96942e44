# Checks of this host. More examples are in /usr/lib/rollcall/examples/checks.
# See what one of them finds: rollcall check test /etc/rollcall.d/checks.yaml#host-disks
# These checks are defaults: a fleet check (`rollcall apply`) or a check in another file replaces the check with the same id.
# If you change this file in any way, all its checks override the fleet checks with their ids. The original is /usr/lib/rollcall/etc/checks.yaml.
checks:
  # Each file system that is too full, read-only, not responding, or in /etc/fstab but not mounted.
  - id: host-disks
    name: file systems
    disk: "*"
    warning: 85% # used
    critical: 95%
    interval: 1m

  # Each unit of systemd that has failed, keeps restarting, or should run and does not.
  - id: host-units
    name: systemd units
    os_service: "*"
    exclude:
      # Login prompts restart after each logout.
      - "*getty@*"
      - console-getty
      # These interfaces of the kernel are not available in many containers.
      - dev-*.mount
      - proc-*mount
      - sys-*.mount
      - run-rpc_pipefs.mount
      - systemd-journald-audit.socket
    interval: 30s

  # A healthy database or virtual machine host can use nearly all memory for months, so equal thresholds leave out the warning.
  - id: host-memory
    name: memory is available
    memory: true
    warning: 98%
    critical: 98%
    interval: 30s

  # Only measures the load for the web page, because a busy host has not failed. Thresholds such as 2 and 4 are per CPU.
  - id: host-load
    name: load average
    load: 5
    warning: never
    critical: never
    interval: 1m

  # Each network bond that has lost a link. A host without bonds passes.
  - id: host-bonds
    name: network bonds
    bond: "*"
    interval: 1m

  # Each port or Unix socket at which connections wait, because its program is frozen or has no free worker.
  - id: host-listeners
    name: waiting connections
    listeners: "*"
    exclude: # ports, paths of sockets, and the units of ports
      # Docker can hold a published port without ever accepting a connection there.
      - docker.service
    interval: 15s
