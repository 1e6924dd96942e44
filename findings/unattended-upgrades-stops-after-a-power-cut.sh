#!/bin/sh
# After a power cut during an upgrade, unattended-upgrades installs nothing until somebody runs `dpkg --configure -a`, and blames another
# package manager. Its setting AutoFixInterruptedDpkg, which is on by default, has no effect, because apt refuses the lock first.
#
# Seen with unattended-upgrades 2.9.1+nmu3 and python3-apt 2.6.0, while no other program held a lock:
#   Lock could not be acquired (another package manager running?)
# docs/how-to/patch-and-reboot-hosts.md therefore names that command.
#
# Needs root, and Debian 12 (bookworm) with python3 and lsb-release.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
apt-get -qq -o APT::Sandbox::User=root download unattended-upgrades=2.9.1+nmu3 python3-apt=2.6.0 python3-distro-info=1.5+deb12u1 \
  distro-info-data=0.58+deb12u7
for package in *.deb; do dpkg -x "$package" programs; done
mkdir -p host/var/run host/var/lib/dpkg host/var/lib/apt/lists/partial host/var/cache/apt/archives/partial host/etc/apt/apt.conf.d slow/DEBIAN
printf 'Dir "%s/host";\nUnattended-Upgrade::LogDir "%s";\nUnattended-Upgrade::OnlyOnACPower "false";\n' "$folder" "$folder" >apt.conf
printf 'Unattended-Upgrade::Skip-Updates-On-Metered-Connections "false";\n' >>apt.conf
export APT_CONFIG="$folder/apt.conf" DPKG_ADMINDIR="$folder/host/var/lib/dpkg" PYTHONPATH="$folder/programs/usr/lib/python3/dist-packages"
export LC_ALL=C.UTF-8

upgrade() {
  # Its own lock file is in /run.
  unshare --mount sh -c 'mount -t tmpfs none /run && mkdir /run/lock && exec /usr/bin/python3 programs/usr/bin/unattended-upgrade --verbose' 2>&1
}

printf 'Package: slow\nVersion: 1\nArchitecture: all\nMaintainer: Ann <ann@example.com>\nDescription: slow\n' >slow/DEBIAN/control
printf '#!/bin/sh\n[ -e "%s/started" ] || { touch "%s/started"; sleep 60; }\n' "$folder" "$folder" >slow/DEBIAN/postinst
chmod 755 slow/DEBIAN/postinst
dpkg-deb --build slow >/dev/null
dpkg="dpkg --root $folder/host --log $folder/dpkg.log --force-script-chrootless"
setsid $dpkg --install slow.deb >/dev/null &
until [ -e started ]; do sleep 0.1; done
kill -s KILL -- "-$!"
wait || true

upgrade | tee interrupted.txt
$dpkg --configure -a
upgrade | tee repaired.txt
grep -q 'another package manager running' interrupted.txt
grep -q 'No packages found that can be upgraded' repaired.txt
