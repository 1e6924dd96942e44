/**
 * An operator follows the README on five hosts, and does routine work that must page nobody. Then a service
 * fails and a host loses power, and a webhook and a subscriber hear of each exactly once. Each host that
 * returns says why it was gone. At the end, all servers are lost, and a backup brings the cluster back on a
 * new host.
 */
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect } from 'vitest';
import { serveBlog } from '../blog.ts';
import {
  agentPid,
  aliveMembers,
  checksOf,
  enroll,
  eventLog,
  failuresIn,
  get,
  init,
  type JoinTokens,
  leaderName,
  runFromReadme,
  start,
  waitUntilHealthy,
} from '../cluster.ts';
import { documentedBlock, documentedCommand, follow } from '../documents.ts';
import type { Host } from '../host.ts';
import { install } from '../packages.ts';
import { forSubscriber, Subscriber, Webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('readme');
const { step, router } = scenario;

// A rented host: its only private address is that of Docker.
const server1 = scenario.host('server-1', {
  interfaces: { eth0: '203.0.113.10' },
  bridges: { docker0: '172.17.0.1/16' },
});
const server2 = scenario.host('server-2', { interfaces: { eth0: '10.20.0.12' } });
const server3 = scenario.host('server-3', { interfaces: { eth0: '10.20.0.13' } });
const newServer = scenario.host('server-4', { interfaces: { eth0: '10.20.0.14' } });
const web = scenario.host('web-1', { interfaces: { eth0: '10.20.0.21' } });
// The other hosts reach it only through a tunnel with an MTU of 1,280.
const branch = scenario.host('branch-1', { interfaces: { eth0: '192.168.1.50', wg0: '100.64.0.50' } });

const servers = [server1, server2, server3];
const clients = [web, branch];
const hosts = [...servers, ...clients];
const webhook = new Webhook();
const subscriber = new Subscriber(web);
let tokens: JoinTokens;

step('the Debian package installs without internet access, and does not start the service', async () => {
  await Promise.all(hosts.map((host) => install(host)));
  for (const host of hosts)
    expect((await host.attempt('systemctl is-active rollcall')).stdout).toBe('inactive');
});

step('init and enroll make a cluster in which each host has an address that the others reach', async () => {
  await webhook.start(router, servers);
  ({ tokens } = await init(server1));
  for (const host of [server2, server3]) await enroll(host, tokens.server);
  for (const host of clients) await enroll(host, tokens.client);
  await waitUntilHealthy(servers, clients);
  expect(await aliveMembers(web)).toEqual({
    'server-1': '203.0.113.10',
    'server-2': '10.20.0.12',
    'server-3': '10.20.0.13',
    'web-1': '10.20.0.21',
    'branch-1': '100.64.0.50',
  });
  await subscriber.start(server1);
});

step('after apply, every host checks its disk, and the blog passes', async () => {
  await serveBlog(router, [...hosts, newServer]);
  const fleet = documentedBlock('README.md', 'Set up a secure cluster', 'yaml apply');
  await server1.write('/home/admin/fleet.yaml', fleet);
  await runFromReadme(server1, /^sudo rollcall apply fleet/);
  for (const { name } of hosts)
    await expect.poll(() => checksOf(server1, name)).toMatchObject({ 'root-disk': 'passing' });
  await expect.poll(() => checksOf(server1, 'blog')).toMatchObject({ home: 'passing' });
  expect(await server1.run('rollcall cron-jobs')).toContain('backup');
});

step('a user without rights reports a job from a client host, with an empty environment', async () => {
  const token = await server1.run('rollcall acl token create --cron-job backup --secret-file -');
  const job = `env -i PATH=/opt /usr/bin/rollcall cron-jobs run backup --token ${token} -- /bin/sh -c 'echo 12 files >&2'`;
  expect(await web.run(`${job} 2>&1`, { user: 'admin' })).toBe('12 files');
  expect(await server1.run('rollcall checks backup')).toMatch(/passing .*succeeded after .*12 files/s);
});

step('the check of the shop in the README passes while the shop runs', async () => {
  // With --collect, systemd forgets the unit when it fails, so the check of all units does not report it as
  // well.
  await web.run('systemd-run --collect --unit=shop --working-directory=/srv python3 -m http.server 8080');
  await expect.poll(() => web.run('curl --fail --silent http://127.0.0.1:8080/')).toContain('html');
  await web.write(
    '/etc/rollcall.d/shop.yaml',
    documentedBlock('README.md', 'Set up a secure cluster', 'yaml'),
  );
  await web.run('sudo rollcall reload', { user: 'admin' });
  await expect.poll(() => checksOf(server1, web.name)).toMatchObject({ 'service:shop': 'passing' });
});

step('doctor finds nothing critical on a server and on the host behind the tunnel', async () => {
  for (const host of [server1, branch]) await host.run('sudo rollcall doctor', { user: 'admin' });
});

step('the leader and a client agent come back by themselves after a reboot', async () => {
  const name = await leaderName(server1);
  for (const host of [servers.find((server) => server.name === name)!, branch]) {
    await host.reboot();
    await waitUntilHealthy(servers, clients);
  }
  await expect
    .poll(() => lastReturnOf(branch))
    .toMatchObject({ Kind: 'node.joined', Evidence: { Absence: 'host_rebooted' } });
  expect(await server1.run(`rollcall why ${branch.name}`)).toContain('the host has rebooted');
});

step('installing the package again restarts the service, and keeps the event log', async () => {
  const before = { pid: await agentPid(server2), events: await eventLog(server2) };
  // apt would skip a version that is installed.
  const command = documentedCommand('docs/how-to/upgrade.md', 'Upgrade the servers', /^sudo dpkg/);
  await server2.run(command, { user: 'admin' });
  await waitUntilHealthy(servers, clients);
  expect(await agentPid(server2)).not.toBe(before.pid);
  expect((await eventLog(server2)).slice(0, before.events.length)).toEqual(before.events);
});

step(
  'removing the package stops the agent, and after a new installation the host is still enrolled',
  async () => {
    await branch.run('dpkg --remove rollcall');
    expect((await branch.attempt('pgrep --uid rollcall')).exitCode).toBe(1);
    expect((await branch.attempt('command -v rollcall')).exitCode).toBe(1);
    await waitUntilHealthy(servers, [web]);

    await install(branch);
    await start(branch);
    await waitUntilHealthy(servers, clients);
    await expect
      .poll(() => lastReturnOf(branch))
      .toMatchObject({ Kind: 'node.joined', Evidence: { Absence: 'agent_restarted' } });
  },
);

step('purging the package deletes the data and the user, and the host can enroll anew', async () => {
  await branch.run('dpkg --purge rollcall');
  expect((await branch.attempt('id rollcall')).exitCode).toBe(1);
  for (const path of ['/var/lib/rollcall', '/usr/lib/rollcall', '/etc/rollcall.d/checks.yaml'])
    expect((await branch.attempt(`test -e ${path}`)).exitCode, path).toBe(1);

  await waitUntilHealthy(servers, [web]);
  await server1.run(`rollcall force-leave ${branch.name}`);
  await install(branch);
  await enroll(branch, await server1.run('rollcall join-token create'));
  await waitUntilHealthy(servers, clients);
});

step('so far, nobody has heard of a failure', async () => {
  expect(failuresIn(await eventsOfSubscriber())).toEqual([]);
  expect(webhook.heard).toEqual([]);
});

step('the webhook and the subscriber hear that the service has failed', async () => {
  await web.run('systemctl kill --signal=KILL shop');
  await expect.poll(() => webhook.heard).toContain('firing web-1 service:shop');
  expect(failuresIn(await eventsOfSubscriber())).toContain('check.changed web-1 service:shop critical');
});

step('they hear that a host has lost power', async () => {
  await branch.powerOff();
  await expect.poll(() => webhook.heard).toContain('firing branch-1');
  expect(failuresIn(await eventsOfSubscriber())).toContain('node.failed branch-1 failed');
});

// The notifications of an incident arrive in order, so a repeated one would come before that of the recovery.
step('after both have recovered, each failure was told exactly once, and nothing else', async () => {
  await branch.boot();
  await expect.poll(() => webhook.heard).toContain('resolved branch-1');
  await web.run('systemd-run --collect --unit=shop --working-directory=/srv python3 -m http.server 8080');
  await expect.poll(() => webhook.heard).toContain('resolved web-1 service:shop');
  await waitUntilHealthy(servers, clients);

  expect(webhook.heard).toEqual([
    'firing web-1 service:shop',
    'firing branch-1',
    'resolved branch-1',
    'resolved web-1 service:shop',
  ]);
  expect(failuresIn(await eventsOfSubscriber())).toEqual([
    'check.changed web-1 service:shop critical',
    'node.failed branch-1 failed',
  ]);
});

step(
  'the host that lost power says so in the event log, in rollcall why and in the notification',
  async () => {
    const { Kind, Evidence, Output } = (await lastReturnOf(branch))!;
    expect([Kind, Evidence]).toEqual([
      'node.recovered',
      { Absence: 'host_crashed', AbsentMs: expect.any(Number) },
    ]);
    expect(Output).toMatch(/^Gone for .*: the host lost power or crashed/);
    expect(await server1.run(`rollcall why ${branch.name}`)).toContain(Output);
    expect(webhook.texts[webhook.heard.indexOf('resolved branch-1')]).toContain(Output);
  },
);

step('an agent that was killed learns the signal from systemd', async () => {
  await web.run('systemctl kill --kill-whom=main --signal=KILL rollcall');
  await expect
    .poll(() => lastReturnOf(web))
    .toMatchObject({
      Kind: 'node.recovered',
      Output: expect.stringContaining('killed by the signal SIGKILL'),
      Evidence: { Absence: 'agent_killed', Signal: 'SIGKILL' },
    });
});

step(
  'after the loss of all servers, a backup brings back the clients, the subscribers and the webhook',
  async () => {
    const guide = 'docs/how-to/back-up-and-restore.md';
    await waitUntilHealthy(servers, clients);
    await expect.poll(() => webhook.heard.at(-1)).toMatch(/^resolved/);
    const scriptGuide = 'docs/how-to/subscribe-to-failures.md#run-a-script-for-every-failure';
    const asAdmin = { user: 'admin' } as const;
    await server1.write('/home/admin/tickets.sh', documentedBlock(scriptGuide, 'Write the script', 'bash'));
    await server1.run(
      documentedBlock(scriptGuide, 'Start it on a server', 'sh').replaceAll('pager', 'tickets'),
      asAdmin,
    );
    await expect
      .poll(() => get(server1, '/v1/events/cursors'))
      .toContainEqual(expect.objectContaining({ Name: 'tickets', Taken: true }));
    const identity = await generateX25519Identity();
    await server1.write('/etc/rollcall-backup.pub', await identityToRecipient(identity), '644');
    await follow(server1, guide, 'Write a backup');
    const backup = await server1.run('base64 /var/backups/rollcall/first.backup');
    await Promise.all(servers.map((server) => server.powerOff()));
    const heardBefore = webhook.heard.length;

    await install(newServer);
    await newServer.write('/root/rollcall-backup.key', identity, '600');
    await newServer.write('/root/backup.base64', backup);
    await newServer.run('base64 --decode /root/backup.base64 >/root/rollcall.backup');
    const restore = documentedCommand(
      guide,
      'Restore after the loss of all servers',
      /^sudo rollcall restore/,
    );
    const output = await newServer.run(`${restore} --allow-outside-writes`, asAdmin);
    expect(output).toMatch(/cursors are not in the backup.*\n\n {2}pager\n\n/);
    expect(output).not.toContain('lacks');
    for (const command of output.match(/sudo systemctl .*/g)!) await newServer.run(command, asAdmin);
    await waitUntilHealthy([newServer], clients);

    await web.run('systemctl kill --signal=KILL shop');
    await expect.poll(() => webhook.heard.slice(heardBefore)).toEqual(['firing web-1 service:shop']);
    await expect
      .poll(() => newServer.run('cat /var/lib/rollcall-subscribers/events.ndjson || true'))
      .toMatch(/alert\.opened.*service:shop/);
    const afterGap = async () => {
      const records = await subscriber.events();
      const gap = records.findIndex((record) => 'Gap' in record);
      return gap === -1 ? [] : failuresIn(records.slice(gap + 1));
    };
    await expect.poll(afterGap).toEqual(['check.changed web-1 service:shop critical']);
  },
);

step('the tunnel has dropped no packet', async () => {
  expect((await router.tunnelPackets()).dropped).toBe(0);
});

/** Resolves with the newest event in which the host became alive. */
async function lastReturnOf({ name }: Host) {
  return (await eventLog(server1)).findLast(({ Node, To }) => Node === name && To === 'alive');
}

/** Waits until the subscriber has got the whole log, with each event once and in order. */
async function eventsOfSubscriber() {
  const log = await eventLog(server1);
  await expect.poll(async () => (await subscriber.events()).length).toBeGreaterThanOrEqual(log.length);
  const events = await subscriber.events();
  expect(events.slice(0, log.length)).toEqual(forSubscriber(log));
  return events;
}
