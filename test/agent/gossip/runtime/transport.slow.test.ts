import { connect, createServer } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import {
  type StreamFailure,
  type StreamReader,
  streamDone,
  streamMore,
} from '../../../../agent/gossip/core/stream-transport.ts';
import { Transport, type TransportOptions } from '../../../../agent/gossip/runtime/transport.ts';
import { encodeStream, StreamDecoder } from '../../../../proto/gossip/stream.ts';
import { freePort } from '../../../ports.ts';
import { countClosed, openClient, openClients } from '../../../sockets.ts';

const opened: Transport[] = [];

afterEach(async () => {
  await Promise.all(opened.splice(0).map((transport) => transport.close()));
});

async function open(options: Partial<TransportOptions> = {}): Promise<Transport> {
  const transport = await Transport.open({
    bind: { host: '127.0.0.1', port: 0 },
    streamTimeoutMs: 5_000,
    onPacket: () => {},
    onStream: () => silent,
    ...options,
  });
  opened.push(transport);
  return transport;
}

/** Accepted connections. */
let taken = 0;

const silent: StreamReader = { receive: () => streamMore, fail: () => {} };

/** Sends a request and waits for the result. */
function ask(from: Transport, to: { host: string; port: number }, request: string, timeoutMs = 5_000) {
  return new Promise<string>((resolve) => {
    let text = '';
    from.exchange(to, Buffer.from(request), timeoutMs, {
      open: () => {
        taken += 1;
      },
      receive(bytes) {
        text += Buffer.from(bytes).toString();
        if (!text.endsWith('.')) return streamMore;
        resolve(text);
        return streamDone;
      },
      fail: (reason: StreamFailure) => resolve(`failed: ${reason}`),
    });
  });
}

/** Sends back the received text when it ends with a full stop. */
function echo(): StreamReader {
  let text = '';
  return {
    receive(bytes) {
      text += Buffer.from(bytes).toString();
      return text.endsWith('.') ? { done: true, reply: Buffer.from(`you said ${text}`) } : streamMore;
    },
    fail: () => {},
  };
}

test.each(['127.0.0.1', '::1'])('packets and streams use the same port of %s', async (host) => {
  let arrived: (text: string) => void = () => {};
  const packet = new Promise<string>((resolve) => {
    arrived = resolve;
  });
  const one = await open({ bind: { host, port: 0 } });
  const other = await open({
    bind: { host, port: 0 },
    onPacket: (from, bytes) => arrived(`${from.host} ${from.port} ${Buffer.from(bytes).toString()}`),
    onStream: echo,
  });
  one.send(other.local, Buffer.from('hello'));
  expect(await packet).toBe(`${host} ${one.local.port} hello`);
  expect(await ask(one, other.local, 'good day.')).toBe('you said good day.');
});

test('a dual-stack socket works with IPv4 peers and reports their IPv4 address', async () => {
  let arrived: (host: string) => void = () => {};
  const packet = new Promise<string>((resolve) => {
    arrived = resolve;
  });
  const dual = await open({ bind: { host: '::', port: 0 }, onPacket: (from) => arrived(from.host) });
  const back = new Promise<string>((resolve) => {
    void open({ onPacket: (_, bytes) => resolve(Buffer.from(bytes).toString()) }).then(async (four) => {
      four.send({ host: '127.0.0.1', port: dual.local.port }, Buffer.from('from four'));
      await packet;
      dual.send(four.local, Buffer.from('from six'));
    });
  });
  expect(await packet).toBe('127.0.0.1');
  expect(await back).toBe('from six');
});

test('a port in use and a foreign address reject with a clear error', async () => {
  const first = await open();
  await expect(open({ bind: first.local })).rejects.toMatchObject({
    code: 'EADDRINUSE',
    message: `cannot listen for gossip on 127.0.0.1:${first.local.port} (TCP): the port is in use by another program: stop it, or choose another port`,
  });
  await expect(open({ bind: { host: '192.0.2.1', port: 0 } })).rejects.toMatchObject({
    code: 'EADDRNOTAVAIL',
  });
});

test('the TCP port is closed when the UDP port is in use', async () => {
  const { createSocket } = await import('node:dgram');
  const udp = createSocket('udp4');
  const port = await freePort();
  await new Promise<void>((resolve) => udp.bind(port, '127.0.0.1', resolve));
  await expect(open({ bind: { host: '127.0.0.1', port } })).rejects.toMatchObject({ code: 'EADDRINUSE' });
  const tcp = createServer();
  await new Promise<void>((resolve, reject) => {
    tcp.once('error', reject);
    tcp.listen(port, '127.0.0.1', resolve);
  });
  await new Promise((resolve) => tcp.close(resolve));
  await new Promise<void>((resolve) => udp.close(() => resolve()));
});

test('a refused connection, a timeout and a closed connection are different failures', async () => {
  const asker = await open();
  const gone = await open();
  const { local } = gone;
  await gone.close();
  taken = 0;
  expect(await ask(asker, local, 'anybody?')).toBe('failed: refused');
  expect(taken).toBe(0);
  const mute = await open();
  expect(await ask(asker, mute.local, 'anybody?', 30)).toBe('failed: timeout');
  const closing = await open({
    onStream: () => ({ receive: () => ({ done: true, reply: null }), fail: () => {} }),
  });
  taken = 0;
  expect(await ask(asker, closing.local, 'anybody?')).toBe('failed: closed');
  expect(taken).toBe(1);
});

