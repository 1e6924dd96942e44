import { EventEmitter } from 'node:events';
import { afterEach, expect, test, vi } from 'vitest';
import type { WebSocket } from 'ws';
import { InputPacer } from '../../../proto/remote/input-pacer.ts';
import { streamOf } from '../../../proto/remote/websocket-stream.ts';

afterEach(() => vi.restoreAllMocks());

const nextTurn = () => new Promise(setImmediate);

/** Agents whose messages each take a server 10 ms. */
async function setUp(count: number) {
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const pacer = new InputPacer();
  const seen: string[] = [];
  const agents = Array.from({ length: count }, () => {
    const socket = Object.assign(new EventEmitter(), {
      isPaused: false,
      pause: () => Object.assign(socket, { isPaused: true }),
      resume: () => Object.assign(socket, { isPaused: false }),
      terminate() {},
      send: (text: string) => socket.emit('message', Buffer.from(text)),
    }) as EventEmitter & { isPaused: boolean; send(text: string): void };
    const stream = streamOf(socket as unknown as WebSocket, pacer);
    stream.on('close', () => seen.push('closed'));
    stream.on('data', (chunk) => {
      seen.push(`${chunk} after ${stream.waitedMs} ms`);
      nowMs += 10;
    });
    return socket;
  });
  await nextTurn();
  return { agents, seen };
}

test('the messages of many agents are spread over several turns, in order, and each says how long it has waited', async () => {
  const { agents, seen } = await setUp(5);
  for (const [at, agent] of agents.entries()) agent.send(`m${at}`);
  expect(seen.splice(0)).toEqual(['m0 after 0 ms', 'm1 after 0 ms']);
  await nextTurn();
  expect(seen.splice(0)).toEqual(['m2 after 0 ms', 'm3 after 10 ms']);
  await nextTurn();
  expect(seen).toEqual(['m4 after 20 ms']);
});

test('an agent whose data waits is not read any further, and is read again afterwards', async () => {
  const { agents, seen } = await setUp(1);
  const [agent] = agents;
  for (const text of ['a', 'b', 'c', 'd']) agent!.send(text);
  expect([seen.length, agent!.isPaused]).toEqual([2, true]);
  await nextTurn();
  await nextTurn();
  expect([seen.map((line) => line[0]).join(''), agent!.isPaused]).toEqual(['abcd', false]);
});

test('data that waits is not lost when its connection closes', async () => {
  const { agents, seen } = await setUp(1);
  for (const text of ['a', 'b', 'last']) agents[0]!.send(text);
  agents[0]!.emit('close');
  await nextTurn();
  await nextTurn();
  expect(seen.slice(2)).toEqual(['last after 0 ms', 'closed']);
});
