# Part of `cluster`: a node has its own disk, network, processes, containerd and kubelet. It has no systemd.

# Writes the image `box`, which has BusyBox and by default runs until SIGTERM. It also serves as the pause image.
write_box_image() (
  mkdir -p "$state"/box/root/{bin,tmp}
  cd "$state/box"
  cp "$programs/bin/busybox" root/bin
  for name in $(busybox --list); do [ "$name" = busybox ] || ln -s busybox "root/bin/$name"; done
  tar -C root -cf layer.tar .
  cat >config.json <<END
{"architecture": "$(dpkg --print-architecture)", "os": "linux",
 "config": {"Env": ["PATH=/bin"], "Cmd": ["sh", "-c", "trap 'exit 0' TERM; sleep 9999999 & wait"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -c1-64)"]}}
END
  echo '[{"Config": "config.json", "RepoTags": ["box:1", "box:2"], "Layers": ["layer.tar"]}]' >manifest.json
  tar -cf ../images/box.tar manifest.json config.json layer.tar
)

# create_disk NODE
create_disk() (
  mkdir -p "$state/$1"/{dev,etc/{containerd,cni/net.d},proc,run,sys,tmp,usr,var/{lib,log}}
  cd "$state/$1"
  ln -sfn usr/{bin,sbin,lib,lib64} .
  ln -sfn /run var/run
  touch etc/{fstab,resolv.conf}
  echo 'root:x:0:0::/:/bin/bash' >etc/passwd
  echo "127.0.0.1 localhost $1" >etc/hosts
  openssl rand -hex 16 >etc/machine-id
  cp "$state/$1.kubeconfig" etc/kubeconfig
  cat >etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/box:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d"}
END
  cat >etc/cni/net.d/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [
  {"type": "bridge", "isDefaultGateway": true, "ipam": {"type": "host-local", "subnet": "10.68.${1#node-}.0/24"}}]}
END
  # The file takes only as much space as the node writes.
  mkfs.ext4 -q -m 0 -O ^has_journal -d . "$state/$1.disk" 20G >/dev/null
)

# connect_node NODE
connect_node() {
  local network number=${1#node-}
  network=/proc/$(<"$state/control-plane.pid")/ns/net
  ip link set lo up
  ip link add eth0 address "02:00:00:00:00:1$number" up type veth peer name "$1" netns "$network"
  nsenter --net="$network" ip link set "$1" master nodes up
  ip address add "10.66.0.1$number/24" dev eth0
  ip route add default via 10.66.0.1
}

# The kubelet would write kernel settings of the whole machine. It finds private files with the values that it wants instead.
protect_kernel_settings() {
  local setting file
  mount --bind proc/sys/net proc/sys/net
  mount --rbind --read-only proc/sys proc/sys
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 \
    kernel/keys/root_maxbytes=25000000 "kernel/random/boot_id=$(cat /proc/sys/kernel/random/uuid)"; do
    file=run/$(basename "${setting%=*}")
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "proc/sys/${setting%=*}"
  done
}

# enter_disk NODE: makes the node's disk the root folder. Its /usr is that of this machine, with the programs of the cluster added.
enter_disk() {
  mount --options loop,nobarrier "$state/$1.disk" "$state/$1"
  cd "$state/$1"
  mount --types overlay --options "ro,lowerdir=$programs:/usr" overlay usr
  mount --rbind /dev dev
  mount --types tmpfs --options mode=755 tmpfs run
  mount --types proc proc proc
  mount --types sysfs --read-only sysfs sys
  mount_groups sys/fs/cgroup
  protect_kernel_settings
  pivot_root . tmp
  cd /
  PATH=/usr/bin:/usr/sbin
  umount --lazy /tmp
  mount --make-rshared /
}

# init_node NODE: process 1 of a node.
init_node() {
  hostname "$1"
  connect_node "$1"
  save_pid "$1"
  enter_disk "$1"
  unset TMPDIR {http,https}_proxy {HTTP,HTTPS}_PROXY
  containerd &
  soon test -f /run/has-images
  # Without a configuration file, the kubelet has no limits for eviction. These are the usual ones for disks.
  kubelet --kubeconfig /etc/kubeconfig --node-ip "10.66.0.1${1#node-}" --fail-swap-on=false --oom-score-adj 0 \
    --container-runtime-endpoint unix:///run/containerd/containerd.sock --make-iptables-util-chains=false \
    --volume-plugin-dir /var/lib/kubelet/volume-plugins --eviction-hard 'nodefs.available<10%,imagefs.available<15%' &
  wait
}

on() {
  local pid
  pid=$(pid_of "$1") && nsenter --target "$pid" --mount --net --uts --ipc --pid "${@:2}"
}

# import_image NODE FILE
import_image() {
  on "$1" ctr --namespace k8s.io images import - <"$2" >/dev/null
}

boot() {
  local pid image
  [[ ${1:-} = node-[1-9] ]] || fail "$usage"
  ! is_running "$1" || fail "$1 already runs."
  pid=$(pid_of control-plane)
  [ -f "$state/$1.disk" ] || create_disk "$1"
  (
    enter_groups "$1"
    exec nsenter --target "$pid" --pid setsid --fork \
      unshare --net --mount --uts --ipc --cgroup --pid --fork "$here/cluster" init-node "$1"
  ) </dev/null &>>"$logs/$1.log"
  # Until the node has its own root folder, `ctr` could reach a containerd of this machine.
  soon on "$1" test -f /etc/kubeconfig -a -S /run/containerd/containerd.sock
  for image in "$state"/images/*.tar; do import_image "$1" "$image"; done
  on "$1" touch /run/has-images
}

power_off() {
  local pid
  pid=$(pid_of "$1")
  # The network goes first, because a machine without power does not close its connections.
  in_network ip link delete "$1"
  kill -KILL "$pid"
  remove_groups "$1"
  rm "$state/$1.pid"
}

rebuild() {
  if is_running "$1"; then power_off "$1"; fi
  rm "$state/$1.disk"
  boot "$1"
}

fill_disk() {
  local size used
  on "$1" rm -f /filler
  [ "$2" != 0 ] || return 0
  read -r size used < <(on "$1" df --block-size 1 --output=size,used / | tail -n 1)
  on "$1" fallocate --length $((size * $2 / 100 - used)) /filler
}
