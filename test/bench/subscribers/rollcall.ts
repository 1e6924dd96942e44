/** Three servers of rollcall and a client agent. */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { Pool } from 'undici';
import { WebSocket } from 'ws';
import type { connect as Connect } from '../../../agent/api/client/index.ts';
import { ownCheckout } from '../../launcher/service-flags.ts';
import { Cluster, type ClusterOptions, host } from '../consul/cluster.ts';
import { temporaryFolder } from '../support/program.ts';
import { inParallel } from './in-parallel.ts';
import { changeFinder, hosts, outputOf, type Subscription, type System, services } from './system.ts';

export async function startRollcall(
  name: string,
  firstPort: number,
  options: ClusterOptions,
): Promise<System> {
  const cluster = new Cluster('rollcall', temporaryFolder(), firstPort, { ...options, clients: 1 });
  await cluster.start();
  const leader = await cluster.leader();
  const servers = [...cluster.servers.filter((server) => server !== leader), leader];
  const client = cluster.clients[0]!;
  const library = join(options.tree ?? ownCheckout, 'dist/agent/api/client/index.js');
  const { connect } = (await import(library)) as { connect: typeof Connect };
  const pool = new Pool(`http://${host}:${leader.port}`, { connections: 64 });
  const register = async (number: number, Status: string, Output: string, rest: object): Promise<void> => {
    const Check = {
      CheckID: 'http',
      Name: 'http',
      ServiceID: `service-${number % services}`,
      Status,
      Output,
    };
    const body = JSON.stringify({ Node: `host-${number}`, Address: '127.0.0.1', Check, ...rest });
    const response = await pool.request({ method: 'PUT', path: '/v1/catalog/register', body });
    const text = await response.body.text();
    if (response.statusCode !== 200) throw new Error(`${name}: ${response.statusCode} ${text}`);
  };
  await inParallel(hosts, (number) =>
    register(number, 'passing', '', { Service: { Service: `service-${number % services}` } }),
  );
  let cursors = 0;

  async function subscribe({ server, service, after, way, onChange }: Subscription): Promise<() => unknown> {
    const address = `${host}:${(way === 'client agent' ? client : servers[server]!).port}`;
    const find = changeFinder(onChange);
    if (way === 'client and cursor') {
      const abort = new AbortController();
      const cursor = `bench-${cursors++}`;
      const opened = Promise.withResolvers<void>();
      const events = connect([`http://${address}`], { onOpen: () => opened.resolve() }).events({
        kinds: ['check.changed'],
        cursor,
        signal: abort.signal,
        ...(service !== undefined && { services: [`service-${service}`] }),
        ...(after !== undefined && { after }),
      });
      const reading = (async () => {
        for await (const event of events) if ('Output' in event) find(event.Output);
      })();
      await Promise.race([opened.promise, reading]);
      return async () => {
        abort.abort();
        await reading;
        await fetch(`http://${address}/v1/events/cursors/${cursor}`, { method: 'DELETE' });
      };
    }
    const query = new URLSearchParams({
      kind: 'check.changed',
      ...(service !== undefined && { service: `service-${service}` }),
      ...(after !== undefined && { after: String(after) }),
    });
    const target = `${address}/v1/events/stream?${query}`;
    if (way === 'websocket') {
      const socket = new WebSocket(`ws://${target}`).on('message', (data: Buffer) => find(data));
      await once(socket, 'open');
      return () => socket.terminate();
    }
    const request = get(`http://${target}`, { agent: false, headers: { accept: 'application/x-ndjson' } });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(`${name}: the stream has status ${response.statusCode}`);
    response.on('data', find).on('error', () => {});
    return () => request.destroy();
  }

  return {
    name,
    pids: (way) =>
      [...servers, ...(way === 'client agent' ? [client] : [])].map(({ program }) => program.pid),
    write: (change) =>
      register(change.host, change.status, outputOf(change.serial), { SkipNodeUpdate: true }),
    async position() {
      const { headers, body } = await pool.request({ method: 'GET', path: '/v1/events?limit=1' });
      await body.dump();
      return Number(headers['x-rollcall-offset']);
    },
    subscribe,
    stop: () => pool.destroy().then(() => cluster.stop()),
  };
}
