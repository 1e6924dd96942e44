#!/bin/sh
# Alertmanager lets the end of an earlier alert end the alert that is firing now, if both have the same labels. So a sender that repeats a lost
# "resolved" after the check has failed again hides the new failure: Alertmanager tells people that it is over.
#
# Seen with Debian's prometheus-alertmanager 0.25.0-1+b4. The second alert starts 30 minutes after the end of the first one:
#   firing before the late end: 1, after it: 0
# rollcall asks for the current alert before it posts an end (server/notify/deliver/receivers/alertmanager.ts).
#
# Needs root, Node.js, and Debian 12 (bookworm) in the apt sources.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
chmod 755 "$folder"
cd "$folder"
apt-get -qq download prometheus-alertmanager=0.25.0-1+b4
dpkg -x prometheus-alertmanager_*.deb .
cat > alertmanager.yml <<'CONFIG'
route: {receiver: nobody}
receivers: [{name: nobody}]
CONFIG
cat > run.cjs <<'SCRIPT'
const { spawn } = require('node:child_process');
const { setTimeout: sleep } = require('node:timers/promises');

const port = 20000 + Math.floor(Math.random() * 10000);
const api = `http://127.0.0.1:${port}/api/v2/alerts`;
const args = ['--config.file=alertmanager.yml', '--storage.path=data', `--web.listen-address=127.0.0.1:${port}`, '--cluster.listen-address='];
const alertmanager = spawn('usr/bin/prometheus-alertmanager', args, { stdio: 'ignore' });
const minute = 60_000;
const time = (minutesAgo) => new Date(Date.now() - minutesAgo * minute).toISOString();

async function post(startsAt, endsAt) {
  const alert = { labels: { alertname: 'disk', node: 'web-1' }, startsAt, endsAt };
  const { status } = await fetch(api, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify([alert]),
  });
  if (status !== 200) throw new Error(`status ${status}`);
}
const firing = async () => (await (await fetch(api)).json()).length;

(async () => {
  while (!(await fetch(api).catch(() => null))?.ok) await sleep(100);
  await post(time(10), time(-10));
  const before = await firing();
  await post(time(60), time(40));
  const after = await firing();
  console.log(`firing before the late end: ${before}, after it: ${after}`);
  alertmanager.kill();
  process.exit(before === 1 && after === 0 ? 0 : 1);
})();
SCRIPT
# Debian's program reads its templates from /usr/share, which this mounts for the program only.
unshare --mount sh -c 'mount -t tmpfs none /usr/share && cp -r usr/share/prometheus /usr/share && exec node run.cjs'
