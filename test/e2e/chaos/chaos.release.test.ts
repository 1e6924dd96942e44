/**
 * Kills servers, agents and connections at random while checks change and subscribers of all kinds read
 * events. In the end, each change that an agent has acknowledged must be in the event log once, and each
 * subscriber must have all events. `ROLLCALL_CHAOS_SECONDS=300` sets the duration.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { type TestAgent, TestFleet, until } from '../agents.ts';
import { CheckDriver, findLostChanges } from './driver.ts';
import { findFirstDifference, findInvalidEvents, findMissedEvents } from './event-checks.ts';
import { Relay } from './relay.ts';
import {
  ClientSubscriber,
  CursorSubscriber,
  FilteredSubscriber,
  LongPollSubscriber,
  SseSubscriber,
  type Subscriber,
  WebSocketSubscriber,
} from './subscribers.ts';

const chaosMs = Number(process.env.ROLLCALL_CHAOS_SECONDS ?? 4) * 1_000;
const checksPerAgent = 3;
const changeEveryMs = 150;
const timeoutMs = 120_000;

let fleet: TestFleet;
const relays: Relay[] = [];
const subscribers: Subscriber[] = [];
const drivers: CheckDriver[] = [];

beforeEach(async () => {
  fleet = await TestFleet.create();
});

afterEach(async () => {
  await Promise.all(drivers.map((driver) => driver.stop()));
  await Promise.all(subscribers.map((subscriber) => subscriber.stop()));
  for (const relay of relays) relay.stop();
  await fleet.stop();
});

const seconds = (from: number, to: number) => (from + Math.random() * (to - from)) * 1_000;
const oneOf = <T>(list: readonly T[]): T => list[Math.floor(Math.random() * list.length)]!;

/** Injects one fault at a time, so that there is a majority most of the time. */
async function injectFault(servers: readonly TestAgent[]): Promise<string> {
  const server = oneOf(servers);
  const choice = Math.random();
  if (choice < 0.35) {
    await server.process.kill();
    await pause(seconds(0.2, 2));
    server.restart();
    return `killed ${server.name}`;
  }
  if (choice < 0.5) {
    server.process.signal('SIGSTOP');
    await pause(seconds(0.5, 3));
    server.process.signal('SIGCONT');
    return `stopped ${server.name} for a while`;
  }
  if (choice < 0.65) {
    const driver = oneOf(drivers);
    await driver.killAgent(seconds(0.1, 1));
    return `killed ${driver.agent.name}`;
  }
  for (const relay of relays) relay.cut();
  return 'cut the connections';
}

/** Returns the whole event log, or undefined if a request fails. */
async function readLog(agent: TestAgent): Promise<HealthEvent[] | undefined> {
  const log: HealthEvent[] = [];
  for (;;) {
    const page = await agent.get<HealthEvent[]>(`/v1/events?after=${log.length}`);
    if (page === undefined) return undefined;
    if (page.length === 0) return log;
    log.push(...page);
  }
}

test(
  'no event is lost, duplicated or changed while processes and connections are killed',
  async () => {
    const servers = await fleet.startServers(3);
    const join = servers.flatMap(({ gossip }) => ['--join', gossip]);
    for (const name of ['web-1', 'web-2']) {
      const driver = new CheckDriver(await fleet.start(name, join), checksPerAgent, changeEveryMs);
      await until(`${name} answers`, () => driver.agent.get('/v1/status/leader'));
      await driver.start();
      drivers.push(driver);
    }
    const ports = fleet.agents.map((agent) => agent.ports.http);
    const kinds = {
      ClientSubscriber,
      LongPollSubscriber,
      SseSubscriber,
      WebSocketSubscriber,
      FilteredSubscriber,
      CursorSubscriber,
    };
    for (const [name, kind] of Object.entries(kinds)) {
      const relay = await Relay.start(ports);
      relays.push(relay);
      subscribers.push(new kind(name, relay.address));
    }
    for (const subscriber of subscribers) subscriber.start();
    await until(
      'all subscribers are connected',
      () => subscribers.every(({ reached }) => reached > 0),
      timeoutMs,
    );

    const faults: string[] = [];
    const endMs = performance.now() + chaosMs;
    while (performance.now() < endMs) {
      faults.push(await injectFault(servers));
      await pause(seconds(0.1, 1));
    }
    await Promise.all(drivers.map((driver) => driver.stop()));

    const history = faults.join(', ');
    await until(
      'all journals are empty',
      async () => {
        const infos = await Promise.all(
          fleet.agents.map((agent) => agent.get<{ Journal: { Unacknowledged: number } }>('/v1/agent/info')),
        );
        return infos.every((info) => info?.Journal.Unacknowledged === 0);
      },
      timeoutMs,
    );
    const last = await until(
      'all servers have the same last event',
      async () => {
        const logs = await Promise.all(servers.map(readLog));
        const lengths = new Set(logs.map((log) => log?.length));
        return lengths.size === 1 && logs[0]?.length;
      },
      timeoutMs,
    );
    // A last event that all subscribers must receive.
    await until('one more change', async () => {
      const { agent } = drivers[0]!;
      await agent.fetch('PUT', '/v1/agent/check/warn/check-0?note=end').catch(() => undefined);
      return ((await readLog(agent))?.length ?? 0) > last;
    });
    const logs = await Promise.all(
      servers.map((server) => until('the log', () => readLog(server), timeoutMs)),
    );
    const [log] = logs as [HealthEvent[]];
    await until(
      `all subscribers have event ${log.length}: ${subscribers.map(({ name, reached }) => `${name} ${reached}`)}`,
      () => subscribers.every(({ reached }) => reached >= log.length),
      timeoutMs,
    );

    expect(findInvalidEvents(log), history).toEqual([]);
    for (const other of logs) expect(findFirstDifference(other.slice(0, log.length), log), history).toBe('');
    const outputs = log.filter(({ Output }) => Output.startsWith('#')).map(({ Output }) => Output);
    expect(new Set(outputs).size, `${history}: no duplicates`).toBe(outputs.length);
    for (const { episodes } of drivers)
      expect(findLostChanges(episodes, new Set(outputs)), history).toEqual([]);
    for (const subscriber of subscribers) {
      const { name, events, problems } = subscriber;
      const message = `${name}: ${history}`;
      expect(problems, message).toEqual([]);
      if (subscriber instanceof CursorSubscriber) {
        expect(findMissedEvents(events, log, events[0]!.Offset), message).toEqual([]);
      } else if (subscriber instanceof FilteredSubscriber) {
        const wanted = log.filter(({ Kind }) => Kind === 'check.changed');
        expect(findFirstDifference(events.slice(0, wanted.length), wanted), message).toBe('');
      } else expect(findFirstDifference(events.slice(0, log.length), log), message).toBe('');
    }
    console.log(`${faults.length} faults, ${log.length} events, ${outputs.length} changes of checks`);
  },
  chaosMs + 600_000,
);
