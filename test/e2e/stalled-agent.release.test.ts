/** An agent whose main thread is blocked by a signal handler that the test adds. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { LocalEvent } from '../../proto/schema/local-event.ts';
import { TestFleet, until } from './agents.ts';

const blockedMs = 13_000;
const block = `process.on('SIGUSR2', () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${blockedMs}));`;

let fleet: TestFleet;

beforeEach(async () => {
  fleet = await TestFleet.create();
});

afterEach(() => fleet.stop());

test('an agent with a blocked main thread is reported by gossip and in the catalog, and not declared failed', async () => {
  const [server] = await fleet.startServers(1);
  const hook = join(fleet.folder, 'block.mjs');
  await writeFile(hook, block);
  const stalling = await fleet.start(
    'web',
    ['--join', server!.gossip],
    {},
    { NODE_OPTIONS: `--import ${hook}` },
  );
  const local = async () => (await server!.get<LocalEvent[]>('/v1/events/local?node=web')) ?? [];
  const log = async () => (await server!.get<HealthEvent[]>('/v1/events?after=0&node=web')) ?? [];
  const hasEvent = (events: readonly { Kind: string; Check: string }[], kind: string, check = '') =>
    events.some((event) => event.Kind === kind && event.Check === check);
  await until('web is in the catalog', async () => hasEvent(await log(), 'node.joined'));
  // The leader verifies a stall over this connection, and gossip may be faster.
  await until('web is connected', () => stalling.log().includes('connected to server'));

  stalling.process.signal('SIGUSR2');
  const stalled = await until('gossip reports it', async () =>
    (await local()).find(({ Kind }) => Kind === 'agent.stalled'),
  );
  expect(stalled.Output).toMatch(/^the main thread of this agent has been blocked for \d+ s$/);
  await until('the leader adds a check', async () => hasEvent(await log(), 'check.added', '_agent_stalled'));
  expect(hasEvent(await log(), 'agent.stalled')).toBe(false);

  await until('it reports the stall itself when it runs again', async () =>
    hasEvent(await log(), 'agent.stalled'),
  );
  // The catalog may get the check a moment after the event.
  await until('the catalog shows the check', async () => {
    const critical = await server!.get<Array<{ Node: string; CheckID: string }>>('/v1/health/state/critical');
    return critical?.some(({ Node, CheckID }) => Node === 'web' && CheckID === '_agent_stalled');
  });
  expect(hasEvent(await log(), 'node.failed')).toBe(false);
  expect(hasEvent(await local(), 'node.failed')).toBe(false);
});
