/** One story through three guides: a change is reviewed, a service is repaired while the server is dead, and explained. */
import { existsSync, rmSync } from 'node:fs';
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
  afterAll(async () => {
    nginx.close();
    await cluster.stop();
  });

  test('a change is reviewed, tried on a canary, and taken back', async () => {
    const { port } = await nginx.listen();
    server = await cluster.init('server-1');
    web = await cluster.enroll('web-1', 'client', {
      8080: port,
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
});
