import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { loadConfig } from '../../agent/config/load.ts';
import { examineReachability } from '../../agent/run/doctor/reachability.ts';
import { Host } from '../launcher/host.ts';
import { freePort } from '../ports.ts';

test('an agent that starts while doctor listens on its ports waits for them', async () => {
  const folder = mkdtempSync(`${tmpdir()}/port-lock-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = `${folder}/agent.json`;
  const ports = { serf_lan: await freePort(), http: await freePort(), dns: -1 };
  writeFileSync(
    file,
    JSON.stringify({ node_name: 'web', data_dir: `${folder}/data`, bind_addr: '127.0.0.1', ports }),
  );
  const { config } = await loadConfig({ paths: [file], flags: {} });

  // The ports stay open while doctor waits for this server, which never answers.
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const servers = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const examined = examineReachability({
    config: config!,
    keys: [],
    token: undefined,
    servers,
    isAgentRunning: false,
  });
  const [connection] = await once(server, 'connection');

  const host = new Host('web', folder);
  const agent = host.start(['--config', file]);
  onTestFinished(() => agent.kill());
  await expect.poll(host.log).toMatch(/waiting for another process|agent web started/);
  connection.destroy();
  await examined;
  await expect.poll(host.log).toContain('agent web started');
});
