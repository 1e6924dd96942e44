/**
 * Follows the guides to checks, cron jobs, locks and moving from other tools, on a server and a client agent.
 * The tests share one cluster, and run in order.
 */
import { writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, expect, test } from 'vitest';
import { kumaFixture } from '../../agent/config/kuma/fixtures.ts';
import { closeServers, tcpServer } from '../../checks/host/servers.ts';
import { read } from '../../docs/documents.ts';
import { type EnrolledWalkthrough, GuideCluster } from '../../docs/enrolled-walkthrough.ts';
import { HttpServer } from '../../http/server.ts';
import { describeWithPeers } from '../../peers.ts';
import { freePort } from '../../ports.ts';

const guide = (name: string) => `docs/how-to/${name}`;

/**
 * Two checks as the Management API of Healthchecks lists them, without the fields that the guide does not
 * use.
 */
const healthchecks = [
  { slug: 'database-backup', grace: 1200, status: 'up', methods: '', schedule: '15 5 * * *', tz: 'UTC' },
  { slug: 'sync', grace: 600, status: 'up', methods: 'POST', timeout: 3600 },
].map((check) => ({ ...check, desc: '' }));

/** Stands in for every website that the guides name. */
const website = new HttpServer(({ url }) => ({
  body: url === '/api/v3/checks/' ? { checks: healthchecks } : 'Welcome',
}));

async function startCluster(cluster: GuideCluster) {
  const { address: site } = await website.listen();
  const [publicPort, readOnlyPort] = [await freePort(), await freePort()];
  const server = await cluster.init('server-1', {
    'https://blog.example.com': `http://${site}`,
    'https://shop.example.com': `http://${site}`,
    'https://healthchecks.io': `http://${site}`,
    'https://hooks.slack.com': `http://${site}`,
    'blog.example.com:443': site,
    'mail.example.com:25': `127.0.0.1:${await tcpServer((socket) => socket.end('220 mail ESMTP\r\n'))}`,
    // Without `from`, only the server would check the stand-in, whose address is loopback.
    'name: blog\n    checks:': 'name: blog\n    from: {agents: 3}\n    checks:',
    'deb.debian.org': 'localhost',
    '0.0.0.0': '127.0.0.1',
    'server-1:8081': `127.0.0.1:${publicPort}`,
    8081: publicPort,
    8502: readOnlyPort,
    '/opt/uptime-kuma/data/': '',
    SESSION_ID: '00000000-0000-4000-8000-000000000000',
  });
  const web = await cluster.enroll('web-1', 'client', {
    "'JOB_URL'": '"$(cat job.url)"',
    '/usr/lib/rollcall/examples/logs/': '',
  });
  return { server, web, readOnlyPort };
}

/** Follows a guide whose sections are for different hosts. */
async function follow(name: string, ...sections: Array<[EnrolledWalkthrough, string]>): Promise<void> {
  for (const [host, heading] of sections) await host.follow(guide(name), heading);
}

async function monitorCronJob(server: EnrolledWalkthrough, web: EnrolledWalkthrough): Promise<void> {
  await follow('monitor-a-cron-job.md', [server, '1. Define the job']);
  const [path] = /\/v1\/ping\/\S+/.exec(await server.host.run('cron-jobs', 'backup'))!;
  web.save('job.url', `http://127.0.0.1:${web.host.ports.http}${path}`);
  web.save('bin/backup', '#!/bin/sh\necho 12 files saved >&2\n', 0o755);
  await follow('monitor-a-cron-job.md', [web, '2. Let the job report'], [web, '3. See that it worked']);
  expect(await server.host.run('checks', 'backup')).toContain('12 files saved');
  await web.run('! sudo rollcall cron-jobs run backup --url-file /etc/backup.url -- false');
  expect(await server.host.run('checks', 'backup')).toMatch(/critical .*failed with exit code 1/);
  await follow('monitor-a-cron-job.md', [server, 'Use a token instead of the URL']);
  web.save('backup.token', server.host.read('backup.token'));
  await web.run(`rollcall cron-jobs run backup --token-file backup.token -- sh -c 'echo with a token >&2'`);
  expect(await server.host.runInProcess('checks', 'backup')).toMatch(/passing .*with a token/s);
  await follow('monitor-a-cron-job.md', [server, 'Report from a host without an agent']);
  await server.run(
    "rollcall cron-jobs run backup --http-addr server-1:8081 --token-file backup.token -- sh -c 'echo from afar >&2'",
  );
  expect(await server.host.runInProcess('checks', 'backup')).toContain('from afar');
}

async function runNightlyJob(server: EnrolledWalkthrough, web: EnrolledWalkthrough): Promise<void> {
  await follow('use-dns-and-locks.md#run-a-job-on-only-one-host', [server, '1. Create a token and the key']);
  web.save('report.token', server.host.read('report.token'));
  await follow('use-dns-and-locks.md#run-a-job-on-only-one-host', [
    web,
    '2. Install the script on each host',
  ]);
  // A run that fails must not count as the run of this night.
  web.save('bin/make-report', '#!/bin/sh\nexit 3\n', 0o755);
  await web.run('! sudo /usr/local/bin/nightly-report');
  web.save('bin/make-report', '#!/bin/sh\necho run >> runs\n');
  await follow(
    'use-dns-and-locks.md#run-a-job-on-only-one-host',
    [web, '3. See that it worked'],
    [server, 'Find the holder and take its lock'],
  );
  expect(web.host.read('runs')).toBe('run');
}

