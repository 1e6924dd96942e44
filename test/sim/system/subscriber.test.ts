import { expect, test } from 'vitest';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { StreamRecord } from '../../../proto/schema/event.ts';
import { VirtualClock } from '../machine/clock.ts';
import { SeededRandom } from '../machine/random.ts';
import { subscribe } from './subscriber.ts';

test('a subscriber switches to another agent when its agent is killed while connecting to a server', async () => {
  const clock = new VirtualClock();
  const killed = new AbortController();
  const sources = [
    { rpc: rpcWith(() => new Promise(() => {})), signal: killed.signal },
    { rpc: rpcWith(async () => ({ Position: 7 })), signal: new AbortController().signal },
  ];
  const received: StreamRecord[] = [];
  void subscribe({
    clock,
    random: new SeededRandom('subscriber'),
    source: () => sources.shift() ?? null,
    position: () => 0,
    receive: (record) => received.push(record),
    stopped: () => received.length > 0,
  });
  await clock.settleFor(1_000);
  expect(received).toEqual([]);
  killed.abort();
  await clock.settleFor(1_000);
  expect(received).toEqual([{ Position: 7 }]);
});

function rpcWith(record: () => Promise<StreamRecord>): Rpc {
  return {
    async *stream() {
      yield await record();
    },
  } as unknown as Rpc;
}
