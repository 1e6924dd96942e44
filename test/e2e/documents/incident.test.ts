/**
 * One story through four guides: a change is reviewed, a service is repaired while the server is dead, the incident is
 * explained, and the entries of a monitrc move to the same host.
 */
import { once } from 'node:events';
import { existsSync, rmSync, utimesSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { type EnrolledWalkthrough, GuideCluster } from '../../docs/enrolled-walkthrough.ts';
import { HttpServer } from '../../http/server.ts';
import { describeWithPeers } from '../../peers.ts';

const repairGuide = 'docs/how-to/restart-a-failed-service.md';

describeWithPeers('guides to an incident', ['curl'], () => {
  const cluster = new GuideCluster();
  let server: EnrolledWalkthrough;
  let web: EnrolledWalkthrough;
  /** nginx works while this file exists. */
  let pidFile = '';
  const nginx = new HttpServer(() => ({ status: existsSync(pidFile) ? 200 : 503 }));
  let redisAnswer = '+PONG';
  const redis = createServer((socket) =>
    socket
      .on('error', () => {})
      .on('data', (data) => socket.end(`${data}` === 'PING\r\n' ? `${redisAnswer}\r\n` : '')),
  );
  afterAll(async () => {
    nginx.close();
    redis.close();
    await cluster.stop();
  });

  test('a change is reviewed, tried on a canary, and taken back', async () => {
    const { port } = await nginx.listen();
    await once(redis.listen(0, '127.0.0.1'), 'listening');
    server = await cluster.init('server-1');
    web = await cluster.enroll('web-1', 'client', {
      8080: port,
      6379: (redis.address() as AddressInfo).port,
      'interval: 30s': 'interval: 1s',
      'interval: 5s, start_period: 10s': 'interval: 1s, start_period: 1s',
      'systemctl restart nginx': 'start-nginx',
    });
    server.save('.gitconfig', '[user]\nname = Ada\nemail = ada@example.com\n');
    await server.follow('docs/how-to/change-checks-through-git.md');
  });

  test('a service is repaired without a server, and the timeline has that in its place', async () => {
    pidFile = web.save('nginx.pid', '');
    web.save('bin/start-nginx', `#!/bin/sh\n[ -e broken ] || touch ${pidFile}\n`, 0o755);
    await web.follow(repairGuide, '1. Give the service a check');
    await web.follow(repairGuide, '2. Start the repair');
    await expect.poll(() => server.host.runInProcess('checks', 'nginx')).toContain('passing');
    const since = new Date().toISOString();
    await server.host.agent!.kill();
    rmSync(pidFile);
    await expect.poll(() => existsSync(pidFile)).toBe(true);
    // The log may leave out an absence of less than 8 seconds.
    await sleep(10_000);
    const until = new Date().toISOString();
    await server.systemctl('start');
    await server.follow(repairGuide, '3. See that it worked');
    const timeline = await server.host.runInProcess('events', '--since', since, '--until', until);
    expect(timeline).toMatch(/→ critical.*repair\.started/s);
    expect(timeline).toMatch(/→ critical +\(reported \d+ s late\)/);
    expect(timeline).not.toContain('leader.elected');
  });

  test('the receivers hear that the repair has given up, and the incident is explained', async () => {
    web.save('broken', '');
    rmSync(pidFile);
    await expect.poll(() => server.host.runInProcess('problems')).toContain('nginx');
    await server.follow('docs/how-to/explain-an-incident.md');
    await expect
      .poll(() => server.host.runInProcess('events', '--kind', 'alert.opened'), { interval: 1_000 })
      .toContain('The repair has given up');
  });

  test('the entries of a monitrc become checks that find the same faults', async () => {
    web.save('nginx.pid', '');
    web.save('bin/check-queue', '#!/bin/sh\necho no job waits\n', 0o755);
    const dump = web.save('backups/shop.sql', '');
    await web.follow(
      'docs/how-to/moving-from-blackbox-exporter-and-monit.md#from-monit',
      '1. Write the checks',
    );
    const statuses = async () => {
      const lines = (await web.host.runInProcess('checks', '--local')).split('\n');
      const lineOf = (id: string) => lines.find((line) => line.split(/\s+/).includes(id));
      return ['redis-server', 'shop', 'dump', 'queue'].map(
        (id) => lineOf(id)?.match(/passing|critical/)?.[0],
      );
    };
    await web.run('sudo rollcall check run queue');
    await expect.poll(statuses).toEqual(['passing', 'passing', 'passing', 'passing']);
    redisAnswer = '-LOADING';
    rmSync(pidFile);
    utimesSync(dump, 0, new Date(Date.now() - 27 * 3_600_000));
    await expect.poll(statuses).toEqual(['critical', 'critical', 'critical', 'passing']);
  });
});
