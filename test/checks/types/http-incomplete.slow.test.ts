/** Responses that break off or hang. */
import http2 from 'node:http2';
import type { Socket } from 'node:net';
import { constants, gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { type HttpSpec, httpCheck } from '../../../checks/types/http.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { causeOf } from '../../../proto/wording/check-output.ts';
import { define } from '../fakes.ts';
import { certificate, closeServers, httpsServer, listening } from '../host/servers.ts';
import { context } from '../real-host.ts';

const checkType = httpCheck(hostHttp(hostLookup()), hostClock());
afterAll(closeServers);

/** The query says what to send, and how the response ends. */
function respond(request: http2.Http2ServerRequest, response: http2.Http2ServerResponse, socket: Socket) {
  const {
    end,
    bytes = 500,
    gzip,
    length,
    type,
    to,
  } = Object.fromEntries(new URLSearchParams(request.url.slice(2)));
  if (to) return void response.writeHead(302, { location: `/?end=${to}` }).end();
  const page = 'x'.repeat(Number(bytes));
  response.writeHead(200, {
    ...(gzip && { 'content-encoding': 'gzip' }),
    ...(length && { 'content-length': length }),
    ...(type && { 'content-type': type }),
  });
  const finishFlush = end === 'whole' ? constants.Z_FINISH : constants.Z_SYNC_FLUSH;
  const body = gzip ? gzipSync(page, { finishFlush }) : Buffer.from(page);
  if (end === 'whole') return void response.end(body);
  response.write(body, () =>
    setImmediate(() => {
      if (end === 'close') socket.end();
      if (end === 'reset') response.destroy();
    }),
  );
}

const sockets = new Map<number | undefined, Socket>();
const ports = {
  'HTTP/1.1': httpsServer('good', (request, response) =>
    respond(request as never, response as never, request.socket),
  ),
  'HTTP/2': listening(
    http2
      .createSecureServer(certificate('good'), (request, response) =>
        respond(request, response, sockets.get(request.socket.remotePort)!),
      )
      .on('secureConnection', (socket) => sockets.set(socket.remotePort, socket)),
  ),
};

const brokenOff = 'critical: 200 OK, but the body is incomplete: the server broke it off';
const hung = 'critical: 200 OK, but the body is incomplete: the rest did not arrive before the timeout';
const passes = 'passing: 200 OK';

const cases: Array<[query: string, keys: object, expected: string]> = [
  ['end=whole', {}, passes],
  ['end=whole&gzip=1', {}, passes],
  ['end=whole&bytes=0', {}, passes],
  ['end=whole&bytes=900000', { assert: { body_not: 'Fatal error' } }, passes],
  ['end=whole&length=500', { method: 'HEAD' }, passes],
  ['end=hang&bytes=1100000', {}, passes],
  ['end=hang&bytes=5000', { allow_incomplete_body: true }, passes],
  ['end=close', { allow_incomplete_body: true }, passes],
  ['end=hang&bytes=5000&type=text/event-stream', {}, passes],
  ['end=close&type=text/event-stream', {}, brokenOff],
  ['end=close&bytes=50000', {}, brokenOff],
  ['end=close&bytes=900000&gzip=1', {}, brokenOff],
  ['end=hang', {}, hung],
  ['end=hang&gzip=1', { assert: { status: 200 } }, hung],
  ['end=close', {}, brokenOff],
  ['end=close&length=900', {}, brokenOff],
  ['end=close&gzip=1', {}, brokenOff],
  ['end=close&bytes=5000', { assert: { body_not: 'Fatal error' } }, brokenOff],
  ['end=reset', {}, brokenOff],
  ['to=close', {}, brokenOff],
];

test.each(
  (['HTTP/1.1', 'HTTP/2'] as const).flatMap((protocol) => cases.map((each) => [protocol, ...each] as const)),
)('%s with %s and %j', async (protocol, query, keys, expected) => {
  const http = `https://localhost:${await ports[protocol]}/?${query}`;
  const definition = define({ http, interval: '10s', tls_skip_verify: true, ...keys });
  const timeoutMs = query.includes('hang') ? 1_000 : 10_000;
  const { status, output } = await checkType.run(definition.spec as HttpSpec, context({ timeoutMs }));
  expect(`${status}: ${causeOf(output)}`).toBe(expected);
});
