/** Root writes and tries checks on a client host, and the default checks find a frozen service there. */
import { expect } from 'vitest';
import { checksOf, enroll, get, init, waitUntilHealthy } from '../cluster.ts';
import { install } from '../packages.ts';
import { Webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('own-checks');
const { step, router } = scenario;
const server = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const web = scenario.host('web-1', { interfaces: { eth0: '10.20.0.21' } });
const webhook = new Webhook();

const sudo = (command: string) => web.run(`sudo rollcall ${command} 2>&1 || true`, { user: 'admin' });
const shop = (keys = '') =>
  `services: [{name: shop, check: {http: "http://127.0.0.1:8080/", interval: 3s${keys}}}]\n`;

step('a server and a client host', async () => {
  await Promise.all([install(server), install(web)]);
  await webhook.start(router, [server]);
  await enroll(web, (await init(server)).tokens.client);
  await waitUntilHealthy([server], [web]);
  for (const [unit, port] of Object.entries({ shop: 8080, wiki: 8081 })) {
    await web.run(`systemd-run --unit=${unit} --working-directory=/srv python3 -m http.server ${port}`);
    await expect.poll(() => web.run(`curl --fail --silent http://127.0.0.1:${port}/`)).toContain('html');
  }
});

step('doctor and check run tell of a forgotten reload, and root can run the check of a service', async () => {
  const changed = /shop\.yaml has changed since/;
  await web.write('/etc/rollcall.d/shop.yaml', shop());
  expect(await sudo('check run shop')).toMatch(changed);
  expect(await sudo('doctor')).toMatch(changed);
  await sudo('reload');
  expect(await sudo('check run shop')).toMatch(/^service:shop: passing/);
  expect(await sudo('doctor')).not.toMatch(changed);
});

step('the agent starts although a check cannot read its secret, and that is told at once', async () => {
  await web.write('/etc/shop-token', 'hunter2-hunter2', '600');
  await web.write('/etc/rollcall.d/shop.yaml', shop(`, header: {X-Token: ["\${file:/etc/shop-token}"]}`));
  for (const command of ['reload', 'validate /etc/rollcall.d'])
    expect(await sudo(command)).toMatch(/error: .*cannot be read/);
  await web.run('systemctl restart rollcall');
  await expect.poll(() => webhook.heard).toEqual(['firing web-1 service:shop']);
  expect(await checksOf(server, 'web-1')).toMatchObject({
    'service:shop': 'warning',
    'host-disks': 'passing',
  });
  expect(await sudo('doctor')).toContain('The check service:shop is not run');

  // The agent notices by itself that the file has become readable.
  await web.run(/`(sudo chgrp [^`]+)`/.exec(webhook.texts[0]!)![1]!, { user: 'admin' });
  await expect.poll(() => checksOf(server, 'web-1')).toMatchObject({ 'service:shop': 'passing' });
  await expect.poll(() => webhook.heard.slice(1)).toEqual(['resolved web-1 service:shop']);
});

step('the default checks name the port and the unit of a frozen service that has no check', async () => {
  await web.run('systemctl kill --signal=STOP wiki');
  await web.run('for client in 1 2 3; do curl --silent --max-time 1 http://127.0.0.1:8081/ || true; done');
  const result = async () =>
    (await get<Record<string, object>>(web, '/v1/agent/checks'))['host-listeners:8081'];
  await expect.poll(result, { timeout: 180_000 }).toMatchObject({
    Status: 'warning',
    Output: expect.stringContaining('3 connections wait at port 8081 (wiki.service)'),
  });
  await web.run('systemctl kill --signal=CONT wiki');
  await expect.poll(result).toBeUndefined();
});

step('what the unit of a repair has started survives SIGKILL for that unit', async () => {
  const check = '{id: app, http: "http://127.0.0.1:8082/", interval: 1s, start_period: 0s}';
  await web.write('/etc/rollcall.d/app.yaml', `checks: [${check}]\n`);
  const command = '[Service]\nEnvironment="COMMAND=python3 -m http.server --directory /srv 8082"\n';
  await web.write('/etc/systemd/system/rollcall-repair@app.service.d/command.conf', command);
  await web.run('rollcall reload; systemctl daemon-reload; systemctl start rollcall-repair@app');
  const page = () => web.run('curl --fail --silent http://127.0.0.1:8082/');
  await expect.poll(page).toContain('html');
  await web.run('systemctl kill --signal=KILL rollcall-repair@app; systemctl stop rollcall-repair@app');
  expect(await page()).toContain('html');
});
