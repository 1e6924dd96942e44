import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connectRpc, makeRpcHost, type RpcHost, type RpcIdentity } from '../../../proto/rpc/client.ts';
import { tcp } from '../../../proto/rpc/tcp.ts';
import { type TlsMaterial, tlsNetwork } from '../../../proto/rpc/tls.ts';
import { type RejectedConnection, RpcListener } from '../../../server/api/rpc/listener.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { SeededRandom } from '../../sim/machine/random.ts';
import { countClosed, openClients } from '../../sockets.ts';
import { statusOf } from './memory-network.ts';

const pem = (name: string) =>
  readFileSync(new URL(`../../fixtures/rpc-tls/${name}.pem`, import.meta.url), 'utf8');

function material(who: 'server' | 'member' | 'foreign', changes: Partial<TlsMaterial> = {}): TlsMaterial {
  return {
    ca: pem('ca'),
    cert: pem(who),
    key: pem(`${who}-key`),
    verifyIncoming: true,
    verifyOutgoing: true,
    verifyServerHostname: true,
    serverNames: ['server.dc1.rollcall'],
    minVersion: 'TLSv1.2',
    ciphers: '',
    ...changes,
  };
}

function host(network: RpcHost['network'], nodeId: string, kind: RpcIdentity['kind'] = 'server'): RpcHost {
  return makeRpcHost({
    clock: new VirtualClock(),
    random: new SeededRandom(nodeId),
    network,
    identity: () => ({ kind, nodeId, node: nodeId, clusterId: '' }),
    handlers: { calls: { status: async () => statusOf(7) } },
    onBug: (error) => {
      throw error;
    },
  });
}

async function listening(rules: () => TlsMaterial | null) {
  const refused: RejectedConnection[] = [];
  const listener = new RpcListener(host(tlsNetwork(rules), 'server'), {
    at: { host: '127.0.0.1', port: 0 },
    onRejected: (note) => refused.push(note),
  });
  const address = await listener.start();
  onTestFinished(() => listener.stop());
  const dial = (own: TlsMaterial | null, kind: RpcIdentity['kind'] = 'agent', name = 'caller') =>
    connectRpc(
      address,
      host(
        tlsNetwork(() => own),
        name,
        kind,
      ),
    );
  const countRefused = (wanted: RejectedConnection['reason']) =>
    refused.filter(({ reason }) => reason === wanted).length;
  return { listener, address, refused, countRefused, dial };
}

test('two sides with certificates of one CA connect', async () => {
  const { dial } = await listening(() => material('server'));
  const connection = await dial(material('member'));
  expect((await connection.call('status', {})).term).toBe(7);
  await connection.close();
});

test('a foreign certificate, no certificate and plain RPC are rejected and reported', async () => {
  const { countRefused, address, refused, dial } = await listening(() => material('server'));
  await expect(dial(material('foreign'))).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
  await expect(dial(material('member', { cert: '', key: '' }))).rejects.toMatchObject({
    code: 'CONNECTION_LOST',
  });
  await expect(connectRpc(address, host(tcp, 'plain'))).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
  await expect.poll(() => countRefused('tls')).toBe(3);
  expect(refused.map(({ detail }) => detail)).toContain('received plain RPC, but TLS is required');
});

test('a server certificate of another CA is rejected', async () => {
  const { dial } = await listening(() => material('foreign', { verifyIncoming: false }));
  const failure = await dial(material('member')).catch((error) => error);
  expect(failure.message).toMatch(/TLS with 127\.0\.0\.1:\d+: unable to verify/);
});

test('the certificate of a client agent is rejected for a server only with verify_server_hostname', async () => {
  const { dial } = await listening(() => material('member'));
  const failure = await dial(material('member')).catch((error) => error);
  expect(failure.message).toContain('does not match');
  const connection = await dial(material('member', { verifyServerHostname: false }));
  expect((await connection.call('status', {})).term).toBe(7);
  await connection.close();
});

test('without verify_incoming both TLS and plain RPC are accepted', async () => {
  const { dial } = await listening(() => material('server', { verifyIncoming: false }));
  for (const rules of [null, material('member'), material('member', { verifyOutgoing: false })]) {
    const connection = await dial(rules);
    expect((await connection.call('status', {})).term).toBe(7);
    await connection.close();
  }
});

