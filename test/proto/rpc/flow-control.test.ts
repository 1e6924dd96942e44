import { expect, test } from 'vitest';
import { ReceiveWindow, SendWindow, windowBytes } from '../../../proto/rpc/flow-control.ts';

test('a writer continues while it has credit', async () => {
  const gate = new SendWindow(10);
  gate.spend(8);
  expect(await gate.open()).toBe(true);
  gate.spend(8);
  const waiting = gate.open();
  gate.grant(5);
  gate.grant(2);
  expect(await waiting).toBe(true);
});

test('the end of a stream wakes a waiting writer', async () => {
  const gate = new SendWindow(0);
  const waiting = gate.open();
  gate.close();
  expect(await waiting).toBe(false);
});

test('a reader grants credit for half a window at a time', async () => {
  const granted: number[] = [];
  const window = new ReceiveWindow((bytes) => granted.push(bytes));
  const quarter = windowBytes / 4;
  for (let n = 0; n < 4; n++) window.push(n, quarter);
  for (let n = 0; n < 4; n++) expect(await window.take()).toMatchObject({ value: n });
  expect(granted).toEqual([windowBytes / 2, windowBytes / 2]);
});

test('items before the end are still returned', async () => {
  const window = new ReceiveWindow(() => {});
  window.push('last words', 10);
  window.end(new Error('lost'));
  window.end(null);
  expect(await window.take()).toMatchObject({ value: 'last words' });
  await expect(window.take()).rejects.toThrow('lost');
});

test('a waiting reader is woken by an item and by the end', async () => {
  const window = new ReceiveWindow(() => {});
  const first = window.take();
  window.push(1, 1);
  expect(await first).toMatchObject({ value: 1 });
  const second = window.take();
  window.end(null);
  expect(await second).toBeUndefined();
});
