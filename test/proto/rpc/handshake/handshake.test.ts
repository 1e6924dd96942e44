import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { encodeFrame } from '../../../../proto/rpc/frames.ts';
import {
  type HandshakeResult,
  handshake,
  handshakeTimeoutMs,
} from '../../../../proto/rpc/handshake/handshake.ts';
import { HandshakeError } from '../../../../proto/rpc/handshake/handshake-error.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import {
  type HostOptions,
  MemoryNetwork,
  type MemoryStream,
  memoryPair,
  testHost,
} from '../memory-network.ts';

type Outcome = { result: HandshakeResult } | { code: string; message: string; reason?: string };

const clock = new VirtualClock();
const network = new MemoryNetwork();

function host(options: Partial<HostOptions> = {}) {
  return testHost({ clock, network, ...options });
}

async function outcome(handshaking: Promise<HandshakeResult>): Promise<Outcome> {
  return handshaking.then(
    (result) => ({ result }),
    (error) => ({ code: error.code, message: error.message, reason: error.reason }),
  );
}

async function updateGossip(
  caller: Partial<HostOptions>,
  listener: Partial<HostOptions>,
  onPair = (_: MemoryStream) => {},
) {
  const [near, far] = memoryPair();
  onPair(near);
  const both = [
    outcome(handshake(near, 'caller', host(caller))),
    outcome(handshake(far, 'listener', host(listener))),
  ] as const;
  await clock.settleFor(1);
  return { caller: await both[0], listener: await both[1] };
}

/**
 * Sends these bytes to a listener. Returns the result of the handshake and the bytes that the listener
 * answered.
 */
async function receiveBytes(bytes: Uint8Array, options: Partial<HostOptions> = {}) {
  const [near, far] = memoryPair();
  let answered = Buffer.alloc(0);
  near.receive({
    onData: (chunk) => {
      answered = Buffer.concat([answered, chunk]);
    },
    onDrain: () => {},
    onClose: () => {},
  });
  const result = outcome(handshake(far, 'listener', host(options)));
  near.write(bytes);
  await clock.settleFor(handshakeTimeoutMs + 1);
  return { outcome: await result, answered };
}

const key = new Uint8Array(32).fill(7);
const otherKey = new Uint8Array(32).fill(8);
const a = { kind: 'agent', nodeId: 'id-a', node: 'a', clusterId: '' } as const;
const s = { kind: 'server', nodeId: 'id-s', node: 's', clusterId: 'c1' } as const;

test('both sides learn the identity of the other', async () => {
  const results = await updateGossip({ identity: a }, { identity: s });
  expect(results.caller).toMatchObject({ result: { peer: s, protocol: 2 } });
  expect(results.listener).toMatchObject({ result: { peer: a, protocol: 2 } });
});

test('the handshake works with any chunks', async () => {
  const results = await updateGossip({ identity: a, keys: [key] }, { identity: s, keys: [key] }, (near) => {
    near.pieceBytes = 1;
  });
  expect(results.listener).toMatchObject({ result: { peer: a } });
});

test('a restarted process has another instance id', async () => {
  const first = await updateGossip({ identity: a, seed: 'first life' }, { identity: s });
  const second = await updateGossip({ identity: a, seed: 'second life' }, { identity: s });
  const instances = [first, second].map(({ listener }) => 'result' in listener && listener.result.instance);
  expect(new Set(instances).size).toBe(2);
});

test('another cluster is rejected on both sides', async () => {
  const results = await updateGossip({ identity: { ...a, clusterId: 'c2' } }, { identity: s });
  expect(results.listener).toMatchObject({ code: 'FOREIGN_CLUSTER', reason: 'foreign_cluster' });
  expect(results.caller).toMatchObject({
    code: 'FOREIGN_CLUSTER',
    message: 'the agents belong to different clusters: c2 and c1',
  });
});

