import { expect, test } from 'vitest';
import { decodeStallEvent } from '../../../../agent/gossip/events/stall-event.ts';

const decode = (name: string, text: string) => decodeStallEvent({ name, payload: Buffer.from(text) });

test('a stall event has the node and the duration, and so has its end', () => {
  expect(decode('rollcall:agent-stalled', '{"Node":"web-2","Ms":5000}')).toEqual({
    node: 'web-2',
    kind: 'stalled',
    text: 'the main thread of this agent has been blocked for 5 s',
  });
  expect(decode('rollcall:agent-resumed', '{"Node":"web-2","Ms":12400}')).toEqual({
    node: 'web-2',
    kind: 'resumed',
    text: 'the main thread of this agent runs again after 12 s',
  });
});

test('other events and invalid payloads are rejected', () => {
  expect(decode('rollcall:check', '{"Node":"web-2","Ms":5000}')).toBeUndefined();
  for (const text of ['', 'null', '{"Node":"","Ms":1}', '{"Node":"a","Ms":-1}', '{"Ms":1}']) {
    expect(decode('rollcall:agent-stalled', text)).toBeUndefined();
  }
});
