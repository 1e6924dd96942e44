/**
 * Follows the guides to setting up, operating and repairing a cluster. Most tests share one cluster of three
 * servers and a client agent, and run in order. The guides that remove hosts come last.
 */
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { type EnrolledWalkthrough, GuideCluster } from '../../docs/enrolled-walkthrough.ts';
import { Walkthrough } from '../../docs/walkthrough.ts';
import type { Ports } from '../../launcher/host.ts';
import { describeWithPeers } from '../../peers.ts';
import { freePort } from '../../ports.ts';
import { freePorts, TestFleet } from '../agents.ts';
import { poisonBug } from '../raft/poison-bug.ts';

/** Returns a function that follows sections of a how-to page, in the given order, on one host. */
function howTo(name: string) {
  return async (host: Walkthrough, ...headings: string[]) => {
    for (const heading of headings) await host.follow(`docs/how-to/${name}`, heading);
  };
}

describeWithPeers('the guides to operating a cluster', ['curl', 'dig'], () => {
  const cluster = new GuideCluster();
  let server: EnrolledWalkthrough;
  let server2: EnrolledWalkthrough;
  let server3: EnrolledWalkthrough;
  let web: EnrolledWalkthrough;
  afterAll(() => cluster.stop());

  /**
   * Stands for the blocks with `rollcall enroll TOKEN`, because the hosts of this test need their own ports
   * and folders.
   */
  async function enrollAgain(guide: EnrolledWalkthrough, role: 'client' | 'server') {
    expect(await guide.host.enroll(server.host, role)).toMatch(/^0 /);
    await guide.systemctl('start');
  }

  async function waitForThreeVoters() {
    const peers = () => server.host.runInProcess('operator', 'raft', 'list-peers');
    await expect.poll(peers).toMatch(/^0 (.*(leader|follower) +true){3}/s);
  }

  test('three servers and a client agent form a cluster', async () => {
    server = await cluster.init('server-1', {
      8080: await freePort(),
      8501: await freePort(),
      '0.0.0.0': '127.0.0.1',
      'revoke ID': `revoke "$(sudo rollcall join-token list | awk 'NR == 2 { print $1 }')"`,
      PUBLIC_ID: `"$(sudo rollcall acl token list | grep -B 1 'Description: *shop' | awk 'NR == 1 { print $2 }')"`,
    });
    [server2, server3, web] = await Promise.all([
      cluster.enroll('server-2', 'server'),
      cluster.enroll('server-3', 'server'),
      cluster.enroll('web-1', 'client', { '10.0.1.1': `"127.0.0.1:${server.host.ports.serf}"` }),
    ]);
    await waitForThreeVoters();
  });

  test('the tutorial shows the members, a failure and the recovery', async () => {
    const tutorial = 'docs/tutorials/first-secure-cluster.md';
    await server.follow(tutorial, '5. See the members');
    web.host.agent!.signal('SIGSTOP');
    await server.follow(tutorial, '7. See the failure');
    web.host.agent!.signal('SIGCONT');
    await server.follow(tutorial, '9. See the recovery');
  });

  test.each([
    'set-up-a-cluster.md#prepare-a-cluster-for-production',
    'when-something-fails.md',
    'give-access.md#create-tokens',
    'protect-against-a-stolen-host.md#rotate-the-gossip-key',
  ])('%s works on a server', (name) => server.follow(`docs/how-to/${name}`));

  test('a client host finds its service with DNS', () =>
    web.follow('docs/how-to/use-dns-and-locks.md#find-services-with-dns'));

  test('a token from a server allows a command that the client host was refused', async () => {
    const follow = howTo('give-access.md#use-a-token-on-a-client-host');
    await follow(web, '1. Find out which right is missing');
    await follow(server, '2. Create the token on a server');
    web.save('deploy.token', server.host.read('deploy.token'));
    await follow(web, '3. Store the token on the client host', '4. Use the token');
  });

  test.each([
    'give-access.md#give-a-colleague-read-only-access',
    'serve-over-https.md#let-the-agent-serve-https',
  ])('%s opens a port that serves the catalog', async (name) => {
    await server.follow(`docs/how-to/${name}`);
    await waitForThreeVoters();
  });

  test('a stolen host is locked out, and can be enrolled again afterwards', async () => {
    const lockOut = howTo('protect-against-a-stolen-host.md#lock-out-a-stolen-host');
    await lockOut(server, '2. Revoke its certificate and its tokens');
    await lockOut(server, '3. Revoke the join tokens that the host knew');
    await web.host.agent!.kill();
    await lockOut(server, '4. Replace the gossip key');

    const bringBack = howTo('manage-hosts.md#bring-a-host-back');
    await bringBack(web, 'Find the cause', 'Delete the identity of a host');
    await bringBack(server, 'Enroll the host again');
    await enrollAgain(web, 'client');
    await bringBack(server, 'See that the host is back');
    await bringBack(web, 'If all servers have new addresses');
  });

  test('the services of a host are limited', () =>
    server.follow('docs/how-to/protect-against-a-stolen-host.md#limit-the-services-of-a-host'));

  test('a running host and a host that is down are removed', async () => {
    const follow = howTo('manage-hosts.md#add-and-remove-hosts');
    await follow(server, 'Create a join token', 'See that the host has joined');
    await follow(server, 'List and revoke join tokens');
    const web2 = await cluster.enroll('web-2');
    await web2.host.agent!.kill();
    await follow(web, 'Remove a host that is running');
    await follow(server, 'Remove a host that is down');
    await expect.poll(() => server.host.runInProcess('problems')).toContain('3 of 3 hosts alive');
  });

  test('a server is replaced', async () => {
    const follow = howTo('repair-the-servers.md#replace-a-server');
    await follow(server3, '1. Stop the old server');
    await follow(server, '2. Remove the old server');
    await follow(server3, '3. Prepare the new machine');
    await enrollAgain(server3, 'server');
    await follow(server, '5. See that the new server votes');
  });

  test('the last server recovers from the loss of the other two', async () => {
    await Promise.all([server2.host.agent!.kill(), server3.host.agent!.kill()]);
    await server.follow('docs/how-to/repair-the-servers.md#recover-from-a-lost-quorum');
  });
});

