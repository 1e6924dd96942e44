# What `.ci/run` and `npm run test:release` share: installing other programs, running steps, and the closing report.
# Both source this file in the root of the repository, with the folder for the output of the steps in $reports, and the parts
# that are to run in $parts. Their function `run_part PART` runs one part.

# A missing program is a failure, not a skip.
export ROLLCALL_REQUIRE_PEERS=1
rm -rf "$reports"
mkdir -p "$reports"

# step NAME COMMAND…: runs the command, and keeps its output, its times, its exit status and its test report for `report`.
step() {
  local name=$1 status TIMEFORMAT='%0R %0U %0S'
  shift
  # The subshell keeps the CPU time of steps in the background out of the measurement.
  (
    time ROLLCALL_TEST_REPORT=$reports/$name.json "$@" 2>&1 | tee "$reports/$name.log" | sed --unbuffered "s/^/[$name] /"
    exit "${PIPESTATUS[0]}"
  ) 2>"$reports/$name.times"
  status=$?
  echo "$name $status $(tail -n 1 "$reports/$name.times")" >>"$reports/steps.txt"
  return "$status"
}

# is_chosen PART…: succeeds if at least one of these parts is to run.
is_chosen() {
  local part
  for part in "$@"; do [[ " ${parts[*]} " != *" $part "* ]] || return 0; done
  return 1
}

# run_chosen PART…: runs those of the parts that were chosen, one after the other.
run_chosen() {
  local part
  for part in "$@"; do
    if is_chosen "$part"; then step "$part" run_part "$part"; fi
  done
}

# report STEP…: prints the times, the failures and the total, and fails if anything has failed. The named steps must have run tests.
report() {
  node .ci/report.mjs "$reports" "$SECONDS" "$@"
}

# The Node.js of the packages.
shipped_node=$(node --print 'require("./agent/package/node.json").version')
node_package=node-linux-$(node --print process.arch)
node_folder=$PWD/.rollcall/node-$shipped_node/node_modules/$node_package/bin

install_node() {
  npm install --loglevel error --no-save --no-audit --prefix ".rollcall/node-$shipped_node" "$node_package@$shipped_node" &&
    "$node_folder/node" --version
}

# in_idle_time COMMAND…: runs the command with a low priority. That suits tests in virtual time, which a busy machine cannot disturb.
in_idle_time() {
  nice -n 15 "$@"
}

# install_debian PACKAGE…
install_debian() {
  local missing=() sudo=()
  for package in "$@"; do
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'install ok installed' || missing+=("$package")
  done
  [ "${#missing[@]}" -gt 0 ] || return 0
  [ "$(id -u)" = 0 ] || sudo=(sudo)
  "${sudo[@]}" apt-get update -qq &&
    "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
}

# The programs in `describeWithPeers`, and those that `npm run test:hosts` needs.
install_peers() {
  install_debian serf nginx redis-server redis-tools monitoring-plugins-basic python3 curl jq bind9-dnsutils haproxy prometheus \
    prometheus-alertmanager chromium-headless-shell tmux zsh fish mandoc iproute2 nftables faketime strace exim4-daemon-light rpm binutils bindfs \
    snmpd dovecot-imapd dovecot-pop3d vsftpd slapd postgresql podman runc busybox-static age nats-server apprise newsboat \
    debootstrap systemd-container ansible-core openssh-client openssl procps apt-utils gnupg gpgv default-jdk-headless || return
  command -v consul || .ci/install-consul .rollcall/peers || return
  type nomad vault tofu traefik actionlint 2>/dev/null ||
    micromamba create --yes --quiet --prefix "$PWD/.rollcall/conda" --channel conda-forge \
      nomad=1.11.3 vault=2.0.1 opentofu=1.11.5 traefik=3.7.1 actionlint=1.7.12
}

install_oauth2_proxy() {
  command -v oauth2-proxy ||
    micromamba create --yes --quiet --prefix "$PWD/.rollcall/oauth2-proxy" --channel conda-forge oauth2-proxy=7.15.1
}

# For test/e2e/real-kernel.release.test.ts. The kernel is that of Debian 13, and is only unpacked.
install_virtual_machine() {
  install_debian qemu-system-x86 busybox-static cpio xz-utils e2fsprogs lvm2 smartmontools || return
  [ -d .rollcall/kernel/boot ] || .ci/unpack-debian .rollcall/kernel trixie '?reverse-depends(?exact-name(linux-image-amd64))'
}

install_kubernetes() {
  install_debian e2fsprogs && test/kubernetes/install
}

# Debian 12 has only Compose 1, which replaces containers in another order.
install_compose() {
  PATH=$PWD/.rollcall/compose/bin:$PATH
  [ -x .rollcall/compose/bin/docker-compose ] ||
    micromamba create --yes --quiet --prefix "$PWD/.rollcall/compose" --channel conda-forge docker-compose=2.40.1
}

PATH=$node_folder:$PATH:$PWD/.rollcall/peers:$PWD/.rollcall/conda/bin:$PWD/.rollcall/oauth2-proxy/bin
