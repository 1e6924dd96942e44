/** DNS while queries are so frequent that not each one goes to a server. */
import { expect, test } from 'vitest';
import type { DnsConfig } from '../../../../agent/config/agent-config.ts';
import { Access } from '../../../../proto/acl/access.ts';
import { Authorizer } from '../../../../proto/acl/authorizer.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { DnsHarness, encodeQuery } from './dns-harness.ts';

const web = 'web.service.consul';

async function startBusy(config: Partial<DnsConfig> = {}, nameOf: (count: number) => string = () => web) {
  const dns = await DnsHarness.create(config);
  dns.instances('web', 3);
  let count = 0;
  /** 200 queries a second. */
  const run = async (durationMs: number) => {
    for (let ms = 0; ms < durationMs; ms += 5) {
      void dns.ask(nameOf(count++));
      await dns.clock.settleFor(5);
    }
  };
  await run(1_000);
  dns.queries.length = 0;
  return { dns, run };
}

test('frequent queries need no reads, and show a failure after 200 ms', async () => {
  const { dns, run } = await startBusy();
  await run(1_000);
  expect(dns.queries).toEqual([]);
  dns.node('web-1', '10.0.0.1', { name: 'web', status: 'critical' });
  await run(200);
  expect((await dns.ask(web)).answers).toHaveLength(2);
  expect(dns.queries).toHaveLength(1);
});

test('frequent queries for many names need no reads, although each name is asked only once a second', async () => {
  const { dns, run } = await startBusy({}, (count) => `other-${count % 200}.service.consul`);
  await run(2_000);
  dns.queries.length = 0;
  await run(2_000);
  expect(dns.queries).toEqual([]);
});

test('when queries become rare, renewals end and each query asks a server', async () => {
  const { dns } = await startBusy();
  await dns.clock.settleFor(3_000);
  const { callServers } = dns;
  let calls = 0;
  dns.callServers = (params) => {
    calls++;
    return callServers(params);
  };
  await dns.ask(web);
  await dns.ask(web);
  await dns.clock.settleFor(3_000);
  expect(calls).toBe(2);
});

test.each([{ allowStale: false }, { maxStaleMs: 0 }])(
  'with %o, each frequent query asks a server',
  async (config) => {
    const { dns, run } = await startBusy(config);
    await run(100);
    expect(dns.queries).toHaveLength(20);
  },
);

test.each(['is silent', 'has no leader'])(
  'a dead host is left out after 500 ms if the server %s',
  async (fault) => {
    const { dns, run } = await startBusy();
    const { callServers } = dns;
    dns.callServers = async (params) =>
      fault === 'is silent' ? new Promise(() => {}) : { ...(await callServers(params)), knownLeader: false };
    dns.members.push({ name: 'web-1', state: 'failed', tags: {} } as never);
    await run(500);
    const asked = dns.ask(web);
    await run(250);
    expect((await asked).answers).toHaveLength(2);
  },
);

test('prepared responses end with a reload, the rights of the token, and the token', async () => {
  const { dns, run } = await startBusy();
  dns.configure({ dns: { ...dns.config.dns, serviceTtl: { web: 7 } } });
  expect((await dns.ask(web)).answers).toContain(`${web} 7 A 10.0.0.1`);
  dns.access = new Access(new Authorizer([], 'deny'), 'id', 'nothing');
  await run(200);
  expect((await dns.ask(web)).rcode).toBe('NXDOMAIN');
  dns.callServers = () => Promise.reject(new ExpectedError('TOKEN_UNKNOWN'));
  await run(200);
  expect((await dns.ask(web)).rcode).toBe('SERVFAIL');
});

test.each(['A', 'SRV'])(
  'a prepared %s response has the same records in any order, and repeats the query',
  async (type) => {
    const { dns, run } = await startBusy();
    dns.node('a-longer-name', '10.0.0.9', { name: 'web' });
    await run(200);
    const first = await dns.ask(web, type);
    const orders = new Set<string>();
    for (let count = 0; count < 200; count++) {
      const { answers, additionals } = await dns.ask(web, type);
      expect([answers.toSorted(), additionals.toSorted()]).toEqual([
        first.answers.toSorted(),
        first.additionals.toSorted(),
      ]);
      orders.add(String(answers));
    }
    expect(orders.size).toBe(24);
    const query = encodeQuery('wEb.Service.consul', type).fill(9, 0, 2);
    const response = Buffer.from((await dns.responder.answer(query, 'udp'))!);
    expect([response.readUInt16BE(), response.subarray(12, query.length)]).toEqual([
      0x909,
      query.subarray(12),
    ]);
  },
);

test('frequent queries for unknown nodes need no reads, find a new node, and fail without servers', async () => {
  const { dns, run } = await startBusy({}, (count) => `x${count}.node.consul`);
  await run(1_000);
  expect((await dns.ask('new.node.consul')).rcode).toBe('NXDOMAIN');
  expect(dns.queries).toEqual([]);
  dns.node('New', '10.0.0.9');
  await run(300);
  expect((await dns.ask('new.node.consul')).answers).toHaveLength(1);
  dns.loseServers();
  await run(200);
  expect((await dns.ask('other.node.consul')).rcode).toBe('SERVFAIL');
});

test.each(['BUSY', 'TOO_MANY_READS', 'TIMEOUT'] as const)(
  '%s is never answered with NXDOMAIN',
  async (code) => {
    const dns = await DnsHarness.create();
    dns.instances('web', 1);
    const names = ['9.0.0.10.in-addr.arpa', 'db.service.consul', 'db-1.node.consul', `v2.${web}`];
    for (const name of names) expect((await dns.ask(name, 'ANY')).rcode).toBe('NXDOMAIN');
    dns.callServers = () => Promise.reject(new ExpectedError(code));
    for (const name of names) expect((await dns.ask(name, 'ANY')).rcode, name).toBe('SERVFAIL');
  },
);
