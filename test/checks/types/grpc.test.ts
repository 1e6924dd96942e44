import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp2 } from '../../../checks/host/network/http2.ts';
import { grpcCheck } from '../../../checks/types/grpc.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { closedPort, closeServers, http2Server, tcpServer } from '../host/servers.ts';
import { context } from '../real-host.ts';

const checkType = grpcCheck(hostHttp2(hostLookup()));
afterAll(closeServers);

/** Responds with a different status for each service name. */
const health = http2Server((stream, headers) => {
  const chunks: Buffer[] = [];
  stream.on('data', (chunk: Buffer) => chunks.push(chunk));
  stream.on('end', () => {
    const request = Buffer.concat(chunks);
    const service = request.subarray(7).toString();
    const type = { 'content-type': 'application/grpc' };
    if (
      headers[':path'] !== '/grpc.health.v1.Health/Check' ||
      request.readUInt32BE(1) !== request.length - 5
    ) {
      stream.respond({ ...type, 'grpc-status': '3', 'grpc-message': 'bad%20request' }, { endStream: true });
    } else if (service === 'unknown') {
      stream.respond(
        { ...type, 'grpc-status': '5', 'grpc-message': 'unknown%20service' },
        { endStream: true },
      );
    } else if (service === 'html') {
      stream.respond({ ':status': 404 });
      stream.end('<html>');
    } else {
      const status = { '': 1, down: 2, idle: 0 }[service] ?? 1;
      const message = status === 0 ? Buffer.alloc(0) : Buffer.from([0x08, status]);
      const frame = Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]);
      stream.respond(type, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      stream.end(frame);
    }
  });
});

async function run(port: number, service = '', timeoutMs = 10_000) {
  const grpc = `127.0.0.1:${port}${service === '' ? '' : `/${service}`}`;
  const result = await checkType.run(
    define({ grpc, interval: '10s' }).spec as SpecOf<'grpc'>,
    context({ timeoutMs }),
  );
  return [result.status, result.output.replaceAll(String(port), 'PORT')];
}

test.each([
  ['', 'passing', 'gRPC check 127.0.0.1:PORT: success'],
  ['some.Service', 'passing', 'gRPC check 127.0.0.1:PORT/some.Service: success'],
  ['x'.repeat(300), 'passing', `gRPC check 127.0.0.1:PORT/${'x'.repeat(300)}: success`],
  ['down', 'critical', 'gRPC check 127.0.0.1:PORT/down: NOT_SERVING'],
  ['idle', 'critical', 'gRPC check 127.0.0.1:PORT/idle: UNKNOWN'],
  ['unknown', 'critical', 'rpc error: code = NotFound desc = unknown service'],
  [
    'html',
    'critical',
    'rpc error: code = Unavailable desc = unexpected HTTP status code received from server: 404',
  ],
])('service "%s" is %s', async (service, status, output) => {
  expect(await run(await health, service)).toEqual([status, output]);
});

test("a refused connection is critical with Consul's text", async () => {
  expect(await run(await closedPort())).toEqual([
    'critical',
    'rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing dial tcp 127.0.0.1:PORT: connect: connection refused"',
  ]);
});

test('a server that never responds is critical after the timeout', async () => {
  const port = await tcpServer();
  expect(await run(port, '', 100)).toEqual([
    'critical',
    'rpc error: code = DeadlineExceeded desc = context deadline exceeded',
  ]);
});

test('an invalid response is critical', async () => {
  const port = await http2Server((stream) => {
    stream.respond({}, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end('nonsense');
  });
  expect(await run(port)).toEqual(['critical', 'gRPC check 127.0.0.1:PORT: invalid response']);
});
