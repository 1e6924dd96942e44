import { expect, test } from 'vitest';
import {
  RejectedPackets,
  type RejectedPacketsReport,
} from '../../../../agent/gossip/core/rejected-packets.ts';
import { setup } from './harness.ts';

function make() {
  const { clock, core } = setup();
  const callbacks: RejectedPacketsReport[] = [];
  const rejectedPackets = new RejectedPackets({
    timers: core.timers,
    counters: core.counters,
    onReport: (report) => callbacks.push(report),
  });
  const reject = (host: string, times: number) => {
    for (let i = 0; i < times; i++) rejectedPackets.count({ host, port: 1 }, 'wrong-key');
  };
  return { clock, core, callbacks, rejectedPackets, reject };
}

test('the first rejected packet is reported at once, later ones once a minute', () => {
  const { clock, reject, callbacks } = make();
  reject('10.0.0.1', 1);
  clock.runFor(1);
  expect(callbacks).toEqual([{ reasons: { 'wrong-key': 1 }, sources: [{ host: '10.0.0.1', count: 1 }] }]);
  for (let i = 1; i <= 20; i++) reject(`10.0.1.${i}`, i);
  clock.runFor(59_000);
  expect(callbacks).toHaveLength(1);
  clock.runFor(2_000);
  expect(callbacks).toHaveLength(2);
  expect(callbacks[1]?.reasons).toEqual({ 'wrong-key': 210 });
  expect(callbacks[1]?.sources).toHaveLength(10);
  expect(callbacks[1]?.sources[0]).toEqual({ host: '10.0.1.20', count: 20 });
  clock.runFor(600_000);
  expect(callbacks).toHaveLength(2);
});

test('garbage is counted and not reported', () => {
  const { clock, rejectedPackets, core, callbacks } = make();
  rejectedPackets.count({ host: '10.0.0.1', port: 1 }, 'truncated');
  clock.runFor(120_000);
  expect(callbacks).toEqual([]);
  expect(core.counters.get('rejected_truncated')).toBe(1);
});

test('forged source addresses do not fill the memory', () => {
  const { clock, reject, callbacks } = make();
  reject('10.0.0.1', 1);
  clock.runFor(1);
  for (let i = 0; i < 3_000; i++) reject(`host ${i}`, 1);
  clock.runFor(60_000);
  expect(callbacks[1]?.sources[0]).toEqual({ host: 'others', count: 2_000 });
});
