import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { candidates, hostLookup } from '../../../../checks/host/dns/lookup.ts';
import { closedPort, closeServers, type DnsAnswer, dnsServer } from '../servers.ts';

const folder = mkdtempSync(path.join(os.tmpdir(), 'rollcall-lookup-'));
const files = {
  hosts: path.join(folder, 'hosts'),
  resolvConf: path.join(folder, 'resolv.conf'),
  nsswitchConf: path.join(folder, 'nsswitch.conf'),
};
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => {
  vi.useRealTimers();
  closeServers();
});

const running = new AbortController().signal;

function write({ hosts = '', resolvConf = '', nsswitch = 'hosts: files dns\n' }): void {
  writeFileSync(files.hosts, hosts);
  writeFileSync(files.resolvConf, resolvConf);
  writeFileSync(files.nsswitchConf, nsswitch);
}

async function addresses(name: string, port = 53, signal = running): Promise<string[]> {
  return (await hostLookup(files, port)(name, signal)).map(({ address }) => address);
}

/** Name servers at 127.0.0.1, 127.0.0.2 …, all at the same port. */
async function nameServers(...answers: Array<(question: string) => DnsAnswer>): Promise<number> {
  let port = 0;
  for (const [index, answer] of answers.entries()) {
    port = await dnsServer(answer, { host: `127.0.0.${index + 1}`, port });
  }
  return port;
}

const twoServers = 'nameserver 127.0.0.1\nnameserver 127.0.0.2\n';
const knows = (question: string): DnsAnswer => (question === 'web.test A' ? ['192.0.2.7'] : []);

test('addresses and names in the hosts file need no name server', async () => {
  write({ hosts: '192.0.2.1 web\n2001:db8::1 web\n' });
  expect(await addresses('2001:db8::9')).toEqual(['2001:db8::9']);
  expect(await addresses('WEB')).toEqual(['2001:db8::1', '192.0.2.1']);
  expect(await addresses('localhost', await closedPort())).toEqual(['::1', '127.0.0.1']);
});

test('a changed hosts file is used after five seconds', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  write({ hosts: '192.0.2.1 web\n' });
  const lookup = hostLookup(files);
  expect(await lookup('web', running)).toEqual([{ address: '192.0.2.1', family: 4 }]);
  write({ hosts: '192.0.2.22 web\n' });
  vi.advanceTimersByTime(5_000);
  expect(await lookup('web', running)).toEqual([{ address: '192.0.2.22', family: 4 }]);
});

test('each lookup asks the name server again, although the last answer is still valid', async () => {
  write({ resolvConf: 'nameserver 127.0.0.1\n' });
  let address = '';
  const port = await nameServers((question) => (question === 'web.test A' ? [address] : []));
  for (address of ['192.0.2.1', '192.0.2.2', '192.0.2.3'])
    expect(await addresses('web.test', port)).toEqual([address]);
});

test('the search list comes first for names with few dots', () => {
  expect(candidates('web', ['a.test', 'b.test'], 1)).toEqual(['web.a.test', 'web.b.test', 'web']);
  expect(candidates('web.prod', ['a.test'], 1)).toEqual(['web.prod', 'web.prod.a.test']);
  expect(candidates('web.', ['a.test'], 1)).toEqual(['web']);
});

test.each(['SERVFAIL', 'REFUSED'] as const)(
  'after %s from one name server, the next one is queried',
  async (code) => {
    write({ resolvConf: twoServers });
    expect(await addresses('web.test', await nameServers(() => code, knows))).toEqual(['192.0.2.7']);
  },
);

test('an error for IPv6 addresses does not hide the IPv4 address', async () => {
  write({ resolvConf: 'nameserver 127.0.0.1\n' });
  const port = await nameServers((question) => (question.endsWith('AAAA') ? 'SERVFAIL' : knows(question)));
  expect(await addresses('web.test', port)).toEqual(['192.0.2.7']);
});

test('an error for one domain of the search list does not end the lookup', async () => {
  write({ resolvConf: 'nameserver 127.0.0.1\nsearch broken.test test\n' });
  const port = await nameServers((question) => (question.includes('broken') ? 'SERVFAIL' : knows(question)));
  expect(await addresses('web', port)).toEqual(['192.0.2.7']);
});

