/** An agent that gets an uncaught error from a signal handler that the test adds. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { TestFleet, until } from './agents.ts';

const throwOnSignal = `process.on('SIGUSR2', () => { throw new Error('a test bug'); });`;

let fleet: TestFleet;

beforeEach(async () => {
  fleet = await TestFleet.create();
});

afterEach(() => fleet.stop());

test('a client agent that ends with an uncaught error fails with that reason and does not leave', async () => {
  const [server] = await fleet.startServers(1);
  const hook = join(fleet.folder, 'throw.mjs');
  await writeFile(hook, throwOnSignal);
  const failing = await fleet.start(
    'web',
    ['--join', server!.gossip],
    {},
    { NODE_OPTIONS: `--import ${hook}` },
  );
  const find = async (...kinds: string[]) =>
    (await server!.get<HealthEvent[]>('/v1/events?after=0&node=web'))?.find(({ Kind }) =>
      kinds.includes(Kind),
    );
  await until('web is in the catalog', () => find('node.joined'));

  failing.process.signal('SIGUSR2');
  const exit = await until('web is gone', () => find('node.failed', 'node.left'));
  expect(exit.Kind).toBe('node.failed');
  expect(JSON.stringify(exit.Evidence)).toContain('internal error: a test bug');
});
