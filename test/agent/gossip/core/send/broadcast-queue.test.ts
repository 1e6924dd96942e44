import { expect, test } from 'vitest';
import { BroadcastQueue, Broadcasts } from '../../../../../agent/gossip/core/send/broadcast-queue.ts';

const bytes = (text: string) => Buffer.from(text);

function make(options: { members?: number; entriesMax?: number } = {}) {
  let news = 0;
  const queue = new BroadcastQueue({
    multiplier: 4,
    members: () => options.members ?? 9,
    entriesMax: options.entriesMax ?? 100,
    onQueued: () => {
      news += 1;
    },
  });
  const take = (bytesFree: number, parts = 127) => {
    const into: Uint8Array[] = [];
    const used = queue.take(bytesFree, parts, into);
    return { texts: into.map((part) => Buffer.from(part).toString()), used };
  };
  return { queue, take, news: () => news };
}

test('with nine members a broadcast is sent four times', () => {
  const { queue, take } = make();
  let broadcasted = 0;
  queue.queue(bytes('news'), null, () => {
    broadcasted += 1;
  });
  for (let i = 0; i < 4; i++) {
    expect(broadcasted).toBe(0);
    expect(take(100).texts).toEqual(['news']);
  }
  expect([broadcasted, queue.size, take(100).texts]).toEqual([1, 0, []]);
});

// The order of memberlist's queue (docs/internals/gossip-protocol.md, Dissemination).
test('broadcasts that were sent least often come first, then the longest, then the newest', () => {
  const { queue, take } = make();
  queue.queue(bytes('old'));
  take(100);
  queue.queue(bytes('aa'));
  queue.queue(bytes('bb'));
  queue.queue(bytes('cccc'));
  expect(take(100).texts).toEqual(['cccc', 'bb', 'aa', 'old']);
  queue.queue(bytes('fresh'));
  // The new one takes seven bytes with its overhead. Of the remaining five bytes the longest of the others
  // needs more.
  expect(take(12)).toEqual({ texts: ['fresh', 'bb'], used: 11 });
});

test('a broadcast replaces an older one with the same name', () => {
  const { queue, take } = make();
  let released = false;
  queue.queue(bytes('web suspect'), 'web', () => {
    released = true;
  });
  queue.queue(bytes('db alive'), 'db');
  queue.queue(bytes('web alive'), 'web');
  expect(released).toBe(true);
  expect(queue.size).toBe(2);
  expect(take(100).texts).toEqual(['web alive', 'db alive']);
});

test('a packet has no more parts than old members support', () => {
  const { queue, take } = make();
  for (let i = 0; i < 10; i++) queue.queue(bytes(`${i}`));
  expect(take(1_000, 3).texts).toHaveLength(3);
});

test('a full queue drops the broadcasts that were sent most often', () => {
  const { queue, take } = make({ entriesMax: 2 });
  queue.queue(bytes('told'));
  take(100);
  queue.queue(bytes('new 1'));
  queue.queue(bytes('new 2'));
  expect(queue.size).toBe(2);
  expect(take(100).texts).toEqual(['new 2', 'new 1']);
});

test('each new broadcast is reported', () => {
  const { queue, news } = make();
  queue.queue(bytes('a'));
  queue.queue(bytes('b'));
  expect(news()).toBe(2);
});

function all() {
  const broadcasts = new Broadcasts({
    multiplier: 4,
    members: () => 9,
    serfMembers: () => 99,
    entriesMax: 10,
    membersMax: 10,
    onQueued: () => {},
  });
  const texts = (bytesFree: number, parts = 0) =>
    broadcasts.take(bytesFree, parts).map((part) => Buffer.from(part).toString());
  return { broadcasts, texts };
}

test('a packet is filled from all queues', () => {
  const { broadcasts, texts } = all();
  broadcasts.events.queue(bytes('event'));
  broadcasts.queries.queue(bytes('query'));
  broadcasts.intents.queue(bytes('intent'));
  broadcasts.memberlist.queue(bytes('suspect'));
  for (let broadcasted = 0; broadcasted < 4; broadcasted++) {
    expect(texts(100).sort()).toEqual(['event', 'intent', 'query', 'suspect']);
  }
  // Four times with nine members; Serf's queues count their own, longer member list.
  expect(broadcasts.size).toBe(3);
  expect(texts(100)).toEqual(['intent', 'query', 'event']);
});

test('memberlist and Serf broadcasts take turns when a packet is too small for both', () => {
  const { broadcasts, texts } = all();
  for (let n = 0; n < 5; n++) broadcasts.memberlist.queue(bytes(`suspect-${n}`), `member-${n}`);
  broadcasts.events.queue(bytes('event'));
  expect([texts(12), texts(12)].flat().sort()).toEqual(['event', 'suspect-4']);
  expect([texts(100, 126), texts(100, 126)].flat().sort()).toEqual(['event', 'suspect-3']);
});
