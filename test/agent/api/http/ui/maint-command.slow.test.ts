/** The maintenance for a command, as DNS, `?passing` and other tokens see it. */
import { Resolver } from 'node:dns/promises';
import { expect, test } from 'vitest';
import { AgentHarness } from '../../../agent-harness.ts';

const root = '11111111-2222-3333-4444-555555555555';
const polling = { timeout: 30_000 };

async function start() {
  const agent = new AgentHarness();
  agent.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}, dns: ${root}}}
services: [{name: db, address: 192.0.2.1, tags: [primary], checks: [{id: db, ttl: 1h, status: passing}, {id: alias, alias_service: disk}]}, {name: disk}]`);
  await agent.start();
  const put = (path: string, body?: object, token = root) =>
    agent.request('PUT', path, body, { 'X-Consul-Token': token });
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${agent.dnsPort}`]);
  /** Waits until DNS and `?passing` give these addresses, and the latter lists no maintenance. */
  const expectAnswer = async (tag: string, addresses: string[]) => {
    const path = `/v1/health/service/db?passing${tag && `&tag=${tag}`}`;
    const answers = async () => {
      const { text } = await agent.request('GET', path, undefined, { 'X-Consul-Token': root });
      const dns = await resolver.resolve4(`${tag && `${tag}.`}db.service.consul`).catch(() => []);
      return [dns, text.match(/192\.0\.2\.\d|_maintenance/g) ?? []];
    };
    await expect.poll(answers, polling).toEqual([addresses, addresses]);
  };
  await expectAnswer('', ['192.0.2.1']);
  return { put, expectAnswer };
}

test("a host's maintenance for a command removes its instance, unless that is the last working answer", async () => {
  const { put, expectAnswer } = await start();
  await put('/v1/catalog/register', {
    Node: 'other',
    Address: '10.0.0.2',
    Service: { Service: 'db', Address: '192.0.2.2' },
  });
  await put('/v1/agent/work/1?command=waiting&for=1h');
  await expectAnswer('', ['192.0.2.2']);
  await expectAnswer('primary', ['192.0.2.1']);
  await put('/v1/agent/check/fail/db');
  await expectAnswer('primary', []);
  await put('/v1/agent/check/pass/db');
  await expectAnswer('primary', ['192.0.2.1']);
  await put('/v1/agent/work/2?command=waiting&for=1h&service=db');
  await expectAnswer('primary', []);
  await put('/v1/agent/work/2?command=cancelled&for=1h&service=db');
  await expectAnswer('primary', ['192.0.2.1']);
  await put('/v1/agent/maintenance?enable=true&for=1h');
  await expectAnswer('primary', []);
});

test('the rights are checked against the stored work', async () => {
  const { put } = await start();
  const { SecretID } = (await put('/v1/acl/token', { ServiceIdentities: [{ ServiceName: 'db' }] })).json<{
    SecretID: string;
  }>();
  await put('/v1/agent/work/1?command=waiting&for=1h');
  for (const service of ['unknown', 'db'])
    expect(
      (await put(`/v1/agent/work/1?command=cancelled&for=1h&service=${service}`, undefined, SecretID)).status,
    ).toBe(403);
  for (const command of ['waiting', 'cancelled'])
    expect(
      (await put(`/v1/agent/work/2?command=${command}&for=1h&service=db`, undefined, SecretID)).status,
    ).toBe(200);
});