describeWithPeers('the guides that need a cluster of their own', ['curl'], () => {
  test('a server that stops at a Raft log entry runs again after the entry is skipped', async () => {
    const cluster = new GuideCluster();
    onTestFinished(() => {
      vi.unstubAllEnvs();
      return cluster.stop();
    });
    const server = await cluster.init('server-1', { 5120: '"$(cat index)"' });
    const { host } = server;
    await server.systemctl('stop');
    vi.stubEnv('NODE_OPTIONS', `--require "${server.save('bug.cjs', poisonBug)}"`);
    server.save('etc/poison.yaml', 'checks: [{id: poison, name: poison, ttl: 1h}]');
    await host.start().ended;
    server.save('index', /cannot apply Raft log entry (\d+)/.exec(host.log())![1]!);
    await howTo('repair-the-servers.md#skip-a-raft-log-entry')(
      server,
      '3. Skip the entry',
      '4. See that the cluster works',
    );
  });

  test('two agents on one machine form a cluster without root', async () => {
    const fleet = await TestFleet.create();
    const [first, second] = [await freePorts(), await freePorts()];
    const flagsOf = (ports: Ports) =>
      Object.entries(ports)
        .map(([kind, port]) => `--${kind}-port ${port}`)
        .join(' ');
    const user = new Walkthrough(fleet.folder, first, {
      '--node s1': `--node s1 ${flagsOf(first)}`,
      '--node web': `--node web ${flagsOf(second)} --wait 60s`,
      '--http-addr 127.0.0.2': `--http-addr 127.0.0.2:${second.http}`,
      // `output-1` has what the first block of commands has printed.
      'enroll TOKEN': `enroll "$(grep -o 'rollcall1-client-.*' output-1)"`,
    });
    onTestFinished(() => {
      user.stop();
      return fleet.stop();
    });
    await user.follow('docs/how-to/set-up-a-cluster.md#try-a-cluster-on-one-machine');
  });
});
