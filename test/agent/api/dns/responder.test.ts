import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
import { addRemote, remoteIdentityOf } from '../../../server/leader/liveness/remote-fixtures.ts';
import { DnsHarness, encodeQuery, readResponse } from './dns-harness.ts';

const soa = 'consul 0 SOA ns.consul hostmaster.consul 1767225600 3600 600 86400 0';

test('a node has its address, and its metadata as text', async () => {
  const dns = await DnsHarness.create({ nodeTtl: 10 });
  dns.node('web-1', '10.0.0.1', null, { rack: 'r1', 'rfc1035-note': 'x'.repeat(300) });
  const texts = [
    'web-1.node.consul 10 TXT rack=r1',
    `web-1.node.consul 10 TXT ${'x'.repeat(255)}|${'x'.repeat(45)}`,
  ];
  expect(await dns.ask('web-1.node.consul')).toMatchObject({
    rcode: 'NOERROR',
    answers: ['web-1.node.consul 10 A 10.0.0.1'],
    additionals: texts,
  });
  expect((await dns.ask('web-1.node.dc1.consul', 'TXT')).answers).toHaveLength(2);
  expect((await dns.ask('WEB-1.Node.Consul')).answers).toHaveLength(1);
});

test('an existing name without records of this type is not answered with NXDOMAIN, which would hide its other records', async () => {
  const dns = await DnsHarness.create({ nodeMetaTxt: false });
  dns.node('web-1', '10.0.0.1', { name: 'web' });
  for (const name of ['web-1.node.consul', 'web.service.consul', 'service.consul', 'consul']) {
    expect(await dns.ask(name, 'AAAA')).toMatchObject({ rcode: 'NOERROR', answers: [], authorities: [soa] });
  }
});

test('a site is in no answer', async () => {
  const dns = await DnsHarness.create();
  addRemote(dns.fsmHarness, remoteIdentityOf('till-1'), 'lisbon');
  expect(dns.fsmHarness.fsm.state.catalog.node('lisbon')?.state).toBe('alive');
  expect(await dns.ask('lisbon.node.consul', 'TXT')).toMatchObject({ rcode: 'NXDOMAIN', answers: [] });
});

test('an unknown name is an NXDOMAIN with an SOA record, which limits the time that resolvers keep it', async () => {
  const dns = await DnsHarness.create({ soa: { refresh: 1, retry: 2, expire: 3, minTtl: 60 } });
  for (const name of ['x.node.consul', 'x.service.consul', 'x.service.dc2.consul', 'x.query.consul']) {
    expect(await dns.ask(name)).toMatchObject({
      rcode: 'NXDOMAIN',
      authorities: ['consul 60 SOA ns.consul hostmaster.consul 1767225600 1 2 3 60'],
    });
  }
});

test('critical instances are left out, and with only_passing those with a warning too', async () => {
  const dns = await DnsHarness.create();
  dns.node('a', '10.0.0.1', { name: 'web' });
  dns.node('b', '10.0.0.2', { name: 'web', status: 'warning' });
  dns.node('c', '10.0.0.3', { name: 'web', status: 'critical' });
  const answers = async () => [...(await dns.ask('web.service.consul')).answers].sort();
  expect(await answers()).toEqual(['web.service.consul 0 A 10.0.0.1', 'web.service.consul 0 A 10.0.0.2']);
  const strict = await DnsHarness.create({ onlyPassing: true });
  strict.node('b', '10.0.0.2', { name: 'web', status: 'warning' });
  expect(await strict.ask('web.service.consul')).toMatchObject({ rcode: 'NXDOMAIN' });
});

test('tags select instances, also in the form of RFC 2782', async () => {
  const dns = await DnsHarness.create();
  dns.node('a', '10.0.0.1', { name: 'web', tags: ['V1'] });
  dns.node('b', '10.0.0.2', { name: 'web', tags: ['v2'] });
  expect((await dns.ask('v1.web.service.consul')).answers).toEqual(['v1.web.service.consul 0 A 10.0.0.1']);
  expect((await dns.ask('_web._v2.service.consul', 'SRV')).answers).toEqual([
    '_web._v2.service.consul 0 SRV 1 256 80 b.node.dc1.consul',
  ]);
  expect((await dns.ask('_web._tcp.service.consul', 'SRV')).answers).toHaveLength(2);
  expect((await dns.ask('v3.web.service.consul')).rcode).toBe('NXDOMAIN');
});

