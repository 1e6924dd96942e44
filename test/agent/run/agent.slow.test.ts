/** Tests of a whole agent. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { processOwnerId } from '../../../agent/run/daemon/real-host.ts';
import { untilExecuted } from '../../until-executed.ts';
import { AgentHarness } from '../agent-harness.ts';

interface Check {
  readonly Status: string;
  readonly Output: string;
  readonly LastChange: string;
}

async function checks(harness: AgentHarness): Promise<Record<string, Check>> {
  return (await harness.request('GET', '/v1/agent/checks')).json();
}

const base = `
enable_local_script_checks: true
check: {id: door, name: door, args: [/bin/true], interval: 1h}
`;

test('a reload applies changes and lists settings that need a restart', async () => {
  const harness = new AgentHarness();
  harness.write(base);
  await harness.start();
  await expect.poll(async () => (await checks(harness)).door?.Status, { timeout: 10_000 }).toBe('passing');
  const before = (await checks(harness)).door;

  harness.write(`${base}checks: [{id: lamp, name: lamp, ttl: 1m}]\nlog_level: debug\ndatacenter: north\n`);
  const answer = await harness.request('PUT', '/v1/agent/reload');
  expect(answer.json()).toEqual({
    items: [{ item: 'check', id: 'lamp', change: 'added' }],
    live: ['log_level'],
    restart: ['datacenter'],
  });
  expect(await checks(harness)).toMatchObject({ door: before, lamp: { Status: 'critical' } });
});

test('invalid files change nothing, and are reported in the response, in the log and as a check', async () => {
  const harness = new AgentHarness();
  harness.write(base);
  await harness.start();
  harness.write(base.replace('interval', 'intervall'));
  const refused = await harness.request('PUT', '/v1/agent/reload');
  expect(refused.status).toBe(500);
  expect(refused.text).toMatch(/agent\.yaml:3:\d+: error: .*interval/);
  expect(harness.lines.some((line) => line.includes('reload refused'))).toBe(true);
  const broken = await checks(harness);
  expect(Object.keys(broken).sort()).toEqual(['_agent_config', 'door']);
  expect(broken._agent_config).toMatchObject({ Status: 'warning' });
  expect(broken._agent_config!.Output).toContain('agent.yaml:3');

  harness.write(base);
  expect((await harness.request('PUT', '/v1/agent/reload')).json()).toMatchObject({ items: [] });
  expect((await checks(harness))._agent_config).toMatchObject({ Status: 'passing' });
});

test('with auto_reload_config a changed file is applied', async () => {
  const harness = new AgentHarness();
  harness.write(`${base}auto_reload_config: true\n`);
  await harness.start();
  harness.write(`${base}auto_reload_config: true\nchecks: [{id: lamp, name: lamp, ttl: 1m}]\n`);
  await expect.poll(async () => Object.keys(await checks(harness)), { timeout: 15_000 }).toContain('lamp');
});

test('a reload changes the limits for outputs', async () => {
  const harness = new AgentHarness();
  const script = 'check: {id: s, name: s, args: [/bin/echo, hello], interval: 1s}\n';
  harness.write(`enable_local_script_checks: true\n${script}`);
  await harness.start();
  await expect.poll(async () => (await checks(harness)).s?.Output, { timeout: 10_000 }).toContain('hello');
  harness.write(`enable_local_script_checks: true\ndiscard_check_output: true\n${script}`);
  await harness.request('PUT', '/v1/agent/reload');
  await expect.poll(async () => (await checks(harness)).s?.Output, { timeout: 10_000 }).toBe('');
});

test('processes that a crash left behind are killed at the start', async () => {
  const harness = new AgentHarness();
  harness.write(base);
  await harness.start();
  await harness.stop();
  const path = join(harness.folder, 'data');
  const owner = processOwnerId({ path, meta: JSON.parse(readFileSync(join(path, 'meta.json'), 'utf8')) });
  const env = { ROLLCALL_RUN: `${owner}:0123456789ab:1` };
  const orphan = spawn('/bin/sleep', ['100'], { env, stdio: 'ignore', detached: true });
  const ended = once(orphan, 'exit');
  await untilExecuted(orphan);
  await harness.start();
  expect((await ended)[1]).toBe('SIGKILL');
});
