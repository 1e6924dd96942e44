import { expect, test } from 'vitest';
import { GossipLoop } from '../../../../agent/gossip/core/gossip-loop.ts';
import { messageType } from '../../../../proto/gossip/memberlist-codec.ts';
import { setup } from './harness.ts';

function make(members: number) {
  const callback = { call: () => {} };
  const sim = setup({ onQueued: () => callback.call() });
  const records = Array.from({ length: members }, (_, index) => sim.addMember(`n${index}`));
  const spreader = new GossipLoop(sim.core);
  callback.call = () => spreader.onQueued();
  spreader.start();
  const tell = (name: string) =>
    sim.core.sender.broadcasts.memberlist.queue(Uint8Array.of(messageType.nackResp, 0x80), name);
  return { ...sim, records, spreader, tell };
}

test('a broadcast is sent to three members at once, and then at each interval', () => {
  const { clock, sent, tell } = make(8);
  tell('a');
  clock.runFor(0);
  expect(sent).toHaveLength(3);
  expect(new Set(sent.map(({ to }) => to)).size).toBe(3);
  clock.runFor(199);
  expect(sent).toHaveLength(3);
  clock.runFor(1);
  // Four times with nine members.
  expect(sent).toHaveLength(4);
  clock.runFor(5_000);
  expect(sent).toHaveLength(4);
});

test('broadcasts that are queued together leave in one packet', () => {
  const { clock, sent, tell } = make(8);
  for (const name of ['a', 'b', 'c']) tell(name);
  clock.runFor(0);
  expect(sent).toHaveLength(3);
  expect(sent[0]?.messages).toHaveLength(3);
});

test('many broadcasts do not raise the number of packets', () => {
  const { clock, sent, tell } = make(40);
  for (let i = 0; i < 1_000; i++) {
    tell(`n${i}`);
    clock.runFor(10);
  }
  const seconds = 10;
  // Three members in each of five rounds per second, and the burst at the start.
  expect(sent.length).toBeLessThanOrEqual(3 * 5 * seconds + 3 * 3);
  expect(sent.length).toBeGreaterThan(3 * 4 * seconds);
});

test('failed members still get gossip for a while', () => {
  const { clock, addMember, core, records, sent, tell } = make(2);
  core.members.setState(records[0]!.number, 'dead', 1, 0);
  core.members.setState(records[1]!.number, 'left', 1, 0);
  const alive = addMember('alive');
  for (let i = 0; i < 20; i++) {
    tell(`news ${i}`);
    clock.runFor(200);
  }
  expect(new Set(sent.map(({ to }) => to))).toEqual(new Set(['alive', 'n0', 'n1']));
  core.members.setState(alive.number, 'dead', 1, 0);
  const before = sent.length;
  clock.runFor(31_000);
  tell('b');
  clock.runFor(1_000);
  expect(sent).toHaveLength(before);
});

test('a stopped gossip loop sends nothing', () => {
  const { clock, sent, spreader, tell } = make(3);
  tell('a');
  spreader.stop();
  tell('b');
  clock.runFor(1_000);
  expect(sent).toEqual([]);
});
