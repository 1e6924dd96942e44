# Shared by the scripts of this folder. They run in the root of the repository.

# A minimal Debian system. It is kept for the next run, and no run changes it.
system=${ROLLCALL_TEST_SYSTEM:-/var/tmp/rollcall-test-system}
included=systemd,systemd-sysv,dbus,procps,curl,sudo,iputils-ping
if [ "$(cat "$system/complete" 2>/dev/null)" != "$included" ]; then
  rm -rf "$system"
  debootstrap --variant=minbase --include="$included" bookworm "$system" >/dev/null && echo "$included" >"$system/complete" || exit 2
fi

# documented DOCUMENT HEADING: prints a script with the commands under the heading, which also saves the YAML files there.
documented() {
  echo 'set -e'
  awk -v heading="$2" '
    /^```/ { if (wanted && language == "yaml") print "YAML"; language = substr($0, 4); first = 1; next }
    language == "" && sub(/^#+ /, "") { wanted = $0 == heading }
    wanted && language == "yaml" && first { print "cat >" $2 " <<\\YAML" }
    wanted && language ~ /^(sh|yaml)$/ { print; found = 1 }
    { first = 0 }
    END { if (!found) print "echo no commands under this heading; exit 1" }
  ' "docs/$1.md"
}
