#!/bin/sh
# `podman stop` often logs no `stop` event, although podman-events(1) lists it and Docker logs it for every stop. The state of the
# container has only the exit code 137, so a program that watches the events takes the stop for a crash.
#
# Seen with Podman 4.3.1 of Debian 12. It varies from run to run, so the script stops five containers.
# rollcall recognizes such a stop by its second `cleanup` event (checks/containers/exits.ts).
#
# Needs root, podman, runc and busybox-static. It needs no network.
set -eu
folder=$(mktemp -d)
pod() {
  podman --root "$folder/root" --runroot "$folder/run" --tmpdir "$folder/tmp" --storage-driver vfs \
    --cgroup-manager cgroupfs --runtime runc --events-backend file "$@"
}
trap 'pod rm --all --force --time 0 >/dev/null; rm -rf "$folder"' EXIT
podman --version
tar -C "$(dirname "$(command -v busybox)")" -cf "$folder/image.tar" busybox
pod import --quiet "$folder/image.tar" box >/dev/null
for number in 1 2 3 4 5; do
  pod run --detach --name "c$number" --network none --ulimit nofile=1024:1024 --ulimit nproc=1024:1024 box /busybox sleep 60 >/dev/null
  pod stop --time 0 "c$number" >/dev/null
done
events=$(pod events --stream=false --since 10m --format '{{.Status}}')
exits=$(echo "$events" | grep -c '^died$' || true)
stops=$(echo "$events" | grep -c '^stop$' || true)
echo "5 containers stopped: $exits died events, $stops stop events"
[ "$exits" = 5 ] && [ "$stops" -lt 5 ]
