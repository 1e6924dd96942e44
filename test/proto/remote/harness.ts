/** A real remote port on loopback, with a CA, and stand-ins for what may sit in front of it. */
import { createPrivateKey, createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import { onTestFinished } from 'vitest';
import {
  createCa,
  issueNodeCertificate,
  issuePortCertificates,
} from '../../../agent/link/enrollment/x509.ts';
import type { RemoteDialError } from '../../../proto/remote/network.ts';
import { listenRemote, type PortCertificates } from '../../../proto/remote/port.ts';
import type { ByteStream } from '../../../proto/rpc/byte-stream.ts';
import type { ConnectionLimit } from '../../../proto/runtime/listeners/connection-limit.ts';

export async function makeCluster() {
  const pair = await createCa('rollcall cluster CA', 30);
  const authority = { cert: new X509Certificate(pair.cert), key: createPrivateKey(pair.key) };
  const ca = pair.cert;
  return {
    ca,
    authority,
    certificates: { ca, ...(await issuePortCertificates(authority)) },
    /** A negative `ttlMs` gives a certificate that has expired. */
    async host(node: string, ttlMs = 3_600_000, role: 'remote' | 'server' = 'remote') {
      const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      const publicKey = createPublicKey(privateKey)
        .export({ type: 'spki', format: 'der' })
        .toString('base64');
      const cert = await issueNodeCertificate(authority, { node, role, datacenter: 'dc1', publicKey, ttlMs });
      return { ca, cert, key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })) };
    },
  };
}

/** Opens a port that sends back what it receives, until the end of the test. */
export async function openPort(certificates: PortCertificates, limit?: ConnectionLimit, host = '127.0.0.1') {
  const seen = {
    streams: [] as ByteStream[],
    enrollments: [] as ByteStream[],
    rejected: [] as string[],
    hasLeader: true,
    isLoading: false,
  };
  const echo = (list: ByteStream[]) => (stream: ByteStream) => {
    list.push(stream);
    stream.budgeted?.release();
    stream.receive({ onData: (chunk) => stream.write(chunk), onDrain() {}, onClose() {} });
  };
  const server = await listenRemote(
    { host, port: 0 },
    certificates,
    {
      onStream: echo(seen.streams),
      onEnrollment: echo(seen.enrollments),
      onRejected: (_, error) => seen.rejected.push(error.message),
      hasLeader: () => seen.hasLeader,
      isLoading: () => seen.isLoading,
    },
    limit,
  );
  onTestFinished(() => {
    for (const stream of [...seen.streams, ...seen.enrollments]) stream.destroy();
    return server.close();
  });
  const { port } = server.address;
  return { seen, port, url: `http://127.0.0.1:${port}` };
}

/**
 * Listens until the end of the test, calls `onRequest` with the first data of each connection, and returns
 * the port.
 */
export async function standIn(onRequest: (socket: net.Socket, request: string) => void): Promise<number> {
  const sockets: net.Socket[] = [];
  const server = net.createServer((socket) => {
    sockets.push(socket.on('error', () => {}));
    socket.once('data', (chunk) => onRequest(socket, chunk.toString('latin1')));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as net.AddressInfo).port;
}

/** Connects `socket` to a port of loopback, and first sends `request` there. */
export function forward(socket: net.Socket, port: number, request = ''): net.Socket {
  const upstream = net.connect(port, '127.0.0.1').on('error', () => {});
  upstream.write(request, 'latin1');
  socket
    .once('close', () => upstream.destroy())
    .pipe(upstream)
    .pipe(socket);
  return upstream;
}

/** Sends bytes, and returns as many. Rejects if the stream closes first. */
export function roundTrip(stream: ByteStream, bytes: Buffer = Buffer.from('ping')): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = [];
    let missing = bytes.length;
    stream.receive({
      onData(chunk) {
        chunks.push(chunk);
        missing -= chunk.length;
        if (missing <= 0) resolve(Buffer.concat(chunks));
      },
      onDrain() {},
      onClose: () => reject(new Error('closed')),
    });
    stream.write(bytes);
  });
}

export function failureOf(dialing: Promise<ByteStream>): Promise<RemoteDialError> {
  return dialing.then(
    () => Promise.reject(new Error('the connection was opened')),
    (error: RemoteDialError) => error,
  );
}