test('SRV targets have their addresses in the same answer', async () => {
  const dns = await DnsHarness.create();
  const srv = async (name: string) => {
    const { answers, additionals } = await dns.ask(`${name}.service.consul`, 'SRV');
    return [...answers, ...additionals].map((text) => text.replace(`${name}.service.consul 0 SRV `, ''));
  };
  dns.node('n', '10.0.0.1', { name: 'own', address: '203.0.113.92' });
  dns.node('n', '10.0.0.1', { name: 'six', address: '2001:db8::66' });
  dns.node('n', '10.0.0.1', { name: 'named', address: 'svc.example.test.' });
  expect(await srv('own')).toEqual([
    '1 256 80 cb00715c.addr.dc1.consul',
    'cb00715c.addr.dc1.consul 0 A 203.0.113.92',
  ]);
  const hex = '20010db8000000000000000000000066.addr.dc1.consul';
  expect(await srv('six')).toEqual([`1 256 80 ${hex}`, `${hex} 0 AAAA 2001:db8::66`]);
  expect(await srv('named')).toEqual(['1 256 80 svc.example.test']);
  expect((await dns.ask(hex, 'AAAA')).answers).toEqual([`${hex} 0 AAAA 2001:db8::66`]);
  expect((await dns.ask('named.service.consul')).answers).toEqual([
    'named.service.consul 0 CNAME svc.example.test',
  ]);
});

test('a CNAME to a name of the catalog is followed, and always comes before the addresses', async () => {
  const dns = await DnsHarness.create();
  dns.node('db-1', '10.0.0.1', { name: 'db', address: 'db-1.node.consul' });
  dns.node('n', '10.0.0.2', { name: 'sql', address: 'db.service.consul.' });
  for (let round = 0; round < 10; round++) {
    expect((await dns.ask('sql.service.consul')).answers).toEqual([
      'sql.service.consul 0 CNAME db.service.consul',
      'db.service.consul 0 CNAME db-1.node.consul',
      'db-1.node.consul 0 A 10.0.0.1',
    ]);
  }
});

test('a loop of CNAME records ends, and a service with its own name as address has the address of its node', async () => {
  const dns = await DnsHarness.create();
  dns.node('n', '10.0.0.1', { name: 'a', address: 'b.service.consul' });
  dns.node('n', '10.0.0.1', { name: 'b', address: 'a.service.consul' });
  dns.node('n', '10.0.0.1', { name: 'own', address: 'own.service.consul' });
  expect((await dns.ask('a.service.consul')).answers).toHaveLength(2);
  expect((await dns.ask('own.service.consul')).answers).toEqual(['own.service.consul 0 A 10.0.0.1']);
});

test('weights are multiples of 256, since HAProxy divides them by 256', async () => {
  const dns = await DnsHarness.create();
  dns.node('a', '10.0.0.1', { name: 'web', weights: { passing: 10, warning: 1 } });
  dns.node('b', '10.0.0.2', { name: 'web', weights: { passing: 10, warning: 1 }, status: 'warning' });
  const weights = (await dns.ask('web.service.consul', 'SRV')).answers.map((text) => text.split(' ')[4]);
  expect(weights.sort()).toEqual(['2560', '256'].sort());
});

