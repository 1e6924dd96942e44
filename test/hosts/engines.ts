/** Settings and an image for Docker and Podman on a test host, which has no registry and may lack cgroup controllers. */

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

/** Creates the image `box` in both engines. Its command `serve` runs until SIGTERM and exits with 0, or with 3 after SIGUSR1. */
export const importImage = `
mkdir -p image/bin
cp /bin/busybox image/bin
for name in sh sleep touch; do ln -s busybox image/bin/$name; done
printf '#!/bin/sh\\ntrap "exit 0" TERM; trap "exit 3" USR1; sleep 9999 & wait\\n' | install /dev/stdin image/bin/serve
tar -C image -cf image.tar .
for engine in docker podman; do $engine import --change 'ENV PATH=/bin' image.tar box; done`;