test('a slow peer is disconnected after the timeout', async () => {
  let failed: (reason: string) => void = () => {};
  const reason = new Promise<string>((resolve) => {
    failed = resolve;
  });
  const server = await open({
    streamTimeoutMs: 60,
    onStream: () => ({ receive: () => streamMore, fail: (why) => failed(why) }),
  });
  const socket = connect(server.local.port, server.local.host);
  const interval = setInterval(() => socket.write('x'), 10);
  socket.on('error', () => {});
  await new Promise((resolve) => socket.on('close', resolve));
  clearInterval(interval);
  expect(await reason).toBe('timeout');
  expect(server.counters.streams_timed_out).toBe(1);
});

test('a new connection closes the oldest one of an address that has too many', async () => {
  const lines: string[] = [];
  const server = await open({ streamTimeoutMs: 60_000, onRefused: (_, text) => lines.push(text) });
  const clients = await openClients(388, server.local.port);
  await expect.poll(() => countClosed(clients.slice(0, 4))).toBe(4);
  expect(server.counters).toMatchObject({ streams_too_many: 4, streams_served: 388 });
  expect(lines[0]).toMatch(
    /^closed the connection of 127\.0\.0\.1:\d+ on the gossip port: its address has 384 /,
  );
});

test('the largest push/pull gets through after unfinished streams have filled the budget', async () => {
  const [key, label] = [new Uint8Array(16), new Uint8Array(0)];
  const userState = Buffer.alloc(19 * 1024 * 1024, 'state');
  const stream = encodeStream(
    { type: 'pushPull', join: false, nodes: [], userState },
    { sender: 'client', label, compress: false, seal: { key, nonce: new Uint8Array(12) } },
  );
  let receivedBytes = 0;
  const onStream = (): StreamReader => {
    const decoder = new StreamDecoder('client', { label, keys: [key] });
    return {
      receive(bytes) {
        receivedBytes += bytes.length;
        const progress = decoder.push(bytes);
        if (progress.state !== 'complete' || progress.message.type !== 'pushPull') return streamMore;
        return { done: true, reply: Buffer.from(`${userState.equals(progress.message.userState)}`) };
      },
      fail: () => decoder.end(),
    };
  };
  const server = await open({ streamTimeoutMs: 60_000, onStream });
  const flood = await openClients(6, server.local.port, stream.subarray(0, 4_000_000));
  await expect.poll(() => receivedBytes).toBe(24_000_000);
  const honest = await openClient(server.local.port, stream);
  await expect.poll(honest.received).toBe('true');
  await expect.poll(() => countClosed(flood)).toBe(5);
});

test('a packet that cannot be sent is counted', async () => {
  const four = await open();
  four.send({ host: '::1', port: 1 }, Buffer.from('x'));
  expect(four.counters.packets_unsendable).toBe(1);
});

test('`close` ends all streams', async () => {
  const asker = await open();
  const mute = await open();
  const pending = ask(asker, mute.local, 'anybody?');
  await asker.close();
  expect(await pending).toBe('failed: closed');
  expect(await ask(asker, mute.local, 'anybody?')).toBe('failed: error');
});

test('a packet to port 0 is counted and dropped', async () => {
  const transport = await open();
  transport.send({ host: '127.0.0.1', port: 0 }, Uint8Array.of(1));
  expect(transport.counters.packets_unsendable).toBe(1);
});

test('an address that Node.js refuses is a failed exchange or an unsendable packet', async () => {
  const transport = await open();
  const to = { host: '127.0.0.1', port: 65_536 };
  expect(await ask(transport, to, 'hello.')).toBe('failed: error');
  transport.send(to, Buffer.from('hello'));
  expect(transport.counters.packets_unsendable).toBe(1);
});

/**
 * Returns a function that asks for a reply from the address `from`, never reads the reply, and resolves with
 * whether it was sent.
 */
async function withUnreadReplies() {
  const largest = new Uint8Array(16 * 1024 * 1024);
  const refused: string[] = [];
  let onRequest = () => largest;
  const { local } = await open({
    streamTimeoutMs: 600_000,
    onRefused: (source) => refused.push(source),
    onStream: () => ({ ...silent, receive: () => ({ done: true, reply: onRequest() }) }),
  });
  return async (from: string, bytes = largest.length) => {
    const { socket } = await openClient(local.port, '', from);
    await new Promise<void>((resolve) => {
      onRequest = () => {
        resolve();
        return largest.subarray(0, bytes);
      };
      socket.pause().write('?');
    });
    return refused.pop() !== from;
  };
}

test('unread replies for one address leave room for the replies to another', async () => {
  const isSent = await withUnreadReplies();
  for (let n = 0; n < 8; n++) expect(await isSent('127.0.0.2')).toBe(n < 4);
  expect(await isSent('127.0.0.1')).toBe(true);
});

test('beyond 128 MiB of unread replies, only replies of up to 4 KiB are sent', async () => {
  const isSent = await withUnreadReplies();
  for (let n = 2; n < 10; n++) expect(await isSent(`127.0.0.${n}`)).toBe(true);
  expect(await isSent('127.0.0.1', 4_097)).toBe(false);
  expect(await isSent('127.0.0.1', 4_096)).toBe(true);
});