test('an instance with an invalid name does not make the other instances unreadable', async () => {
  const dns = await DnsHarness.create();
  dns.node('web-1', '10.0.0.1', { name: 'web', port: 80 });
  dns.node('web-2', '10.0.0.2', { name: 'web', port: 80, address: `${'x'.repeat(64)}.example.com` });
  dns.node('web-3', '10.0.0.3', { name: 'web', port: 80, address: 'a..b' });
  dns.node('web-4', '10.0.0.5', { name: 'web', port: 80, address: `1${':1'.repeat(20)}` });
  dns.node('n'.repeat(64), '10.0.0.4', { name: 'web', port: 80 });
  const { answers } = await dns.ask('web.service.consul', 'SRV', { edns: 4_096 });
  expect([...answers].sort()).toEqual([
    'web.service.consul 0 SRV 1 256 80 0a000004.addr.dc1.consul',
    `web.service.consul 0 SRV 1 256 80 1${':1'.repeat(20)}`,
    'web.service.consul 0 SRV 1 256 80 web-1.node.dc1.consul',
  ]);
  expect((await dns.ask('3.0.0.10.in-addr.arpa', 'PTR')).answers).toHaveLength(1);
  expect((await dns.ask('4.0.0.10.in-addr.arpa', 'PTR')).answers).toEqual([]);
  expect(dns.bugs).toEqual([]);
});

test('the zone of an IPv6 address is left out', async () => {
  const dns = await DnsHarness.create();
  dns.node('web-1', 'fe80::1%eth0');
  expect((await dns.ask('web-1.node.consul', 'AAAA')).answers).toEqual(['web-1.node.consul 0 AAAA fe80::1']);
});

test('a truncated answer has the maximum size and the TC flag, and always selects the same instances', async () => {
  const dns = await DnsHarness.create();
  dns.instances('web', 60);
  for (const type of ['A', 'SRV']) {
    const first = await dns.ask('web.service.consul', type);
    expect(first.bytes).toBeLessThanOrEqual(512);
    expect(first.truncated).toBe(true);
    expect(first.answers.length).toBe(type === 'A' ? 29 : 8);
    for (let i = 0; i < 5; i++) {
      const next = await dns.ask('web.service.consul', type);
      expect([...next.answers].sort()).toEqual([...first.answers].sort());
    }
  }
  const large = await dns.ask('web.service.consul', 'SRV', { edns: 8192 });
  expect([large.answers.length, large.additionals.length, large.truncated]).toEqual([60, 60, false]);
  expect((await dns.ask('web.service.consul', 'SRV', { transport: 'tcp' })).answers).toHaveLength(60);
});

test('agents select different instances, and one more instance changes at most one', async () => {
  const dns = await DnsHarness.create({ udpAnswerLimit: 5 });
  dns.instances('web', 40);
  const selected = async () => (await dns.ask('web.service.consul')).answers;
  const before = await selected();
  dns.clock.runFor(1_000);
  dns.node('web-new', '10.9.9.9', { name: 'web' });
  const after = await selected();
  expect(after.filter((one) => before.includes(one)).length).toBeGreaterThanOrEqual(4);
  dns.configure({ nodeName: 'agent-2' });
  dns.clock.runFor(1_000);
  expect([...(await selected())].sort()).not.toEqual([...after].sort());
});

test('a_record_limit selects at random and does not set TC', async () => {
  const dns = await DnsHarness.create({ aRecordLimit: 1 });
  dns.instances('web', 8);
  const seen = new Set<string>();
  for (let i = 0; i < 50; i++) {
    const { answers, truncated } = await dns.ask('web.service.consul', 'A', { transport: 'tcp' });
    expect([answers.length, truncated]).toEqual([1, false]);
    seen.add(answers[0]!);
  }
  expect(seen.size).toBeGreaterThan(4);
});

test('service_ttl applies by name, by the longest prefix, and to all services', async () => {
  const dns = await DnsHarness.create({ serviceTtl: { '*': 5, web: 7, 'we*': 6, 'w*': 1 } });
  const ttl = async (name: string) => {
    dns.node(name, '10.0.0.1', { name });
    return (await dns.ask(`${name}.service.consul`)).answers[0]!.split(' ')[1];
  };
  expect([await ttl('web'), await ttl('west'), await ttl('wx'), await ttl('db')]).toEqual([
    '7',
    '6',
    '1',
    '5',
  ]);
});

