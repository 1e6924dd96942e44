/**
 * An agent and a website in their own network namespace. The checks of an editor cannot reach loopback, and a
 * test must not listen on another address of this machine.
 *
 * Unix sockets connect the namespace with the test. A veth pair would add an address to this machine, which
 * the agents and browsers of other tests would notice.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe } from 'vitest';
import { type Answer, HttpServer } from '../../http/server.ts';
import { Host } from '../../launcher/host.ts';
import { describeWithPeers } from '../../peers.ts';
import { freePort } from '../../ports.ts';
import { until } from '../agents.ts';
import { canCreateHosts, TestHost } from '../terminal/test-host.ts';
import { relay } from './relay.ts';

const relayMain = fileURLToPath(new URL('relay-main.ts', import.meta.url));
const website = { host: '10.99.0.1', port: 8080 };

/** Only the agent can reach this address. */
export const websiteAddress = `${website.host}:${website.port}`;
export const managementToken = '11111111-2222-3333-4444-555555555555';

/** As `describeWithPeers`. In CI, a machine that forbids namespaces fails the tests. */
export function describeWithNamespace(title: string, programs: readonly string[], suite: () => void): void {
  if (canCreateHosts || process.env.ROLLCALL_REQUIRE_PEERS)
    describeWithPeers(title, ['ip', ...programs], suite);
  else describe.skip(`${title} (needs root or user namespaces)`, suite);
}

/** Runs `server-1` with ACLs during the current suite. The fields are set before the suite's later hooks run. */
export function useIsolatedAgent(serveWebsite: Answer) {
  const agent = { folder: '', port: 0, url: '', log: () => '' };
  let host: TestHost;

  beforeAll(async () => {
    host = await TestHost.create();
    agent.folder = await mkdtemp(join(tmpdir(), 'rollcall-e2e-'));
    agent.port = await freePort();
    agent.url = `http://127.0.0.1:${agent.port}`;
    return async () => {
      await host.stop();
      await rm(agent.folder, { recursive: true, force: true });
    };
  });

  beforeAll(async () => {
    const api = { host: '127.0.0.1', port: agent.port };
    const apiSocket = { path: join(agent.folder, 'api') };
    const websiteSocket = { path: join(agent.folder, 'website') };
    await host.shell(`ip address add ${website.host}/32 dev lo`);
    void host.run([
      process.execPath,
      relayMain,
      JSON.stringify([
        [website, websiteSocket],
        [apiSocket, api],
      ]),
    ]);
    const server = await new HttpServer(serveWebsite).listen(websiteSocket);
    const apiRelay = await relay(api, apiSocket);
    return () => {
      server.close();
      apiRelay.close();
    };
  });

  beforeAll(async () => {
    const file = join(agent.folder, 'acl.yaml');
    await writeFile(
      file,
      `acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${managementToken}}}`,
    );
    const server = new Host('server-1', agent.folder, { bind: '127.0.0.1', prefix: host.prefix });
    const flags = [
      '--config',
      file,
      '--data-dir',
      join(agent.folder, 'data'),
      '--http-port',
      `${agent.port}`,
    ];
    const running = server.start(['--dev', ...server.networkFlags, ...flags]);
    agent.log = server.log;
    await until('the token works', async () => {
      if (!running.running) throw new Error(`the agent has exited: ${server.log()}`);
      return fetch(`${agent.url}/v1/acl/token/self?token=${managementToken}`).then(
        ({ ok }) => ok,
        () => false,
      );
    });
    return () => running.kill();
  });

  return agent;
}
