/** Real servers with access control, with and without verified certificates. */
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { until } from '../../../e2e/agents.ts';
import { AgentHarness } from '../../agent-harness.ts';

const management = randomUUID();
const strict = { verify_incoming: true, verify_server_hostname: true };
const pem = (name: string) =>
  fileURLToPath(new URL(`../../../fixtures/rpc-tls/${name}.pem`, import.meta.url));

async function start(certificate: string, rules: object | null, flags: AgentHarness['flags'] = {}) {
  const harness = new AgentHarness();
  const files = { ca_file: pem('ca'), cert_file: pem(certificate), key_file: pem(`${certificate}-key`) };
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: management } };
  harness.flags = flags;
  harness.write(JSON.stringify({ acl, ...(rules && { tls: { internal_rpc: { ...files, ...rules } } }) }));
  await harness.start();
  const request = (method: 'GET' | 'PUT', path: string) =>
    until(path, async () => {
      const answer = await harness.request(method, path, undefined, { 'X-Consul-Token': management });
      return answer.status === 200 ? answer : undefined;
    });
  return { request, log: () => harness.lines.join('\n') };
}

test.each([
  ['verify_incoming and verify_server_hostname', null],
  ['verify_server_hostname', { verify_incoming: true, verify_outgoing: true }],
  ['verify_incoming', { verify_server_hostname: true }],
])('without %s, the start and doctor warn', async (keys, rules) => {
  const { request, log } = await start('server', rules);
  expect(log()).toContain(`Set ${keys} in tls.internal_rpc`);
  expect((await request('PUT', '/v1/agent/doctor')).text).toContain(`Set ${keys} in tls.internal_rpc`);
});

test('a host with a client certificate and server: true gets no Raft traffic, whichever side dials', async () => {
  const server = await start('server', strict);
  expect(server.log()).not.toContain('servers are not verified');
  const [member] = (await server.request('GET', '/v1/agent/members')).json<Array<{ Port: number }>>();
  const flags = { bootstrapExpect: 3, join: [`127.0.0.1:${member!.Port}`] };
  await start('member', strict, { ...flags, node: 'stolen' });
  await until('it is refused', () => server.log().includes('"stolen" says that it is a server'));
  // Autopilot tries the members in the order in which they joined.
  await start('server', strict, { ...flags, node: 'second' });
  await until('a real server is added', () => server.log().includes('added server second'));
  expect(server.log()).not.toContain('added server stolen');
});