test('PTR records name nodes and services', async () => {
  const dns = await DnsHarness.create();
  dns.node('web-1', '10.0.0.1', { name: 'web', address: '2001:db8::66' });
  expect((await dns.ask('1.0.0.10.in-addr.arpa', 'PTR')).answers).toEqual([
    '1.0.0.10.in-addr.arpa 0 PTR web-1.node.dc1.consul',
  ]);
  const six = `6.6.${'0.'.repeat(22)}8.b.d.0.1.0.0.2.ip6.arpa`;
  expect((await dns.ask(six, 'PTR')).answers).toEqual([`${six} 0 PTR web.service.dc1.consul`]);
  expect(await dns.ask('9.9.9.9.in-addr.arpa', 'PTR')).toMatchObject({
    rcode: 'NXDOMAIN',
    authorities: [expect.stringMatching(/^9\.9\.9\.in-addr\.arpa 0 SOA /)],
  });
  expect((await dns.ask('example.test')).rcode).toBe('REFUSED');
});

test('without servers, the agent answers from what it last read', async () => {
  const dns = await DnsHarness.create();
  dns.instances('web', 3);
  const before = [...(await dns.ask('web.service.consul')).answers].sort();
  await dns.ask('web-1.node.consul');
  dns.loseServers();
  dns.clock.runFor(3_600_000);
  expect([...(await dns.ask('web.service.consul')).answers].sort()).toEqual(before);
  expect((await dns.ask('web-1.node.consul')).answers).toHaveLength(1);
  expect((await dns.ask('db.service.consul')).rcode).toBe('SERVFAIL');
  // Servers that do not respond at all are not waited for.
  dns.callServers = () => new Promise(() => {});
  const late = dns.ask('web.service.consul');
  dns.clock.runFor(250);
  expect((await late).answers).toHaveLength(3);
});

test('without servers, instances on failed nodes are left out unless all nodes seem to have failed', async () => {
  const dns = await DnsHarness.create();
  dns.instances('web', 2);
  await dns.ask('web.service.consul');
  dns.loseServers();
  dns.clock.runFor(1_000);
  const member = (name: string) =>
    ({ name, state: 'failed', address: { host: '10.0.0.9', port: 1 }, tags: {} }) as never;
  dns.members.push(member('web-1'));
  expect((await dns.ask('web.service.consul')).answers).toEqual(['web.service.consul 0 A 10.0.0.2']);
  dns.members.push(member('web-2'));
  expect((await dns.ask('web.service.consul')).answers).toHaveLength(2);
  // The address of a node that was never asked for is known from gossip.
  dns.members.push(member('db-1'));
  expect((await dns.ask('db-1.node.consul')).answers).toEqual(['db-1.node.consul 0 A 10.0.0.9']);
  expect((await dns.ask('9.0.0.10.in-addr.arpa', 'PTR')).answers).toHaveLength(3);
});

test('with allow_stale: false, only the leader answers', async () => {
  const dns = await DnsHarness.create({ allowStale: false });
  dns.instances('web', 1);
  await dns.ask('web.service.consul');
  expect(dns.queries[0]).toMatchObject({ mode: 'default', maxStaleMs: null });
  dns.loseServers();
  dns.clock.runFor(1_000);
  expect((await dns.ask('web.service.consul')).rcode).toBe('SERVFAIL');
});

test('a proxy that starts and asks for 500 services at once gets no SERVFAIL', async () => {
  const dns = await DnsHarness.create();
  const names = Array.from({ length: 500 }, (_, at) => `s${at}`);
  for (const name of names) dns.node(`host-${name}`, '10.0.0.1', { name, port: 80 });
  const answers = await Promise.all(names.map((name) => dns.ask(`${name}.service.consul`)));
  expect(new Set(answers.map(({ rcode }) => rcode))).toEqual(new Set(['NOERROR']));
});

test('a flood of queries is answered without more than 64 queries to the servers at once', async () => {
  const dns = await DnsHarness.create();
  let release = () => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  dns.callServers = async () => {
    await released;
    throw new ExpectedError('NO_SERVERS');
  };
  const answers = Array.from({ length: 2_000 }, (_, i) => dns.ask(`x${i}.service.consul`));
  const equal = Array.from({ length: 100 }, () => dns.ask('x1.service.consul'));
  expect((await answers[1_999]!).rcode).toBe('SERVFAIL');
  expect(dns.queries).toHaveLength(64);
  release();
  const codes = new Set((await Promise.all([...answers, ...equal])).map(({ rcode }) => rcode));
  expect([...codes]).toEqual(['SERVFAIL']);
  expect(dns.bugs).toEqual([]);
});

