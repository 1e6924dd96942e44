/**
 * Settings and an image for Docker and Podman on a test host, which has no registry and may lack cgroup
 * controllers.
 */

/** The files that a host with `hasEngines` has before its first boot, by their paths. */
export const engineFiles = {
  '/etc/docker/daemon.json': JSON.stringify({
    'storage-driver': 'vfs',
    bridge: 'none',
    iptables: false,
    'ip-forward': false,
  }),
  '/etc/containers/storage.conf':
    '[storage]\ndriver = "vfs"\nrunroot = "/run/containers/storage"\ngraphroot = "/var/lib/containers/storage"\n',
  '/etc/containers/containers.conf':
    '[containers]\nnetns = "host"\npids_limit = 0\ndefault_sysctls = []\ndefault_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]\n[engine]\nruntime = "runc"\n',
};

/**
 * Debian enables these units. They cost CPU time at each boot, and the timer would fire if a test ran at
 * midnight.
 */
export const disabledEngineUnits = [
  'podman.service',
  'podman-auto-update.service',
  'podman-auto-update.timer',
];

/**
 * Creates the image `box` in both engines. Its command `serve` runs until SIGTERM and exits with 0, or with 3
 * after SIGUSR1.
 */
export const importImage = `
mkdir -p image/bin
cp /bin/busybox image/bin
for name in sh sleep touch; do ln -s busybox image/bin/$name; done
printf '#!/bin/sh\\ntrap "exit 0" TERM; trap "exit 3" USR1; trap "" HUP; sleep 9999 & wait\\n' | install /dev/stdin image/bin/serve
tar -C image -cf image.tar .
for engine in docker podman; do $engine import --change 'ENV PATH=/bin' image.tar box; done`;

/**
 * Defines the Bash function `enable_memory_limits`. If the machine has its memory controller in control
 * groups v1, the host's systemd cannot offer that controller. The function then replaces Docker's service
 * with a process that sees only v1.
 */
export const memoryLimitsFunction = `
enable_memory_limits() {
  if grep -qw memory /sys/fs/cgroup/cgroup.controllers; then return; fi
  systemctl stop docker.socket docker containerd
  unshare --mount sh -ec 'mount -t tmpfs tmpfs /sys/fs/cgroup
    for name in $(cut -d: -f2 /proc/self/cgroup); do
      case $name in name=*) options=none,$name ;; *) options=$name ;; esac
      mount --mkdir -t cgroup -o $options cgroup /sys/fs/cgroup/\${name#name=}
    done
    exec dockerd --cgroup-parent=/' 2>&1 | systemd-cat &>/dev/null &
  until docker version &>/dev/null; do kill -0 $!; sleep 0.5; done
}`;
