/** An agent that strangers could join, on a host with its own network. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { program } from './agents.ts';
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
  onTestFinished(() => host.stop().then(() => rmSync(folder, { recursive: true })));
  const write = (more: string) => writeFileSync(`${folder}/a.yaml`, `data_dir: ${folder}/data${open}${more}`);
  const rollcall = (...args: string[]) => host.run([process.execPath, program, ...args]);
  const start = () => rollcall('agent', '--config', `${folder}/a.yaml`);
  const validate = () => rollcall('validate', `${folder}/a.yaml`);
  const get = async (path: string) => {
    const script = `fetch('http://127.0.0.1:8500${path}').then((answer) => answer.text()).then(console.log)`;
    return (await host.run([process.execPath, '-e', script])).stdout;
  };
  const critical = () => get('/v1/health/state/critical');
  const expectRefusal = async () => {
    for (const { exitCode, stdout, stderr } of [await validate(), await start()])
      expect([exitCode, stdout + stderr]).toEqual([1, expect.stringMatching(refusal)]);
  };
  const stop = async (agent: ReturnType<typeof start>) => {
    agent.kill();
    await agent;
  };

  write('');
  await expectRefusal();
  expect(existsSync(`${folder}/data`)).toBe(false);

  write('trust_network: true');
  let agent = start();
  await expect.poll(() => get('/v1/health/service/shop?passing'), soon).toContain('shop');
  write('');
  expect((await rollcall('reload')).stderr).toMatch(refusal);
  await stop(agent);
  await expectRefusal();

  // The previous release has written the same file without this key.
  const {
    refusesOpenNetwork: _,
    checksum: __,
    ...meta
  } = JSON.parse(readFileSync(`${folder}/data/meta.json`, 'utf8'));
  writeFileSync(`${folder}/data/meta.json`, JSON.stringify(meta));
  expect((await validate()).exitCode).toBe(0);
  agent = start();
  await expect.poll(critical, soon).toMatch(refusal);
  expect(await get('/v1/health/service/shop?passing')).toContain('shop');
  write('trust_network: true');
  expect((await rollcall('reload')).exitCode).toBe(0);
  await expect.poll(critical, soon).toBe('[]');
  write('');
  await rollcall('reload');
  await expect.poll(critical, soon).toMatch(refusal);
  await stop(agent);

  write('bind_addr: 127.0.0.1');
  agent = start();
  await expect.poll(critical, soon).toBe('[]');
  await stop(agent);
  write('');
  await expectRefusal();
});
