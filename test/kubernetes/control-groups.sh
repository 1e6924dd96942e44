# Part of `cluster`: each node has control groups of its own, which its kubelet takes for those of a whole machine.

has_only_cgroup2() {
  [ -f /sys/fs/cgroup/cgroup.controllers ]
}

# Prints the folder in /sys/fs/cgroup, this process's group, and the arguments of `mount` for each hierarchy.
hierarchies() {
  local name group
  # With version 2, a group that has processes cannot pass controllers to its children, so the root is used.
  if has_only_cgroup2; then echo '. / --types cgroup2' && return; fi
  while IFS=: read -r _ name group; do
    case $name in
      '') [ ! -d /sys/fs/cgroup/unified ] || echo "unified $group --types cgroup2" ;;
      name=*) echo "${name#name=} $group --types cgroup --options none,$name" ;;
      *) echo "$name $group --types cgroup --options $name" ;;
    esac
  done </proc/self/cgroup
}

# create_group FOLDER
create_group() {
  local file
  mkdir -p "$1"
  # With version 1, a new cpuset has no CPUs and accepts no process.
  for file in cpuset.cpus cpuset.mems; do
    [ ! -f "$1/../$file" ] || cat "$1/../$file" >"$1/$file"
  done
}

# pass_controllers_on FOLDER
pass_controllers_on() {
  sed -E 's/\w+/+&/g' "$1/cgroup.controllers" >"$1/cgroup.subtree_control"
}

create_groups() {
  local folder group
  while read -r folder group _; do
    group=/sys/fs/cgroup/$folder${group%/}/rollcall-kubernetes-$$
    echo "$group" >>"$state/groups"
    create_group "$group"
    # On a busy machine, the whole cluster would get only as much CPU time as one process. Give it that of four.
    [ ! -f "$group/cpu.shares" ] || echo 4096 >"$group/cpu.shares"
    if has_only_cgroup2; then pass_controllers_on "$group"; fi
  done < <(hierarchies)
}

# enter_groups NAME: moves this shell into the groups of a node, or of `control-plane`.
enter_groups() {
  local group
  while read -r group; do
    create_group "$group/$1"
    echo "$BASHPID" >"$group/$1/cgroup.procs"
  done <"$state/groups"
}

# remove_groups NAME: waits for the last process of a node, and removes its groups. An empty name stands for the whole cluster.
remove_groups() {
  local group
  while read -r group; do
    [ ! -d "$group/$1" ] || soon find "$group/$1" -depth -type d -delete
  done <"$state/groups"
}

# mount_groups FOLDER: in a new cgroup namespace, mounts each hierarchy with this process's group as its root.
mount_groups() {
  local folder arguments
  mount --types tmpfs tmpfs "$1"
  while read -r folder _ arguments; do mount --mkdir $arguments cgroup "$1/$folder"; done < <(hierarchies)
  has_only_cgroup2 || return 0
  mkdir "$1/init"
  echo 0 >"$1/init/cgroup.procs"
  pass_controllers_on "$1"
}