test('agents of a recovered cluster are accepted, old servers are not', async () => {
  const recovered = { ...s, clusterId: 'c2', formerly: ['c0', 'c1'] };
  const agent = { ...a, clusterId: 'c1' };
  expect(await updateGossip({ identity: agent }, { identity: recovered })).toMatchObject({
    caller: { result: { peer: { clusterId: 'c2' } } },
    listener: { result: { peer: { nodeId: 'id-a' } } },
  });
  expect(await updateGossip({ identity: recovered }, { identity: agent })).toHaveProperty('listener.result');
  const foreign = { code: 'FOREIGN_CLUSTER' };
  const others = [
    { ...s, nodeId: 'id-t', clusterId: 'c1' },
    { ...a, clusterId: 'c3' },
    { ...a, clusterId: 'c1', formerly: ['c2'] },
  ];
  expect((await updateGossip({ identity: others[0]! }, { identity: recovered })).listener).toMatchObject(
    foreign,
  );
  expect((await updateGossip({ identity: others[1]! }, { identity: recovered })).listener).toMatchObject(
    foreign,
  );
  expect(
    (await updateGossip({ identity: others[2]! }, { identity: { ...s, clusterId: 'c2' } })).listener,
  ).toMatchObject(foreign);
});

test('a process without a cluster id is accepted', async () => {
  const results = await updateGossip({ identity: s }, { identity: { ...s, nodeId: 'id-t', clusterId: '' } });
  expect(results.caller).toHaveProperty('result');
});

test('any gossip key is accepted during a key rotation', async () => {
  expect((await updateGossip({ keys: [key] }, { keys: [key] })).listener).toHaveProperty('result');
  expect((await updateGossip({ keys: [key, otherKey] }, { keys: [otherKey, key] })).caller).toHaveProperty(
    'result',
  );
});

test('a wrong key is rejected and counted', async () => {
  const results = await updateGossip({ keys: [otherKey] }, { keys: [key] });
  expect(results.listener).toMatchObject({ reason: 'encrypt_key', message: 'the encrypt keys differ' });
  expect(results.caller).toMatchObject({ message: 'rejected by the other side: the encrypt keys differ' });
});

test('a key on only one side is rejected', async () => {
  const results = await updateGossip({ keys: [] }, { keys: [key] });
  expect(results.listener).toMatchObject({ reason: 'encrypt_key' });
  expect(results.caller).toMatchObject({
    message: expect.stringMatching(
      /encryption is not configured on \S+: set the same encrypt key on all agents/,
    ),
  });
});

test('a reflected proof is rejected', async () => {
  const [near, far] = memoryPair();
  const listening = outcome(handshake(far, 'listener', host({ keys: [key] })));
  // The mirror sends back all bytes that it receives, also the preamble and the nonce.
  near.receive({ onData: (chunk) => near.write(chunk), onDrain: () => {}, onClose: () => {} });
  const [callerSide, mirror] = memoryPair();
  mirror.receive({ onData: (chunk) => mirror.write(chunk), onDrain: () => {}, onClose: () => {} });
  const calling = outcome(handshake(callerSide, 'caller', host({ keys: [key] })));
  await clock.settleFor(handshakeTimeoutMs + 1);
  expect(await calling).toMatchObject({ reason: 'encrypt_key' });
  expect(await listening).toMatchObject({ reason: 'timeout' });
});

function helloBytes(changes: Record<string, unknown>): Uint8Array {
  const hello = {
    min: 2,
    max: 2,
    kind: 'agent',
    nodeId: 'x',
    node: 'x',
    clusterId: '',
    instance: new Uint8Array(8),
    nonce: new Uint8Array(32),
    hasKeys: false,
    ...changes,
  };
  return Buffer.concat([Buffer.from('ROLL\x01'), encodeFrame('hello', 0, encode(hello))]);
}

