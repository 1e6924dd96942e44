#!/bin/sh
# Alertmanager tells people about the end of an alert that has never fired, if another alert of the same group fires. Alone, such an end is told
# to nobody. So a sender cannot post an end "to be safe", for example for each severity that an alert may have had.
#
# Seen with Debian's prometheus-alertmanager 0.25.0-1+b4:
#   told: disk critical firing, disk warning resolved
# rollcall posts an end only for alerts that Alertmanager has (server/notify/deliver/receivers/alertmanager.ts).
#
# Needs root, Node.js, and Debian 12 (bookworm) in the apt sources.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
chmod 755 "$folder"
cd "$folder"
apt-get -qq download prometheus-alertmanager=0.25.0-1+b4
dpkg -x prometheus-alertmanager_*.deb .
cat > run.cjs <<'SCRIPT'
const { spawn } = require('node:child_process');
const { writeFileSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');

const port = 20000 + Math.floor(Math.random() * 10000);
const api = `http://127.0.0.1:${port}/api/v2/alerts`;
const time = (minutesAgo) => new Date(Date.now() - minutesAgo * 60_000).toISOString();
const alert = (severity, startsAt, endsAt) => ({ labels: { alertname: 'disk', severity }, startsAt, endsAt });

const people = require('node:http').createServer(async (request, response) => {
  let body = '';
  for await (const part of request) body += part;
  response.end();
  const told = JSON.parse(body).alerts.map(({ labels, status }) => `${labels.alertname} ${labels.severity} ${status}`);
  console.log(`told: ${told.sort().join(', ')}`);
  alertmanager.kill();
  process.exit(told.join() === 'disk critical firing,disk warning resolved' ? 0 : 1);
});
let alertmanager;

people.listen(0, '127.0.0.1', async () => {
  const url = `http://127.0.0.1:${people.address().port}/`;
  const receivers = [{ name: 'people', webhook_configs: [{ url }] }];
  writeFileSync('alertmanager.yml', JSON.stringify({ route: { receiver: 'people', group_wait: '1s' }, receivers }));
  const args = ['--config.file=alertmanager.yml', '--storage.path=data', `--web.listen-address=127.0.0.1:${port}`, '--cluster.listen-address='];
  alertmanager = spawn('usr/bin/prometheus-alertmanager', args, { stdio: 'ignore' });
  while (!(await fetch(api).catch(() => null))?.ok) await sleep(100);
  await fetch(api, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify([alert('critical', time(0), time(-10)), alert('warning', time(10), time(0))]),
  });
});
SCRIPT
# Debian's program reads its templates from /usr/share, which this mounts for the program only.
unshare --mount sh -c 'mount -t tmpfs none /usr/share && cp -r usr/share/prometheus /usr/share && exec node run.cjs'
