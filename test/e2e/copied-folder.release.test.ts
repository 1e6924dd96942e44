/** Agents that start with a copy of another agent's data directory, such as from a golden image. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type TestAgent, TestFleet } from './agents.ts';

let fleet: TestFleet;

beforeEach(async () => {
  fleet = await TestFleet.create();
});

afterEach(() => fleet.stop());

async function copyFolder(from: TestAgent, name: string): Promise<void> {
  // A running agent could rename a temporary file after `cp` has listed it.
  await cp(from.folder, join(fleet.folder, name), {
    recursive: true,
    filter: (path) => !path.endsWith('.tmp'),
  });
}

interface Member {
  readonly Name: string;
  readonly Tags: { readonly id: string };
}

test('copied agents and servers get new node ids, and only the original server votes', async () => {
  const server = await fleet.start('server-1', ['--server', '--bootstrap-expect', '1']);
  const web = await fleet.start('web-1', ['--join', server.gossip]);
  const nodes = () => server.get<Array<{ Node: string; CheckID: string }>>('/v1/health/state/any');
  const hasCheck = async (node: string) =>
    (await nodes())?.some(({ Node, CheckID }) => Node === node && CheckID === 'door');
  await fleet.until('the agent answers', () => web.get('/v1/agent/self'));
  await web.fetch('PUT', '/v1/agent/check/register', { Name: 'door', TTL: '10m' });
  await fleet.until('the check is in the catalog', () => hasCheck('web-1'));

  await copyFolder(web, 'web-2');
  await copyFolder(server, 'server-2');
  await fleet.start('web-2', ['--join', server.gossip]);
  await fleet.start('server-2', ['--server', '--bootstrap-expect', '1', '--join', server.gossip]);
  await fleet.until('the check of the copy is in the catalog', () => hasCheck('web-2'));
  expect(await hasCheck('web-1')).toBe(true);

  const peers = () =>
    server.get<{ Servers: Array<{ Node: string; Voter: boolean }> }>('/v1/operator/raft/configuration');
  const { Servers } = await fleet.until('the copied server has joined', async () => {
    const found = await peers();
    return (
      found?.Servers.length === 2 && found.Servers.every(({ Node }) => Node.startsWith('server')) && found
    );
  });
  const voters = Servers.filter(({ Voter }) => Voter).map(({ Node }) => Node);
  expect(voters).toEqual(['server-1']);
  const members = (await server.get<Member[]>('/v1/agent/members')) ?? [];
  expect(new Set(members.map(({ Tags }) => Tags.id)).size).toBe(4);
  for (const original of [server, web]) {
    expect(original.process.lines.join('\n')).toMatch(/has a copy of the data directory/);
  }
});

test('a copy with the same node name exits with an error, and the original gets a critical check', async () => {
  const server = await fleet.start('server-1', ['--server', '--bootstrap-expect', '1']);
  const web = await fleet.start('web-1', ['--join', server.gossip]);
  await fleet.until('the agent is connected', async () =>
    web.process.lines.some((line) => line.includes('connected to server')),
  );
  await copyFolder(web, 'copy');
  const copy = await fleet.start('copy', ['--join', server.gossip, '--node', 'web-1']);
  await copy.process.ended;
  expect(copy.process.lines.at(-1)).toMatch(/the node name web-1 is in use by .*choose another node_name/);
  await fleet.until('the check is critical', async () => {
    const critical = await server.get<Array<{ Node: string; CheckID: string }>>('/v1/health/state/critical');
    return critical?.some(({ Node, CheckID }) => Node === 'web-1' && CheckID === '_agent_name_conflict');
  });
});
