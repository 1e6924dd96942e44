/** An agent that gets an uncaught error from a signal handler that the test adds. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ManagedProcess } from '../../examples/demo/process.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { freePorts, program, TestFleet, until } from './agents.ts';

const throwOnSignal = `process.on('SIGUSR2', () => { throw new Error('a test bug'); });`;

let fleet: TestFleet;
let failing: ManagedProcess | null = null;

beforeEach(async () => {
  fleet = await TestFleet.create();
});

afterEach(async () => {
  await failing?.kill();
  await fleet.stop();
});

test('a client agent that ends with an uncaught error fails with that reason and does not leave', async () => {
  const [server] = await fleet.startServers(1);
  const ports = await freePorts();
  const hook = join(fleet.folder, 'throw.mjs');
  await writeFile(hook, throwOnSignal);
  failing = new ManagedProcess('failing', [
    ...['--import', hook, program, 'agent', '--node', 'web', '--bind', '127.0.0.1'],
    ...['--data-dir', join(fleet.folder, 'web'), '--join', server!.gossip, '--http-port', `${ports.http}`],
    ...['--serf-port', `${ports.serf}`, '--server-port', `${ports.server}`, '--dns-port', `${ports.dns}`],
  ]);
  const find = async (...kinds: string[]) =>
    (await server!.get<HealthEvent[]>('/v1/events?after=0&node=web'))?.find(({ Kind }) =>
      kinds.includes(Kind),
    );
  await until('web is in the catalog', () => find('node.joined'));

  failing.signal('SIGUSR2');
  const exit = await until('web is gone', () => find('node.failed', 'node.left'));
  expect(exit.Kind).toBe('node.failed');
  expect(JSON.stringify(exit.Evidence)).toContain('internal error: a test bug');
});