test('the question is repeated byte by byte, since resolvers use its case against forged answers', async () => {
  const dns = await DnsHarness.create();
  dns.node('web-1', '10.0.0.1');
  const query = encodeQuery('wEb-1.NoDe.cOnSuL');
  const response = await dns.responder.answer(query, 'udp');
  expect(Buffer.from(response!.subarray(12, query.length))).toEqual(query.subarray(12));
});

test('wrong queries get an error, responses get no answer', async () => {
  const dns = await DnsHarness.create();
  const good = encodeQuery('web.service.consul');
  const changed = (at: number, value: number) =>
    Buffer.from(good.map((byte, i) => (i === at ? value : byte)));
  const rcodeOf = async (packet: Uint8Array) => {
    const response = await dns.responder.answer(packet, 'udp');
    return response === null ? null : readResponse(response).rcode;
  };
  expect(await rcodeOf(good.subarray(0, 11))).toBeNull();
  expect(await rcodeOf(changed(2, 0x80))).toBeNull();
  expect(await rcodeOf(changed(2, 0x28))).toBe('NOTIMP');
  expect(await rcodeOf(changed(5, 2))).toBe('FORMERR');
  expect(await rcodeOf(changed(7, 1))).toBe('FORMERR');
  expect(await rcodeOf(changed(12, 0xc0))).toBe('FORMERR');
  expect(await rcodeOf(good.subarray(0, 20))).toBe('FORMERR');
  expect(await rcodeOf(changed(good.length - 1, 3))).toBe('REFUSED');
});

test('hosts that are failed in gossip are left out only while the server has no leader, unless none would remain', async () => {
  const dns = await DnsHarness.create();
  dns.instances('web', 2);
  const count = async () => (await dns.ask('web.service.consul')).answers.length;
  dns.members.push({ name: 'web-1', state: 'failed', tags: {} } as never);
  expect(await count()).toBe(2);
  const { callServers } = dns;
  dns.callServers = async (params) => ({ ...(await callServers(params)), knownLeader: false });
  dns.clock.runFor(1_000);
  // The second answer is from the cache.
  expect([await count(), await count()]).toEqual([1, 1]);
  dns.members.push({ name: 'web-2', state: 'failed', tags: {} } as never);
  expect(await count()).toBe(2);
});

test('an older answer of a server without a leader does not replace a newer one in the cache', async () => {
  const dns = await DnsHarness.create();
  dns.instances('web', 1);
  const { callServers } = dns;
  dns.callServers = async (params) => ({ ...(await callServers(params)), offset: 9 });
  await dns.ask('web.service.consul');
  dns.instances('web', 2);
  dns.callServers = async (params) => ({ ...(await callServers(params)), offset: 8, knownLeader: false });
  dns.clock.runFor(1_000);
  expect((await dns.ask('web.service.consul')).answers).toHaveLength(1);
});

test.each([
  ['_agent_reachability', 1],
  ['disk', 0],
])('with only_passing, a host with the warning %s has %i answers', async (id, count) => {
  const dns = await DnsHarness.create({ onlyPassing: true });
  dns.instances('web', 1);
  const { callServers } = dns;
  dns.callServers = async (params) => {
    const answer = await callServers(params);
    const { checks } = answer.rows;
    const warning = { ...checks[0]!, id, serviceId: '', status: 'warning' as const };
    return { ...answer, rows: { ...answer.rows, checks: [...checks, warning] } };
  };
  expect((await dns.ask('web.service.consul')).answers).toHaveLength(count);
});

test('an instance with an impossible port or weight does not spoil the answer about the others', async () => {
  const dns = await DnsHarness.create();
  dns.node('a', '10.0.0.1', { name: 'web', port: 65_536 });
  dns.node('b', '10.0.0.2', { name: 'web', port: 80, weights: { passing: -1, warning: 1 } });
  expect((await dns.ask('web.service.consul', 'SRV')).answers).toEqual([
    'web.service.consul 0 SRV 1 0 80 b.node.dc1.consul',
  ]);
});
