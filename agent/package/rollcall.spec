# The RPM package. agent/package/build prepares the files, and defines rollcall_files, rollcall_version and the compression.

# Two builds of one commit are equal: the package has the time of the commit and no host name.
%global _buildhost rollcall
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global source_date_epoch_from_changelog 0
# Pack the files as they are. A stripped Node.js would no longer have the hash in the SBOM.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none

Name: rollcall
Version: %{rollcall_version}
Release: 1
Summary: Health-check agent for fleets
# The license of rollcall itself. The SBOM has those of Node.js and of the libraries.
License: Apache-2.0
# The automatic search would require the interpreter of every script in the examples and libraries.
AutoReqProv: no
# What Node.js needs. Libraries and paths are named, since Fedora and SUSE have different names for the packages.
Requires: libc.so.6(GLIBC_2.28)(64bit)
Requires: libstdc++.so.6(CXXABI_1.3.11)(64bit)
Requires: libgcc_s.so.1()(64bit)
Requires: libatomic.so.1()(64bit)
Requires(post): /usr/sbin/useradd
Requires(post): /usr/bin/getent
Requires(post): coreutils
Recommends: iproute iputils
Suggests: apprise

%description
Agents detect failed hosts by gossip and run checks. Servers write every
change of health to a numbered event log. This package contains Node.js.

%install
mkdir -p "%{buildroot}"
cp -al "%{rollcall_files}/." "%{buildroot}"

# In these scripts, $1 is the number of versions that are installed afterwards: 0 for a removal, 1 for a first installation.
%pre
# The unit of the tarball would override that of this package.
if [ "$1" = 1 ] && [ -e /usr/lib/rollcall/install ]; then
  echo 'rollcall is installed from the tarball. Run `/usr/lib/rollcall/install --remove` first; it keeps the configuration and the data.' >&2
  exit 1
fi

%post
if [ "$1" = 1 ]; then
  /usr/lib/rollcall/setup --print-next-steps
else
  /usr/lib/rollcall/setup
fi

%preun
if [ "$1" = 0 ] && command -v systemctl >/dev/null; then
  systemctl --no-reload --quiet disable rollcall.service || :
  if [ -d /run/systemd/system ]; then systemctl stop rollcall.service || :; fi
fi

%postun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then systemctl daemon-reload || :; fi

%posttrans
# This runs last in an upgrade, when the files of the old version are gone. A service that does not run is not started.
if [ -d /run/systemd/system ]; then
  systemctl try-restart rollcall.service || echo 'rollcall did not start again: see journalctl -u rollcall' >&2
fi

%files
%defattr(-,root,root,-)
%dir /etc/rollcall.d
%config(noreplace) /etc/rollcall.d/agent.yaml
%config(noreplace) /etc/rollcall.d/checks.yaml
%config(noreplace) /etc/default/rollcall
/usr/bin/rollcall
/usr/lib/rollcall
/usr/lib/systemd/system-generators/rollcall-generator
/usr/lib/systemd/system/rollcall.service
/usr/lib/systemd/system/rollcall-ping.socket
/usr/lib/systemd/system/rollcall-ping@.service
/usr/lib/systemd/system/rollcall-repair@.service
/usr/lib/systemd/system/rollcall-subscriber@.service
/usr/share/bash-completion/completions/rollcall
/usr/share/fish/vendor_completions.d/rollcall.fish
/usr/share/zsh/site-functions/_rollcall
%dir /usr/share/doc/rollcall
%license /usr/share/doc/rollcall/copyright
%doc /usr/share/doc/rollcall/changelog.gz
%doc /usr/share/man/man1/rollcall*.1.gz
