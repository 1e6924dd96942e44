/**
 * An operator follows the upgrade guide while the cluster is under load: from the previous release to this version, back, up again, and
 * the finalization.
 */
import { afterAll, expect } from 'vitest';
import type { Diagnosis } from '../../../agent/doctor/finding.ts';
import { enroll, failuresIn, get, init, leaderName, put, waitUntilHealthy } from '../cluster.ts';
import type { Outcome } from '../commands.ts';
import { documentedCommand, follow } from '../documents.ts';
import type { Host } from '../host.ts';
import { Load } from '../load.ts';
import {
  copyPackage,
  currentRelease as current,
  install,
  previousRelease,
  type Release,
} from '../packages.ts';
import { Subscriber, Webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('upgrade');
const { step, router } = scenario;
const server1 = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const server2 = scenario.host('server-2', { interfaces: { eth0: '10.20.0.12' } });
const server3 = scenario.host('server-3', { interfaces: { eth0: '10.20.0.13' } });
const web = scenario.host('web-1', { interfaces: { eth0: '10.20.0.21' } });
const servers = [server1, server2, server3];
const webhook = new Webhook();
const subscriber = new Subscriber(web);
const previous = previousRelease();
const upgradeGuide = 'docs/how-to/upgrade.md';
let load: Load | undefined;
afterAll(() => load?.stop());

step('the previous release makes a cluster', async () => {
  await Promise.all([...servers, web].map((host) => install(host, 'deb', previous)));
  await webhook.start(router, servers);
  const { tokens } = await init(server1);
  for (const host of [server2, server3]) await enroll(host, tokens.server);
  await enroll(web, tokens.client);
  await waitUntilHealthy(servers, [web]);
  await subscriber.start(server1);
  load = new Load([...servers, web]);
});

step('while a new server leads old ones, the upgrade cannot be finalized', async () => {
  await follow(server1, upgradeGuide, 'Prepare');
  await installOnServer(server1, current, 'Upgrade the servers');
  await lead(server1);

  const versions = `${previous.version} on server-2, server-3, web-1; ${current.version} on server-1`;
  const members = await byGuide(server1, 'Upgrade the client agents', /^sudo rollcall members/);
  expect(members.output).toContain(versions);
  expect(members.output).toContain('The upgrade is not finalized');
  const { Findings }: Diagnosis = JSON.parse((await put(server3, '/v1/agent/doctor')).output);
  expect(Findings.filter(({ Subject }) => Subject === 'versions')).toMatchObject([
    { Status: 'warning', Message: expect.stringContaining(versions) },
    { Status: 'warning', Message: expect.stringContaining('not finalized') },
  ]);
  expect(await finalize()).toMatchObject({
    exitCode: 1,
    output: expect.stringContaining(`server-2 runs rollcall ${previous.version}, server-3 runs`),
  });
});

step('all hosts are upgraded', async () => {
  for (const server of [server2, server3]) await installOnServer(server, current, 'Upgrade the servers');
  await installByGuide(web, current, 'Upgrade the servers');
  await waitUntilHealthy(servers, [web]);
  await expect.poll(() => get(server1, '/v1/status/upgrade')).toHaveProperty('FinalizesInMs');
});

step('all hosts go back', async () => {
  await installByGuide(web, previous, 'Go back');
  for (const server of servers) await installOnServer(server, previous, 'Go back');
  await waitUntilHealthy(servers, [web]);
  await expect.poll(() => get(server1, '/v1/status/upgrade')).toEqual({ Finalized: true });
});

step('the servers are upgraded again, and the upgrade is finalized', async () => {
  for (const server of servers) await installOnServer(server, current, 'Upgrade the servers');
  expect(await finalize()).toMatchObject({ exitCode: 0, output: expect.stringContaining('is finalized') });
  await waitUntilHealthy(servers, [web]);
});

step('no event is lost or doubled, and nobody was paged', async () => {
  expect(failuresIn(await load!.stopAndVerify(servers, subscriber))).toEqual([]);
  expect(webhook.heard).toEqual([]);
});

/** Runs the command under a heading of the upgrade guide that matches the pattern. */
function byGuide(host: Host, heading: string, pattern: RegExp): Promise<Outcome> {
  return host.attempt(documentedCommand(upgradeGuide, heading, pattern), { user: 'admin' });
}

/** Installs a release with the command under this heading. */
async function installByGuide(host: Host, release: Release, heading: string): Promise<void> {
  await copyPackage(host, release);
  expect(await byGuide(host, heading, /^sudo dpkg/)).toMatchObject({ exitCode: 0 });
  await expect.poll(() => get(host, '/v1/agent/info')).toMatchObject({ Version: release.version });
}

/** Installs a release on a server, and then waits exactly as the guide says. */
async function installOnServer(server: Host, release: Release, heading: string): Promise<void> {
  await installByGuide(server, release, heading);
  const states = async () => {
    const { output } = await byGuide(server, 'Upgrade the servers', /^sudo rollcall operator raft/);
    return output.match(/leader|follower|Warning/g)?.sort();
  };
  await expect.poll(states).toEqual(['follower', 'follower', 'leader']);
}

function finalize(): Promise<Outcome> {
  return byGuide(server2, 'Finalize', /^sudo rollcall operator/);
}

async function lead(server: Host): Promise<void> {
  await expect
    .poll(async () => {
      await server.attempt(`rollcall operator raft transfer-leader ${server.name}`);
      return leaderName(server);
    })
    .toBe(server.name);
}