test('a peer without a common protocol version is rejected', async () => {
  const { outcome } = await receiveBytes(helloBytes({ min: 3, max: 4 }));
  expect(outcome).toMatchObject({
    reason: 'protocol',
    message: expect.stringMatching(/supports RPC protocol 3 to 4, .* 2 to 2: upgrade the older one/),
  });
});

test('a newer peer with a common version is accepted', async () => {
  const bytes = Buffer.concat([
    helloBytes({ min: 1, max: 9, colour: 'green' }),
    encodeFrame('proof', 0, new Uint8Array(0)),
  ]);
  expect((await receiveBytes(bytes)).outcome).toMatchObject({ result: { protocol: 2 } });
});

test('other protocols are recognised and get no answer', async () => {
  const cases: Array<[string | Uint8Array, string]> = [
    ['GET / HTTP/1.1\r\n\r\n', 'expected rollcall RPC, but received HTTP or another text protocol'],
    [new Uint8Array([0x16, 3, 1, 2, 0]), 'expected rollcall RPC, but received TLS'],
    ['ROLL\x02', 'expected rollcall RPC, but received handshake version 2'],
    [new Uint8Array([0, 0, 0, 0, 0, 0]), 'expected rollcall RPC, but received unknown bytes'],
  ];
  for (const [bytes, message] of cases) {
    const { outcome, answered } = await receiveBytes(Buffer.from(bytes as string));
    expect(outcome).toMatchObject({ reason: 'invalid', message });
    expect(answered).toHaveLength(0);
  }
});

test('an invalid, oversized or missing hello is rejected', async () => {
  const preamble = Buffer.from('ROLL\x01');
  const giant = Buffer.concat([preamble, encodeFrame('hello', 0, new Uint8Array(5_000))]);
  expect((await receiveBytes(giant)).outcome).toMatchObject({ reason: 'oversized' });
  const early = Buffer.concat([preamble, encodeFrame('call', 1)]);
  expect((await receiveBytes(early)).outcome).toMatchObject({
    reason: 'invalid',
    message: 'received a frame of kind call instead of hello',
  });
  expect((await receiveBytes(helloBytes({ nonce: 'short' }))).outcome).toMatchObject({ reason: 'invalid' });
  expect((await receiveBytes(preamble)).outcome).toMatchObject({ reason: 'timeout' });
});

test('a disconnect during the handshake has the reason "incomplete"', async () => {
  const [near, far] = memoryPair();
  const listening = outcome(handshake(far, 'listener', host()));
  near.write(Buffer.from('ROL'));
  near.end();
  await clock.settleFor(1);
  expect(await listening).toMatchObject({ reason: 'incomplete', code: 'CONNECTION_LOST' });
});

test('on the remote port no gossip key is needed, and a refused caller does not get the hello', async () => {
  async function connect(node: string) {
    const [near, far] = memoryPair();
    const sent: Uint8Array[] = [];
    const write = far.write.bind(far);
    Object.assign(near, { isRemote: true });
    Object.assign(far, {
      isRemote: true,
      certificate: () => ({ enrolledAs: node }),
      write: (bytes: Uint8Array) => sent.push(bytes) && write(bytes),
    });
    const checkCertificate = (name: string) => {
      if (name !== 'till') throw new HandshakeError('tls', 'PROTOCOL', 'wrong certificate');
    };
    const server = {
      ...host({ identity: { ...s, node: 'server-name' } }),
      keys: () => [key],
      checkCertificate,
    };
    void outcome(handshake(far, 'listener', server));
    const caller = outcome(handshake(near, 'caller', host({ identity: { ...a, node } })));
    await clock.settleFor(1);
    return { caller: await caller, hasName: Buffer.concat(sent).includes('server-name') };
  }
  expect(await connect('till')).toMatchObject({ caller: { result: { protocol: 2 } }, hasName: true });
  expect(await connect('other')).toMatchObject({
    caller: { message: 'rejected by the other side: wrong certificate' },
    hasName: false,
  });
});
