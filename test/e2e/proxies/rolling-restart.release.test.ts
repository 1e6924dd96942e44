/** Three servers are restarted as `systemctl restart` does it, with remote agents behind the guide's nginx. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { documentedBlock } from '../../hosts/documents.ts';
import { describeWithPeers } from '../../peers.ts';
import { freePort } from '../../ports.ts';
import { type EnrolledHost, EnrolledHosts } from '../enrolled-hosts.ts';
import { serviceNotifications } from '../service-notifications.ts';
import { nginxWith, startProxy } from './programs.ts';

async function start(host: EnrolledHost): Promise<void> {
  const { env, isReady } = serviceNotifications(`${host.home}/systemd`);
  host.start(undefined, env);
  await expect.poll(isReady).toBe(true);
}

describeWithPeers('behind nginx', ['nginx'], () => {
  test('agents move before their server stops, and a restarted server is healthy when it is ready', async () => {
    const hosts = new EnrolledHosts();
    onTestFinished(() => hosts.stop());
    const first = await hosts.add('s1');
    const servers = [first, await hosts.add('s2'), await hosts.add('s3')];
    const [till, web] = [await hosts.add('till'), await hosts.add('web')];
    const proxyPort = await freePort();
    const guide = 'docs/how-to/remote-agents-behind-a-proxy.md';
    let site = documentedBlock(guide, 'nginx', 'nginx').replace(/ ssl\b|ssl_certificate.*/g, '');
    for (const server of servers) {
      const setUp =
        server === first ? first.runInProcess('init', ...first.flags) : server.enroll(first, 'server');
      expect(await setUp).toMatch(/^0 /);
      const port = await freePort();
      site = site.replace(/10\.0\.0\.\d:8443/, `127.0.0.1:${port}`);
      const remote = { advertise_url: `http://127.0.0.1:${proxyPort}` };
      writeFileSync(`${server.home}/etc/remote.json`, JSON.stringify({ ports: { remote: port }, remote }));
      await start(server);
    }
    const proxy = startProxy({ name: 'nginx', prepare: nginxWith(site) }, first.home, proxyPort, 0);
    onTestFinished(async () => void (await proxy.end('SIGTERM')));
    expect(await web.enroll(first)).toMatch(/^0 /);
    expect(await till.enroll(first, 'remote')).toMatch(/^0 /);
    await Promise.all([till, web].map(start));
    for (const { log } of [till, web]) await expect.poll(log).toContain('connected to server');
    const failureTolerance = async () => {
      const headers = { 'X-Consul-Token': first.read('etc/operator.token') };
      const url = `http://127.0.0.1:${first.ports.http}/v1/operator/autopilot/health`;
      return JSON.parse(await (await fetch(url, { headers })).text()).FailureTolerance;
    };
    await expect.poll(failureTolerance).toBe(1);

    // The very first connection can reach a server that has not applied the enrollment yet.
    const startLength = till.log().length;
    let moves = 0;
    for (const server of servers) {
      await server.agent!.stop();
      const [, moved = 0, asked = 0] =
        /(\d+) of (\d+) agents have moved to other servers$/m.exec(server.log()) ?? [];
      expect([await server.agent!.ended, moved], server.log()).toEqual([0, asked]);
      moves += Number(moved);
      await start(server);
      expect(await failureTolerance()).toBe(1);
    }
    expect(moves).toBeGreaterThanOrEqual(2);
    expect(till.log().slice(startLength)).not.toContain('cannot connect');
    const events = await first.runInProcess('events', '--after', '0', '--format', 'json');
    expect(events).toContain('node.left');
    expect(events).not.toContain('node.failed');
  });
});