async function alertOnLogLine(web: EnrolledWalkthrough): Promise<void> {
  web.save('check-log', web.localized(read('examples/logs/check-log')));
  web.save(web.localized('/var/log/shop.log'), 'FATAL: before the first run\n');
  await web.follow(guide('alert-on-a-log-line.md'));
  await web.run('mv /var/log/shop.log /var/log/shop.log.1; touch /var/log/shop.log');
  await web.systemctl('restart');
  expect(await web.host.runInProcess('check', 'run', 'shop-log')).toMatch(/critical.*FATAL: this is a test/s);
  await web.run('rm /etc/rollcall.d/logs.yaml; sudo rollcall reload');
}

/** Keeps a website, a push monitor and Slack, so that no request leaves this machine. */
async function moveFromKuma(server: EnrolledWalkthrough): Promise<void> {
  const path = server.save('kuma.db', '');
  writeFileSync(path, kumaFixture('company'));
  const database = new DatabaseSync(path);
  database.exec(
    server.localized(`DELETE FROM monitor WHERE id NOT IN (1, 26); UPDATE monitor SET url = 'https://shop.example.com';
      DELETE FROM notification WHERE id > 1;
      UPDATE notification SET config = json_set(config, '$.slackwebhookURL', 'https://hooks.slack.com/kuma')`),
  );
  await server.follow(guide('moving-from-uptime-kuma.md')).finally(() => database.close());
}

/**
 * The read-only port must show nodes without a token only after the command that the reference gives for
 * that.
 */
async function openReadOnlyPort(server: EnrolledWalkthrough, port: number): Promise<void> {
  const nodes = async () => (await fetch(`http://127.0.0.1:${port}/v1/catalog/nodes`)).json();
  await expect.poll(nodes).toEqual([]);
  await server.follow('docs/reference/web-page.md', 'The read-only port');
  await expect.poll(nodes).toContainEqual(expect.objectContaining({ Node: 'web-1' }));
}

describeWithPeers('guides to checks', ['curl', 'jq', 'check_disk'], () => {
  const cluster = new GuideCluster();
  let server: EnrolledWalkthrough;
  let web: EnrolledWalkthrough;
  let readOnlyPort: number;
  afterAll(async () => {
    website.close();
    closeServers();
    await cluster.stop();
  });

  // Not `beforeAll`, in which `expect.poll` is not available.
  test('a server and a client agent are set up', async () => {
    ({ server, web, readOnlyPort } = await startCluster(cluster));
    // The restarts in the guides make the server read these files.
    server.save('etc/checks.yaml', read('agent/package/etc/checks.yaml'));
    server.save('etc/read-only.yaml', `ports: {read_only: ${readOnlyPort}}`);
    server.save('keys.json', JSON.stringify([{ key: 'shop/color', flags: 0, value: btoa('blue') }]));
  });

  test('a fleet check runs on the hosts with a role', () =>
    follow(
      'monitor-hosts.md#run-a-check-on-many-hosts',
      [web, '1. Give the hosts a role'],
      [server, '2. Write the checks'],
      [server, '3. Apply the file'],
      [server, '4. See that it worked'],
      [server, 'Change or remove a check'],
    ));

  test.each([
    'test-checks.md',
    'monitor-a-website-or-device.md',
    'show-uptime-and-metrics.md#publish-a-status-page',
    'monitor-hosts.md#start-with-the-basic-checks',
  ])('%s works on a server', (name) => server.follow(guide(name)));

  test('an application reports its own health', () =>
    server.follow(guide('report-health-from-an-application.md')));

  test('a line in a log raises an alert that outlasts a restart', () => alertOnLogLine(web));

  test('the nightly job runs once', () => runNightlyJob(server, web));

  test('a cron job reports its success and its failure', () => monitorCronJob(server, web));

  test.each([
    'monitor-hosts.md#adjust-the-checks-of-disks-and-units',
    'monitor-containers-and-programs.md#run-a-script-or-a-nagios-plugin',
    'monitor-containers-and-programs.md#monitor-containers',
  ])('%s works on a client host', (name) => web.follow(guide(name)));

  test.each([
    'show-uptime-and-metrics.md#collect-metrics-with-prometheus',
    'moving-from-gatus.md',
    'moving-from-nagios.md',
    'moving-from-healthchecks.md',
    'moving-from-serf.md',
  ])('%s works on a server', (name) => server.follow(guide(name)));

  test('the probes of blackbox_exporter become targets', () =>
    follow('moving-from-blackbox-exporter-and-monit.md', [server, 'From blackbox_exporter']));

  test('a database of Uptime Kuma is converted and applied', () => moveFromKuma(server));

  test('the read-only port shows the nodes once the anonymous token may read them', () =>
    openReadOnlyPort(server, readOnlyPort));
});
