/** An agent that strangers could join, on a host with its own network. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { Host } from '../launcher/host.ts';
import { canCreateHosts, TestHost } from './terminal/test-host.ts';

const open = `
node_name: old
server: true
bootstrap_expect: 1
advertise_addr: 127.0.0.1
services: [{name: shop, port: 80}]
`;
const refusal = /join on 0.0.0.0:8301.*rollcall init.*trust_network: true/;
const soon = { timeout: 60_000 };

test.runIf(canCreateHosts)('a new agent refuses, and an upgraded one runs with a problem', async () => {
  const host = await TestHost.create();
  const folder = mkdtempSync(`${tmpdir()}/open-network-`);
  const old = new Host('old', folder, { prefix: host.prefix });
  onTestFinished(async () => {
    await Promise.all([old.agent?.kill(), host.stop()]);
    rmSync(folder, { recursive: true });
  });
  const write = (more: string) => writeFileSync(`${folder}/a.yaml`, `data_dir: ${folder}/data${open}${more}`);
  const start = () => old.start(['--config', `${folder}/a.yaml`]);
  const validate = () => old.run('validate', `${folder}/a.yaml`);
  const get = async (path: string) => {
    const script = `fetch('http://127.0.0.1:8500${path}').then((answer) => answer.text()).then(console.log)`;
    return (await host.run([process.execPath, '-e', script])).stdout;
  };
  const critical = () => get('/v1/health/state/critical');
  const expectRefusal = async () => {
    for (const result of [await validate(), `${await start().ended} ${old.log()}`])
      expect([result.split(' ')[0], result]).toEqual(['1', expect.stringMatching(refusal)]);
  };

  write('');
  await expectRefusal();
  expect(existsSync(`${folder}/data`)).toBe(false);

  write('trust_network: true');
  let agent = start();
  await expect.poll(() => get('/v1/health/service/shop?passing'), soon).toContain('shop');
  write('');
  expect(await old.run('reload')).toMatch(refusal);
  await agent.kill('SIGTERM');
  await expectRefusal();

  // The previous release has written the same file without this key.
  const {
    refusesOpenNetwork: _,
    checksum: __,
    ...meta
  } = JSON.parse(readFileSync(`${folder}/data/meta.json`, 'utf8'));
  writeFileSync(`${folder}/data/meta.json`, JSON.stringify(meta));
  expect(await validate()).toMatch(/^0 /);
  agent = start();
  await expect.poll(critical, soon).toMatch(refusal);
  expect(await get('/v1/health/service/shop?passing')).toContain('shop');
  write('trust_network: true');
  expect(await old.run('reload')).toMatch(/^0 /);
  await expect.poll(critical, soon).toBe('[]');
  write('');
  await old.run('reload');
  await expect.poll(critical, soon).toMatch(refusal);
  await agent.kill('SIGTERM');

  write('bind_addr: 127.0.0.1');
  agent = start();
  await expect.poll(critical, soon).toBe('[]');
  await agent.kill('SIGTERM');
  write('');
  await expectRefusal();
});
