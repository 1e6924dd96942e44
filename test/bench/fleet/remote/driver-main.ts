/**
 * A process with thousands of light agents. Its argument is the first two bytes of their source addresses,
 * such as `127.25`.
 */
import { Socket, type TcpSocketConnectOpts } from 'node:net';
import tls from 'node:tls';
import type { Logger } from '../../../../proto/runtime/logger.ts';
import type { CheckChange } from '../messages.ts';
import { countCalls } from './call-counts.ts';
import { type EnrolledHost, enrollHost, enrollInBulk } from './enroll.ts';
import { type LightAgent, type RemoteSettings, startLightAgent } from './light-agent.ts';

// The servers count connections by address, and the product has no setting for the source address.
const connect = Socket.prototype.connect as (options: TcpSocketConnectOpts) => Socket;
const byte = () => 1 + Math.floor(Math.random() * 250);
Socket.prototype.connect = function (this: Socket, options: TcpSocketConnectOpts) {
  return connect.call(this, {
    ...options,
    localAddress: `${process.argv[2]}.${100 + (byte() % 100)}.${byte()}`,
  });
} as Socket['connect'];

// Node.js would create a context for each connection, which is a fifth of the work of a handshake.
const contexts = new Map<unknown, tls.SecureContext>();
const connectTls = tls.connect;
tls.connect = ((options: tls.ConnectionOptions) => {
  const secureContext = contexts.get(options.cert) ?? tls.createSecureContext(options);
  contexts.set(options.cert, secureContext);
  return connectTls({ ...options, secureContext });
}) as typeof tls.connect;

const agents = new Map<string, LightAgent>();
const log = (line: string) => void process.send!({ line });
const logger: Logger = { debug: () => {}, info: () => {}, warn: log, error: log };

const methods = {
  enroll: ({ node, token }: { node: string; token: string }) => enrollHost(node, token),
  enrollInBulk,
  takeCallCounts: countCalls(),
  start: async ({
    host,
    settings,
    services,
  }: {
    host: EnrolledHost;
    settings: RemoteSettings;
    services: readonly string[];
  }) => void agents.set(host.node, await startLightAgent(host, settings, services, logger)),
  change: async ({ node, check, status }: CheckChange) => agents.get(node)!.setStatus(check, status),
  all: async (test: 'isConnected' | 'isInSync') => [...agents.values()].every((agent) => agent[test]()),
};
export type DriverMethods = typeof methods;

process.on('disconnect', () => process.exit(1));
process.on(
  'message',
  async ({ id, method, params }: { id: number; method: keyof DriverMethods; params: never }) => {
    process.send!({ id, answer: await methods[method](params) });
  },
);