test('an earlier name server has priority for whether a name exists', async () => {
  write({ resolvConf: twoServers });
  const port = await nameServers(() => 'NXDOMAIN', knows);
  await expect(addresses('web.test', port)).rejects.toMatchObject({
    code: 'ENOTFOUND',
    message: `lookup web.test on 127.0.0.1:${port}: no such host`,
  });
});

test('after one second without a response, the same and the next name server are queried', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  write({ resolvConf: twoServers });
  const port = await nameServers(() => {
    queueMicrotask(() => vi.advanceTimersByTime(1_000));
    return null;
  }, knows);
  expect(await addresses('web.test', port)).toEqual(['192.0.2.7']);
});

test('a lost query is sent again', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  write({ resolvConf: 'nameserver 127.0.0.1\n' });
  let questions = 0;
  const port = await nameServers((question) => {
    if (question.endsWith('AAAA')) return 'NXDOMAIN';
    questions++;
    if (questions === 1) queueMicrotask(() => vi.advanceTimersByTime(1_000));
    return questions === 1 ? null : knows(question);
  });
  expect(await addresses('web.test', port)).toEqual(['192.0.2.7']);
  expect(questions).toBe(2);
});

test('sources are used in the order of nsswitch.conf, and a failed one does not end the lookup', async () => {
  write({
    hosts: '192.0.2.1 web.test\n',
    resolvConf: 'nameserver 127.0.0.1\n',
    nsswitch: 'hosts: dns files\n',
  });
  expect(await addresses('web.test', await nameServers(knows))).toEqual(['192.0.2.7']);
  expect(await addresses('web.test', await closedPort())).toEqual(['192.0.2.1']);
  write({ hosts: '192.0.2.1 web.test\n', nsswitch: 'hosts: dns [!UNAVAIL=return] files\n' });
  await expect(addresses('web.test', await nameServers(() => 'NXDOMAIN'))).rejects.toThrow('no such host');
});

test('when the first source does not respond, the next one is used', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  write({
    hosts: '192.0.2.1 web.test\n',
    resolvConf: 'nameserver 127.0.0.1\noptions timeout:1\n',
    nsswitch: 'hosts: dns files\n',
  });
  const port = await nameServers(() => {
    queueMicrotask(() => vi.advanceTimersByTime(1_000));
    return null;
  });
  expect(await addresses('web.test', port)).toEqual(['192.0.2.1']);
});

test('the error contains the reason of each name server', async () => {
  write({ resolvConf: twoServers });
  const port = await nameServers(() => 'SERVFAIL');
  await expect(addresses('web.test', port)).rejects.toThrow(
    `lookup web.test on 127.0.0.1:${port}: server misbehaving; on 127.0.0.2:${port}: connection refused`,
  );
});

test('a timeout error names the name server that did not respond', async () => {
  write({ resolvConf: 'nameserver 127.0.0.1\n' });
  const deadline = new AbortController();
  const port = await nameServers(() => {
    deadline.abort({ code: 'ETIMEDOUT' });
    return null;
  });
  await expect(addresses('web.test', port, deadline.signal)).rejects.toThrow(
    `lookup web.test on 127.0.0.1:${port}: i/o timeout`,
  );
});

test('a lookup for one IP version goes on to the next source, and asks only for that version', async () => {
  write({ hosts: '2001:db8::1 web.test\n192.0.2.1 old.test\n', resolvConf: 'nameserver 127.0.0.1\n' });
  const asked: string[] = [];
  const lookup = hostLookup(
    files,
    await nameServers((question) => (asked.push(question) ? knows(question) : [])),
  );
  expect(await lookup('web.test.', running, 80, 4)).toEqual([{ address: '192.0.2.7', family: 4 }]);
  expect(await lookup('web.test.', running, 80, 6)).toEqual([{ address: '2001:db8::1', family: 6 }]);
  await expect(lookup('old.test.', running, 80, 6)).rejects.toThrow('no IPv6 address');
  await expect(lookup('192.0.2.1', running, 80, 6)).rejects.toThrow('no IPv6 address');
  expect(asked).toEqual(['web.test A', 'old.test AAAA']);
});
