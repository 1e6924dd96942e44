import { expect, test } from 'vitest';
import {
  type CheckEvent,
  checkEventName,
  decodeCheckEvent,
} from '../../../../agent/gossip/events/check-event.ts';
import { CheckEventSender } from '../../../../agent/gossip/events/check-event-sender.ts';
import { LocalState } from '../../../../agent/local/local-state.ts';
import type { CheckStatus } from '../../../../proto/schema/status.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

/** An agent with checks, and the events that it sends. */
function harness() {
  const clock = new VirtualClock();
  const sent: { atMs: number; event: CheckEvent }[] = [];
  const sender = new CheckEventSender({
    node: 'web-1',
    clock,
    fire: (name, payload) => {
      expect(name).toBe(checkEventName);
      sent.push({ atMs: clock.nowMs(), event: decodeCheckEvent(payload)! });
    },
  });
  const state = new LocalState({ wallMs: () => clock.wallMs(), record: () => {} });
  state.onStatusChange((change) => sender.receive(change));
  const add = (id: string, status: CheckStatus = 'passing') =>
    state.putCheck({
      id,
      name: id,
      notes: '',
      status,
      output: '',
      serviceId: '',
      type: 'ttl',
      definition: {},
    });
  const become = (id: string, status: CheckStatus) => state.changeStatus(id, status, `is ${status}`, 'ttl');
  const lines = () => sent.map(({ atMs, event }) => `${atMs} ${event.check} ${event.from}→${event.to}`);
  return { clock, sender, sent, add, become, lines };
}

test('a change is sent at once, with the old and the new status', () => {
  const agent = harness();
  agent.add('http');
  agent.clock.runFor(500);
  agent.become('http', 'critical');
  expect(agent.sent).toEqual([
    {
      atMs: 500,
      event: {
        node: 'web-1',
        service: '',
        serviceName: '',
        check: 'http',
        from: 'passing',
        to: 'critical',
        cause: 'ttl',
        output: 'is critical',
        observedAtWallMs: agent.clock.wallMs(),
        omitted: 0,
      },
    },
  ]);
});

test('a host where everything fails sends five events at once and then one a second', () => {
  const agent = harness();
  const ids = Array.from({ length: 8 }, (_, number) => `c${number}`);
  for (const id of ids) agent.add(id);
  for (const id of ids) agent.become(id, 'critical');
  agent.clock.runFor(10_000);
  expect(agent.sent.map(({ atMs }) => atMs)).toEqual([0, 0, 0, 0, 0, 1_000, 2_000, 3_000]);
});

test('a pause of five seconds restores the whole burst, a shorter one a part of it', () => {
  const agent = harness();
  const fail = (ids: string) => {
    for (const id of ids) agent.add(id);
    for (const id of ids) agent.become(id, 'critical');
    agent.clock.runFor(4_000);
    return agent.sent.splice(0).map(({ atMs }) => atMs);
  };
  expect(fail('abcdefg')).toEqual([0, 0, 0, 0, 0, 1_000, 2_000]);
  expect(fail('hijkl')).toEqual([4_000, 4_000, 5_000, 6_000, 7_000]);
  agent.clock.runFor(2_000);
  expect(fail('mnopq')).toEqual([10_000, 10_000, 10_000, 11_000, 12_000]);
  agent.clock.runFor(60_000);
  expect(fail('rstuv')).toEqual(Array.from({ length: 5 }, () => 74_000));
});

test('a full queue drops the oldest change', () => {
  const agent = harness();
  const ids = Array.from({ length: 5 + 256 + 2 }, (_, number) => `c${number}`);
  for (const id of ids) agent.add(id);
  for (const id of ids) agent.become(id, 'critical');
  expect(agent.sender.counts()).toEqual({ sent: 5, omitted: 2, waiting: 256 });
  agent.clock.runFor(1_000);
  expect(agent.sent.at(-1)!.event).toMatchObject({ check: 'c7', omitted: 2 });
});

test('for a flapping check the newest status is sent, with the number of omitted changes', () => {
  const agent = harness();
  agent.add('flap');
  for (let i = 0; i < 50; i++) {
    agent.become('flap', i % 2 === 0 ? 'critical' : 'passing');
    agent.clock.runFor(100);
  }
  agent.clock.runFor(5_000);
  const { sent, omitted, waiting } = agent.sender.counts();
  expect([sent + omitted, waiting]).toEqual([50, 0]);
  expect(sent).toBeLessThanOrEqual(5 + 5 + 1);
  expect(agent.sent.reduce((sum, { event }) => sum + event.omitted, 0)).toBe(omitted);
  expect(agent.sent.at(-1)!.event.to).toBe('passing');
});

test('a first result is sent only when it is not passing', () => {
  const agent = harness();
  for (let number = 0; number < 100; number++) {
    agent.add(`c${number}`, 'pending');
    agent.become(`c${number}`, 'passing');
  }
  agent.add('late', 'pending');
  agent.become('late', 'critical');
  agent.become('c0', 'critical');
  agent.clock.runFor(5_000);
  expect(agent.lines()).toEqual(['0 late pending→critical', '0 c0 passing→critical']);
  expect(agent.sender.counts()).toEqual({ sent: 2, omitted: 0, waiting: 0 });
});

test('a check with an id that is too long counts as omitted', () => {
  const agent = harness();
  const long = 'x'.repeat(500);
  agent.add(long);
  agent.add('short');
  agent.become(long, 'critical');
  agent.become('short', 'critical');
  expect(agent.sent.map(({ event }) => [event.check, event.omitted])).toEqual([['short', 1]]);
  expect(agent.sender.counts()).toEqual({ sent: 1, omitted: 1, waiting: 0 });
});

test('nothing is sent after `stop`', () => {
  const agent = harness();
  agent.add('flap');
  for (let i = 0; i < 20; i++) agent.become('flap', i % 2 === 0 ? 'critical' : 'passing');
  const before = agent.sent.length;
  agent.sender.stop();
  agent.clock.runFor(60_000);
  expect(agent.sent).toHaveLength(before);
});
