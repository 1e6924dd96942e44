/**
 * The callers without credentials of `main-thread.ts`. Each makes an ordinary handshake or request, waits for
 * the answer, and starts again. Arguments: the CA's file, the kinds (or `all`), and the servers' addresses.
 */
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import tls from 'node:tls';
import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { RemoteDialer } from '../../../proto/remote/dialer.ts';
import { ports } from './flood.ts';

const callersPerKind = 16;
const [caFile, chosen, ...addresses] = process.argv.slice(2);
const caFingerprint = fingerprintOf(readFileSync(caFile!, 'utf8'));
const unverified = { rejectUnauthorized: false, secureContext: tls.createSecureContext({ ca: [] }) };

type Call = (host: string, localAddress: string) => Promise<unknown>;

function get(client: typeof http | typeof https, port: number, path: string): Call {
  return async (host, localAddress) => {
    const request = client.get({ host, port, path, localAddress, agent: false, ...unverified });
    const [response] = await once(
      request.on('error', () => {}),
      'response',
    );
    await once(response.resume(), 'end');
  };
}

const calls: Record<string, Call> = {
  remote: get(https, ports.remote, '/health'),
  proxied: get(http, ports.remote, '/'),
  http: get(http, ports.http, '/v1/catalog/nodes'),
  https: get(https, ports.https, '/v1/status/leader'),
  status: get(http, ports.statusPage, '/v1/status/page'),
  async enroll(host) {
    const url = `https://${host}:${ports.remote}`;
    (await new RemoteDialer(null).dialEnrollment(url, { caFingerprint })).destroy();
  },
  async rpc(host, localAddress) {
    const socket = connect({ host, port: ports.rpc, localAddress });
    const secured = tls.connect({ socket, ...unverified }).on('error', () => {});
    await once(secured, 'secureConnect').finally(() => secured.destroy());
  },
  dns(host) {
    const resolver = new Resolver();
    resolver.setServers([`${host}:${ports.dns}`]);
    return resolver.resolve4('server-1.node.consul');
  },
};

const answers = Object.fromEntries(
  (chosen === 'all' ? Object.keys(calls) : chosen!.split(',')).map((kind) => [kind, 0]),
);

async function repeat(kind: string, host: string, localAddress: string): Promise<never> {
  for (;;)
    await calls[kind]!(host, localAddress).then(
      () => answers[kind]!++,
      // Quick retries would take the cores that the servers need to start.
      () => pause(1_000),
    );
}

for (const host of addresses)
  for (const kind of Object.keys(answers))
    for (let caller = 1; caller <= callersPerKind; caller++) void repeat(kind, host, `127.0.9.${caller}`);
process.on('message', () => process.send!(answers));
