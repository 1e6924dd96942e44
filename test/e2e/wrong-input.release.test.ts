/** Errors at the start of an agent: a one-line message and a non-zero exit code. */
import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { freePort } from '../ports.ts';
import { run, type TestAgent, TestFleet, until } from './agents.ts';

let fleet: TestFleet;

beforeEach(async () => {
  fleet = await TestFleet.create();
});

afterEach(() => fleet.stop());

interface Member {
  readonly Name: string;
  readonly Status: number;
}

async function expectStartError(agent: TestAgent, ...parts: Array<string | RegExp>): Promise<void> {
  const exitCode = await agent.process.ended;
  const text = agent.process.lines.join('\n');
  expect(exitCode, text).toBeGreaterThan(0);
  for (const part of parts) expect(text).toMatch(part);
  expect(text, 'no stack trace').not.toMatch(/^\s+at /m);
}

test.each(['http', 'serf', 'server'] as const)(
  'an agent does not start if the %s port is in use',
  async (port) => {
    const holder = createServer();
    const taken = await new Promise<number>((resolve) => {
      holder.listen(0, '127.0.0.1', () => resolve((holder.address() as { port: number }).port));
    });
    try {
      const agent = await fleet.start('late', ['--server', '--bootstrap-expect', '1'], { [port]: taken });
      await expectStartError(agent, `127.0.0.1:${taken}`, /in use/);
    } finally {
      holder.close();
    }
  },
);

test('an agent does not start if data_dir is a file', async () => {
  const path = join(fleet.folder, 'not-a-folder');
  await writeFile(path, '');
  const agent = await fleet.start('stuck', ['--data-dir', join(path, 'data')]);
  await expectStartError(agent, 'not-a-folder', /data/);
});

test('an agent does not start if data_dir is in use by another process', async () => {
  const first = await fleet.start('first', ['--server', '--bootstrap-expect', '1']);
  await until('the first agent runs', () => first.get('/v1/agent/self'));
  const second = await fleet.start('second', ['--data-dir', first.folder]);
  await expectStartError(second, first.folder, /in use/, String(first.process.pid));
});

test('an agent does not start with a bind address of another host', async () => {
  const path = join(fleet.folder, 'open.yaml');
  await writeFile(path, 'trust_network: true');
  const agent = await fleet.start('nowhere', ['--bind', '203.0.113.7', '--config', path]);
  await expectStartError(agent, '203.0.113.7', /address/);
});

test('an agent does not start with invalid YAML', async () => {
  const path = join(fleet.folder, 'broken.yaml');
  await mkdir(fleet.folder, { recursive: true });
  await writeFile(path, 'node_name: "web\nserver: [');
  const agent = await fleet.start('broken', ['--config', path]);
  await expectStartError(agent, 'broken.yaml:');
});

test('validate prints line, column, key and a suggestion for every error', async () => {
  const path = join(fleet.folder, 'typos.yaml');
  await mkdir(fleet.folder, { recursive: true });
  await writeFile(path, 'node_nam: web\nports:\n  htpp: 8500\nserver: maybe\n');
  const { exitCode, lines } = await run('validate', path);
  const text = lines.join('\n');
  expect(exitCode).toBe(1);
  expect(text).toMatch(/typos\.yaml:1:1.*node_nam.*node_name/);
  expect(text).toMatch(/typos\.yaml:3:3.*htpp.*http/);
  expect(text).toMatch(/typos\.yaml:4:9.*server/);
});

test('an agent does not start if another member has its name', async () => {
  const first = await fleet.start('web', ['--server', '--bootstrap-expect', '1']);
  await until('the first agent runs', () => first.get('/v1/agent/self'));
  const other = await fleet.start('web', ['--data-dir', join(fleet.folder, 'other'), '--join', first.gossip]);
  await expectStartError(other, /web/, /name/);
  expect(first.process.running).toBe(true);
});

test('an agent can be restarted immediately after SIGKILL', async () => {
  const [server] = await fleet.startServers(1);
  const web = await fleet.start('web', ['--join', server!.gossip]);
  await until('web is a member', async () => (await alive(server!)).includes('web'));
  await web.process.kill();
  web.restart();
  await until('web answers again and is alive', async () => {
    return (await web.get('/v1/agent/self')) !== undefined && (await alive(server!)).includes('web');
  });
  expect(web.process.running).toBe(true);
});

test('an agent retries to join and logs each attempt', async () => {
  const port = await freePort();
  const agent = await fleet.start('agent', ['--join', `127.0.0.1:${port}`]);
  await until('the retry is visible', () =>
    agent.process.lines.some((line) => line.includes(`127.0.0.1:${port}`) && /retry|again/i.test(line)),
  );
  expect(agent.process.running).toBe(true);
});

test('random bytes on the gossip port are dropped and counted', async () => {
  const agent = await fleet.start('calm', ['--server', '--bootstrap-expect', '1']);
  await until('the agent runs', () => agent.get('/v1/agent/self'));
  const socket = createSocket('udp4');
  try {
    for (let sent = 0; sent < 50; sent++) socket.send(randomBytes(64), agent.ports.serf, '127.0.0.1');
    await until('the packets are counted', async () => {
      const info = await agent.get<{ Gossip: Record<string, number> }>('/v1/agent/info');
      const rejected = Object.entries(info?.Gossip ?? {}).filter(([name]) => name.startsWith('rejected_'));
      return rejected.reduce((sum, [, count]) => sum + count, 0) >= 40;
    });
  } finally {
    socket.close();
  }
  expect(agent.process.running).toBe(true);
});

test('a command without a reachable agent prints one line and has a non-zero exit code', async () => {
  const port = await freePort();
  const { exitCode, lines } = await run('members', '--http-addr', `http://127.0.0.1:${port}`);
  expect(exitCode).toBeGreaterThan(0);
  expect(lines).toHaveLength(1);
  expect(lines[0]).toContain(`127.0.0.1:${port}`);
});

async function alive(agent: TestAgent): Promise<string[]> {
  const members = (await agent.get<Member[]>('/v1/agent/members')) ?? [];
  return members.filter((member) => member.Status === 1).map((member) => member.Name);
}
