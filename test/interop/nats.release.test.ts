/** Runs the example that forwards events to NATS JetStream. The tests share one stream, and run in order. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ManagedProcess } from '../../examples/demo/process.ts';
import { startApi } from '../agent/api/http/harness.ts';
import { type TestAgent, TestFleet, until } from '../e2e/agents.ts';
import { describeWithPeers, findProgram } from '../peers.ts';
import { freePort } from '../ports.ts';

const example = fileURLToPath(new URL('../../dist/examples/subscribers/forward-to-nats.js', import.meta.url));

let fleet: TestFleet;
let port: number;
let broker: ChildProcess;
let connection: NatsConnection;
let streams: JetStreamManager['streams'];

async function startBroker(): Promise<void> {
  const args = ['--jetstream', '--addr', '127.0.0.1', '--port', `${port}`, '--store_dir', fleet.folder];
  broker = spawn(findProgram('nats-server')!, args, { stdio: 'ignore' });
  connection = await until('NATS listens', () => connect({ port, reconnect: false }).catch(() => undefined));
  ({ streams } = await jetstreamManager(connection));
}

async function killBroker(): Promise<void> {
  broker.kill('SIGKILL');
  await once(broker, 'exit');
}

function forward(subject: string, agentUrl: string): ManagedProcess {
  const forwarder = new ManagedProcess('forwarder', [example, `127.0.0.1:${port}`, subject, agentUrl]);
  onTestFinished(() => forwarder.kill());
  return forwarder;
}

async function stored(subject: string): Promise<Array<{ Offset?: number }>> {
  const { last_seq: length } = (await streams.info('events')).state;
  const messages = await Promise.all(
    Array.from({ length }, (_, index) => streams.getMessage('events', { seq: index + 1 })),
  );
  return messages.filter((message) => message!.subject === subject).map((message) => message!.json());
}

/** Writes 150 events, and resolves when the first one is published, so that a fault can interrupt the rest. */
async function beginBurst(server: TestAgent, Node: string): Promise<void> {
  const published = connection.subscribe('rollcall.berlin');
  await connection.flush();
  const Checks = Array.from({ length: 150 }, (_, index) => ({ Name: `check-${index}`, Status: 'passing' }));
  const answer = await server.fetch('PUT', '/v1/catalog/register', { Node, Address: '192.0.2.1', Checks });
  expect(answer).toMatchObject({ status: 200 });
  for await (const message of published) if (message.json<{ Node: string }>().Node === Node) return;
}

async function untilEqual(server: TestAgent, earlier: readonly unknown[] = []): Promise<unknown[]> {
  const events = await until('the log has events', async () => {
    const events = await server.get<unknown[]>('/v1/events?after=0');
    return events?.length ? events : undefined;
  });
  const expected = [...earlier, ...events];
  // The server may write further events about itself.
  await expect
    .poll(async () => (await stored('rollcall.berlin')).slice(0, expected.length))
    .toEqual(expected);
  return expected;
}

describeWithPeers('the forwarder to NATS JetStream', ['nats-server'], () => {
  beforeAll(async () => {
    fleet = await TestFleet.create();
    port = await freePort();
    await startBroker();
    await streams.add({ name: 'events', subjects: ['rollcall.*'] });
  });

  afterAll(async () => {
    await killBroker();
    await fleet.stop();
  });

  test('stores each event once, although the forwarder, NATS and rollcall are killed', async () => {
    const server = (await fleet.startServers(1))[0]!;
    const start = () => forward('rollcall.berlin', server.url);
    const first = start();
    await beginBurst(server, 'web-1');
    await first.kill();

    const second = start();
    await beginBurst(server, 'web-2');
    await killBroker();
    expect(await second.ended).toBe(1);
    await startBroker();

    const third = start();
    await beginBurst(server, 'web-3');
    await server.process.kill();
    server.restart();
    await fleet.until('the server is back', () => server.get<string>('/v1/status/leader').then(Boolean));
    await beginBurst(server, 'web-4');
    expect((await untilEqual(server)).length).toBeGreaterThan(600);

    // The cluster is set up anew while the forwarder is stopped.
    await third.kill();
    await server.process.kill();
    await rm(server.folder, { recursive: true });
    const earlier = await stored('rollcall.berlin');
    server.restart();
    start();
    await untilEqual(server, [...earlier, { Gap: expect.objectContaining({ To: 0 }) }]);
  });

  const offsets = async (subject: string) => (await stored(subject)).map(({ Offset }) => Offset ?? 'gap');

  test('a second cluster feeds the same stream, and two copies of its forwarder double nothing', async () => {
    const on = await startApi();
    const copies = [1, 2].map(() => forward('rollcall.paris', on.url('')));
    let flaps = 0;
    await until('NATS has refused one copy', () => {
      on.server.flap('web-1', flaps++ % 2 === 0 ? 'critical' : 'passing');
      return copies.some(({ lines }) => lines.join().includes('wrong last sequence'));
    });
    const expected = Array.from({ length: flaps + 1 }, (_, index) => index + 1);
    await expect.poll(() => offsets('rollcall.paris')).toEqual(expected);
  });

  test('a restart just after the gap of a new event log does not repeat that gap', async () => {
    const on = await startApi();
    on.server.flap('web-1', 'critical');
    const before = forward('rollcall.rome', on.url(''));
    await expect.poll(() => offsets('rollcall.rome')).toEqual([1, 2]);
    await before.kill();
    const anew = await startApi();
    anew.server.logId = 'log-2';
    const between = forward('rollcall.rome', anew.url(''));
    await expect.poll(() => offsets('rollcall.rome')).toEqual([1, 2, 'gap']);
    await between.kill();
    anew.server.flap('web-1', 'critical');
    forward('rollcall.rome', anew.url(''));
    await expect.poll(() => offsets('rollcall.rome')).toEqual([1, 2, 'gap', 1, 2]);
  });
});
