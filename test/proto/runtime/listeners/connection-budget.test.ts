import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ConnectionBudget, sourceOf } from '../../../../proto/runtime/listeners/connection-budget.ts';

const kibibyte = 1024;

/** Connections are numbered from 1, and `closed` lists those that the budget has reported. */
function budgetOf(connectionsMax: number, bytesMax = 100) {
  const closed: number[] = [];
  const started: number[] = [];
  const budget = new ConnectionBudget(
    () => ({ connectionsMax, bytesMax }),
    ({ port }) => closed.push(port),
  );
  let count = 0;
  const add = (remoteAddress: string) => {
    const remotePort = ++count;
    const socket = Object.assign(new PassThrough(), { remoteAddress, remotePort }) as unknown as Socket;
    const connection = budget.add(socket);
    const askForTls = (bytes = 1) =>
      connection.queueForTls(Buffer.alloc(bytes), () => started.push(remotePort));
    return { ...connection, socket, askForTls };
  };
  return { add, closed, started };
}

test('an address at its limit loses its oldest connection', () => {
  const { add, closed } = budgetOf(4);
  const all = ['10.0.0.9', '10.0.0.1', '10.0.0.1', '10.0.0.1'].map(add);
  all[0]!.release();
  add('10.0.0.1');
  expect(closed).toEqual([2]);
  expect(all.map(({ socket }) => socket.destroyed)).toEqual([false, true, false, false]);
});

test('a full budget closes a connection of the address with the most, and among equals the oldest', () => {
  const { add, closed } = budgetOf(4);
  for (const last of [1, 2, 2, 3, 4, 5]) add(`10.0.0.${last}`);
  expect(closed).toEqual([2, 1]);
});

test('connections that have authenticated or closed do not count', async () => {
  const { add, closed } = budgetOf(4);
  for (let round = 0; round < 10; round++) {
    const [authenticated, ended] = [add('10.0.0.1'), add('10.0.0.1')];
    authenticated.hold(50);
    authenticated.release();
    authenticated.hold(500);
    ended.hold(100);
    await new Promise((resolve) => ended.socket.destroy().on('close', resolve));
  }
  expect(closed).toEqual([]);
});

test('an address with most of the bytes loses its own connections', () => {
  const { add, closed } = budgetOf(100);
  add('10.0.0.9').hold(20);
  for (let count = 0; count < 4; count++) add('10.0.0.1').hold(30);
  expect(closed).toEqual([2, 3]);
});

test('a large message gets through while many addresses hold a few bytes each', () => {
  const { add, closed } = budgetOf(100);
  add('10.0.1.1');
  for (let last = 1; last <= 10; last++) add(`10.0.0.${last}`).hold(10);
  add('10.0.1.2').hold(30);
  expect(closed).toEqual([2, 3, 4]);
});

test('TLS handshakes wait for room, and take it from one that is two seconds old', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { add, closed, started } = budgetOf(100, 130 * kibibyte);
  const all = Array.from({ length: 5 }, () => add('10.0.0.1'));
  for (const { askForTls } of all) askForTls();
  expect(started).toEqual([1, 2]);
  all[0]!.release();
  vi.advanceTimersByTime(1_000);
  expect([started, closed]).toEqual([[1, 2, 5], []]);
  vi.advanceTimersByTime(1_000);
  expect([started.slice(3, 4), closed.slice(0, 1)]).toEqual([[4], [2]]);
});

test('another address does not wait for the TLS handshakes of a flood', () => {
  const { add, closed, started } = budgetOf(100, 130 * kibibyte);
  for (let count = 0; count < 5; count++) add('10.0.0.1').askForTls();
  add('10.0.0.2').askForTls();
  expect([started, closed]).toEqual([[1, 2, 6], [1]]);
});

test('a caller that sends much more than a ClientHello is closed', () => {
  const { add, closed, started } = budgetOf(100, 1024 * kibibyte);
  add('10.0.0.1').askForTls(17 * kibibyte);
  expect([started, closed]).toEqual([[], [1]]);
});

test.each([
  ['10.0.0.1', '10.0.0.1'],
  ['::ffff:10.0.0.1', '10.0.0.1'],
  ['2001:db8:1:2:3:4:5:6', '2001:db8:1:2::/64'],
  ['2001:db8:1:2::9', '2001:db8:1:2::/64'],
  ['2001:db8::2:3:4:5:6', '2001:db8:0:2::/64'],
  ['fe80::1%eth0', 'fe80:0:0:0::/64'],
  ['::1', '0:0:0:0::/64'],
])('%s counts as %s', (address, source) => {
  expect(sourceOf(address)).toBe(source);
});