test('new certificates apply to new connections only', async () => {
  let rules = material('member', { verifyServerHostname: false });
  const { dial } = await listening(() => rules);
  const old = await dial(material('member', { verifyServerHostname: false }));
  rules = material('server');
  const young = await dial(material('member'));
  expect((await young.call('status', {})).term).toBe(7);
  expect((await old.call('status', {})).term).toBe(7);
  await old.close();
  await young.close();
});

test('a disconnect before the first byte has the reason "incomplete"', async () => {
  const { countRefused, address } = await listening(() => material('server'));
  net.connect(address.port, address.host, function connected(this: net.Socket) {
    this.destroy();
  });
  await expect.poll(() => countRefused('incomplete')).toBe(1);
});

test('a caller is a server only with the certificate of a server', async () => {
  const { dial, refused } = await listening(() => material('server'));
  await expect(dial(material('member'), 'server')).rejects.toThrow('showed no server certificate');
  expect(refused).toMatchObject([{ reason: 'tls' }]);
  expect((await (await dial(material('server'), 'server')).call('status', {})).term).toBe(7);
});

test.each([{ verifyIncoming: false }, { verifyIncoming: false, verifyServerHostname: false }])(
  'servers move to TLS one at a time from %o, and the last step disconnects unverified ones',
  async (before) => {
    let rules = material('server', before);
    const { dial } = await listening(() => rules);
    const unverified = [];
    // The foreign certificate has the name of a server.
    for (const own of [null, material('member'), material('foreign')])
      unverified.push(await dial(own, 'server'));
    const kept = [await dial(material('server'), 'server'), await dial(null, 'agent')];
    for (const connection of unverified) expect((await connection.call('status', {})).term).toBe(7);
    rules = material('server');
    for (const connection of unverified)
      await expect(connection.call('status', {})).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
    for (const connection of kept) expect((await connection.call('status', {})).term).toBe(7);
  },
);

test('an agent drops a server with a client certificate when a reload turns on verify_server_hostname', async () => {
  const { address } = await listening(() => material('member'));
  let rules = material('member', { verifyServerHostname: false });
  const network = tlsNetwork(() => rules);
  const connection = await connectRpc(address, host(network, 'web-1', 'agent'));
  rules = material('member');
  await expect(connection.call('status', {})).rejects.toThrow('showed no server certificate');
});

test('a connection whose TLS handshake does not end is closed', async () => {
  const { createServer } = tls;
  const spy = vi
    .spyOn(tls, 'createServer')
    .mockImplementation((options) => createServer({ ...options, handshakeTimeout: 20 }));
  onTestFinished(() => spy.mockRestore());
  const { address, refused } = await listening(() => material('server'));
  const socket = net.connect(address.port, address.host).resume();
  socket.write(Buffer.of(0x16));
  await once(socket, 'close');
  expect(refused.map(({ detail }) => detail)).toEqual(['TLS: TLS handshake timeout']);
});

test('an agent connects although silent connections from its address fill the port, and stays connected', async () => {
  const { countRefused, address, dial } = await listening(() => material('server'));
  const earlier = await dial(material('member'));
  const flood = await openClients(800, address.port);
  const later = await dial(material('member'));
  for (const connection of [earlier, later]) expect((await connection.call('status', {})).term).toBe(7);
  await expect.poll(() => countClosed(flood)).toBeGreaterThanOrEqual(33);
  expect(countRefused('too_many_connections')).toBe(33);
  expect(countRefused('incomplete')).toBe(0);
});

test('more agents than there is room for handshakes connect at once from one address', async () => {
  // No handshake becomes old enough to be closed for another one, however busy the machine is.
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { listener, countRefused, dial } = await listening(() => material('server'));
  const own = material('member');
  // As agents do, they try again after a timeout.
  const connect = (name: string): Promise<unknown> => dial(own, 'agent', name).catch(() => connect(name));
  await Promise.all(Array.from({ length: 300 }, (_, at) => connect(`agent-${at}`)));
  expect(listener.connections.size).toBe(300);
  expect(countRefused('too_many_connections')).toBe(0);
});

test('a caller that does not trust our CA is reported once, with its address', async () => {
  const { refused, dial } = await listening(() => material('server'));
  await expect(dial(material('foreign', { ca: pem('foreign') }))).rejects.toThrow('TLS with');
  await expect.poll(() => refused).toMatchObject([{ reason: 'tls', remote: { host: '127.0.0.1' } }]);
});
