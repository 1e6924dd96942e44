/** Three servers of etcd, used through gRPC, which is faster than their JSON gateway. */
import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { startEtcd as startServers } from '../support/compared-servers.ts';
import { temporaryFolder } from '../support/program.ts';
import { inParallel } from './in-parallel.ts';
import { changeFinder, hosts, messageOf, type System, services } from './system.ts';

export async function startEtcd(): Promise<System> {
  const { httpPort, followerPorts, pids, stop } = await startServers(temporaryFolder());
  const ports = [...followerPorts, httpPort];
  const leader = session(httpPort);
  const put = async (host: number, value: Buffer): Promise<void> => {
    const key = Buffer.from(`service-${host % services}/host-${host}`);
    const call = start(leader, 'KV/Put').end(frame(field(1, key), field(2, value)));
    const [trailers] = await once(call.resume(), 'trailers');
    if (trailers['grpc-status'] !== '0') throw new Error(`etcd: ${trailers['grpc-message']}`);
  };
  await inParallel(hosts, (host) => put(host, Buffer.alloc(330, ' ')));
  return {
    name: 'etcd',
    pids: () => pids,
    write: (change) => put(change.host, messageOf(change)),
    async position() {
      const url = `http://127.0.0.1:${httpPort}/v3/maintenance/status`;
      const status = (await (await fetch(url, { method: 'POST', body: '{}' })).json()) as {
        header: { revision: string };
      };
      return Number(status.header.revision);
    },
    async subscribe({ server, service, after, onChange }) {
      const own = session(ports[server]!);
      const [from, until] =
        service === undefined ? ['s', 't'] : [`service-${service}/`, `service-${service}0`];
      const range = [field(1, Buffer.from(from)), field(2, Buffer.from(until))];
      const watch = start(own, 'Watch/Watch').on('error', () => {});
      watch.write(frame(field(1, Buffer.concat([...range, field(3, after === undefined ? 0 : after + 1)]))));
      await once(watch.on('data', changeFinder(onChange)), 'data');
      return () => own.destroy();
    },
    async stop() {
      leader.destroy();
      await stop();
    },
  };
}

/** The windows are as large as those that gRPC's own clients reach. */
function session(port: number): ClientHttp2Session {
  const windowBytes = 16 * 1024 * 1024;
  const opened = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: windowBytes } });
  return opened.once('connect', () => opened.setLocalWindowSize(windowBytes));
}

function start(connection: ClientHttp2Session, method: string): ClientHttp2Stream {
  const headers = { 'content-type': 'application/grpc', te: 'trailers' };
  return connection.request({ ':method': 'POST', ':path': `/etcdserverpb.${method}`, ...headers });
}

function frame(...fields: Buffer[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(5), ...fields]);
  bytes.writeUInt32BE(bytes.length - 5, 1);
  return bytes;
}

/** One field of a Protocol Buffers message. */
function field(number: number, value: Buffer | number): Buffer {
  return typeof value === 'number'
    ? Buffer.from([number << 3, ...varint(value)])
    : Buffer.concat([Buffer.from([(number << 3) | 2, ...varint(value.length)]), value]);
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}
