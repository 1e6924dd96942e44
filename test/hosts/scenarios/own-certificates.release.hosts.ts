/**
 * An operator sets up a cluster by hand, as docs/how-to/set-up-a-cluster-by-hand.md#use-your-own-certificates
 * describes it. The server is installed from the tarball, and the client agent from the RPM package.
 */
import { expect } from 'vitest';
import { agentPid, leaderName, waitUntilHealthy } from '../cluster.ts';
import { run } from '../commands.ts';
import { follow } from '../documents.ts';
import { install } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('own-certificates');
const { step } = scenario;
const server = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const client = scenario.host('web-1', { interfaces: { eth0: '10.20.0.21' } });
const guide = 'docs/how-to/set-up-a-cluster-by-hand.md#use-your-own-certificates';

step('the tarball and the RPM package install without internet access', async () => {
  await Promise.all([install(server, 'tarball'), install(client, 'rpm')]);
  await client.run('rpm --verify --nodeps rollcall');
  for (const host of [server, client]) await host.run('echo 10.20.0.11 server-1.example >>/etc/hosts');
});

step('the guide leads to a cluster in which doctor finds nothing critical', async () => {
  await follow(server, guide, 'Keys');
  await run(['bash', '-c', `cp -p ${server.disk}/home/admin/*.{key,pem} ${client.disk}/home/admin`]);
  await follow(server, guide, 'Servers');
  // The guide is for three servers.
  await server.run("sed -i 's/bootstrap_expect: 3/bootstrap_expect: 1/' /etc/rollcall.d/server.yaml");
  await follow(server, guide, 'All hosts');
  await follow(client, guide, 'Client agents');
  await follow(client, guide, 'All hosts');
  await waitUntilHealthy([server], [client]);
  for (const host of [server, client]) await host.run('rollcall doctor', { user: 'admin' });
});

step('after the recovery from a lost quorum, the server accepts writes from the client agent', async () => {
  const recovery = 'docs/how-to/repair-the-servers.md#recover-from-a-lost-quorum';
  await follow(server, recovery, '2. Find the server with the newest log');
  await follow(server, recovery, '3. Make that server the only server');
  await expect.poll(() => leaderName(client)).toBe(server.name);
  await waitUntilHealthy([server], [client]);
  await client.run('rollcall silence add --node "db-*" --for 1h --reason test');
});

step('installing the tarball again restarts the service', async () => {
  const pid = await agentPid(server);
  await server.run('rm -r /home/admin/rollcall-*/');
  await install(server, 'tarball');
  await waitUntilHealthy([server], [client]);
  expect(await agentPid(server)).not.toBe(pid);
});

step('removing either of them stops the agent, and keeps the configuration and the data', async () => {
  await client.run('rpm --erase rollcall');
  await server.run('/usr/lib/rollcall/install --remove');
  for (const host of [server, client]) {
    expect((await host.attempt('pgrep --uid rollcall')).exitCode, host.name).toBe(1);
    expect((await host.attempt('command -v rollcall')).exitCode, host.name).toBe(1);
    await host.run('grep retry_join /etc/rollcall.d/agent.yaml*; ls /var/lib/rollcall/meta.json');
  }
});
