/** Mistakes during the setup show when they are made, and an enrolled host finds its way back after it has missed a new gossip key. */
import { expect } from 'vitest';
import { enroll, init, type JoinTokens, start, waitUntilHealthy } from '../cluster.ts';
import { install } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('enrollment');
const { step } = scenario;
const server = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const web = scenario.host('web-1', { interfaces: { eth0: '10.20.0.21' } });
let tokens: JoinTokens;

step('a service that was started before enroll logs that it is alone', async () => {
  await Promise.all([install(server), install(web)]);
  ({ tokens } = await init(server));
  await start(web);
  await expect.poll(() => web.journal('--unit=rollcall')).toMatch(/alone/);
  expect(await server.journal('--unit=rollcall')).not.toMatch(/alone/);
});

step('enroll then asks for a restart, after which the host joins', async () => {
  expect(await enroll(web, tokens.client)).toContain('sudo systemctl restart rollcall');
  await web.run('sudo systemctl restart rollcall', { user: 'admin' });
  await waitUntilHealthy([server], [web]);
});

step('validate refuses a file that only root can read, as the start of the service does', async () => {
  const validate = () => web.attempt('sudo rollcall validate /etc/rollcall.d', { user: 'admin' });
  await web.write('/etc/rollcall.d/private.yaml', 'node_meta: {rack: a1}\n', '600');
  expect(await validate()).toMatchObject({ exitCode: 1, output: expect.stringContaining('private.yaml') });
  expect((await web.attempt('systemctl restart rollcall')).exitCode).toBe(1);

  await web.run('chgrp rollcall /etc/rollcall.d/private.yaml; chmod 640 /etc/rollcall.d/private.yaml');
  expect(await validate()).toMatchObject({ exitCode: 0 });
  await web.run('systemctl restart rollcall');
  await waitUntilHealthy([server], [web]);
});

step('a host that was off during keyring rotate comes back by itself, with the new key', async () => {
  const keysOf = async (host: typeof web) =>
    JSON.parse(await host.run('rollcall keyring list --format json')).Keys;
  const newKey = await server.run('rollcall keygen');
  await web.shutDown();
  await waitUntilHealthy([server], []);
  await server.run(`sudo rollcall keyring rotate --to '${newKey}'`, { user: 'admin' });
  expect(await keysOf(server)).toEqual({ [newKey]: 1 });

  await web.boot();
  await waitUntilHealthy([server], [web]);
  await expect.poll(() => keysOf(server)).toEqual({ [newKey]: 2 });
});

step('it still has the new key after a loss of power', async () => {
  await web.powerOff();
  await waitUntilHealthy([server], []);
  await web.boot();
  await waitUntilHealthy([server], [web]);
});
