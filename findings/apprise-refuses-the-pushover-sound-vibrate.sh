#!/bin/sh
# Debian's Apprise refuses a whole Pushover URL, and so sends nothing, if the sound is `vibrate`. Uptime Kuma offers that sound, and
# Apprise 1.9.9 accepts it.
#
# Seen with Apprise 1.2.0 of Debian 12: exit code 0 with `siren`, and 3 with `vibrate`.
# rollcall replaces that sound when it converts a notification (agent/config/kuma/receivers.ts).
#
# Needs Debian 12 with python3-click, python3-markdown, python3-requests-oauthlib and python3-yaml. It sends no message.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
apt-get download -qq apprise=1.2.0-1
dpkg-deb --extract apprise_*.deb .
try() {
  PYTHONPATH=usr/lib/python3/dist-packages usr/bin/apprise --dry-run -v -b test "pover://inventeduser@inventedtoken?sound=$1" >&2 && echo 0 || echo $?
}
siren=$(try siren)
vibrate=$(try vibrate)
echo "exit code with siren: $siren, with vibrate: $vibrate"
[ "$siren" = 0 ] && [ "$vibrate" = 3 ]
