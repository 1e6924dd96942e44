import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  type BudgetedConnection,
  ConnectionBudget,
} from '../../../../proto/runtime/listeners/connection-budget.ts';
import { PortQueue, TimeBudget, timeBudget } from '../../../../proto/runtime/listeners/time-budget.ts';

let budget: TimeBudget;
/** The virtual time that steps have taken. Timers do not count it. */
let workedMs = 0;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() + workedMs);
  workedMs = 0;
  budget = Object.assign(new TimeBudget(), { isEnabled: true });
});
afterEach(() => {
  timeBudget.isEnabled = false;
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** Starts a caller that always waits for an answer, whose work happens in a promise callback. */
function flood(port: PortQueue, address: string, costMs: number): void {
  budget.run(port, address, 'request', async () => {
    await null;
    workedMs += costMs;
    setTimeout(flood, 1, port, address, costMs);
  });
}

function useUp(port: PortQueue): void {
  while (port.size === 0) budget.run(port, 'flood', 'handshake', () => {});
}

test.each([2, 50])(
  'steps of %i ms on four ports together get less than a third of the time',
  async (costMs) => {
    for (let port = 0; port < 4; port++) flood(new PortQueue(), 'flood', costMs);
    await vi.advanceTimersByTimeAsync(1_000);
    const [startMs, beforeMs] = [performance.now(), workedMs];
    await vi.advanceTimersByTimeAsync(5_000);
    const share = (workedMs - beforeMs) / (performance.now() - startMs);
    expect(share).toBeLessThan(1 / 3);
    expect(share).toBeGreaterThan(0.1);
  },
);

test.each([1, 1_000])(
  '1,000 distant agents at %i addresses get ahead of a flood of all ports',
  async (addresses) => {
    const port = new PortQueue();
    useUp(port);
    for (let address = 0; address < 20; address++) flood(port, `flood-${address}`, 5);
    for (let other = 0; other < 8; other++) flood(new PortQueue(), 'flood', 5);
    await vi.advanceTimersByTimeAsync(10_000);
    let connected = 0;
    for (let agent = 0; agent < 1_000; agent++) {
      const authenticate = () => {
        turn!.refund();
        connected += 1;
      };
      const turn = budget.run(
        port,
        `agent-${agent % addresses}`,
        'handshake',
        () => void setTimeout(authenticate, 150),
      );
    }
    await vi.advanceTimersByTimeAsync(2_000);
    expect(connected).toBe(1_000);
  },
);

test('a flood from many addresses does not hold up a busy caller on another port', async () => {
  const [remote, dns] = [new PortQueue(), new PortQueue()];
  useUp(remote);
  for (let address = 0; address < 500; address++) flood(remote, `flood-${address}`, 5);
  for (let query = 0; query < 200; query++) budget.run(dns, 'resolver', 'packet', () => {});
  await vi.advanceTimersByTimeAsync(100);
  expect([dns.size, remote.size > 400]).toEqual([0, true]);
});

test('one address cannot fill the queue, and a closed connection leaves it', async () => {
  const port = new PortQueue();
  for (let step = 0; step < 5_000; step++) budget.run(port, 'flood', 'handshake', () => {});
  expect(await budget.admit(port, 'flood', new PassThrough())).toBeNull();
  const socket = new PassThrough();
  const admitted = budget.admit(port, 'other', socket);
  expect(port.size).toBe(2_049);
  socket.destroy();
  expect([await admitted, port.size]).toEqual([null, 2_048]);
});

test('only a connection that authenticates gets its handshake refunded', async () => {
  timeBudget.isEnabled = true;
  const create = () =>
    new ConnectionBudget(
      () => ({ connectionsMax: 4_000, bytesMax: 2 ** 30 }),
      () => {},
    );
  const [outer, inner] = [create(), create()];
  const countHandshakes = async (end: (connection: BudgetedConnection) => void) => {
    let started = 0;
    for (let remotePort = 1; remotePort <= 1_000; remotePort++) {
      const socket = Object.assign(new PassThrough(), { remotePort }) as unknown as Socket;
      const connection = outer.add(socket);
      connection.queueForTls(Buffer.alloc(1), () => started++);
      end(connection.moveTo(inner, socket));
      await new Promise((closed) => socket.destroy().on('close', closed));
    }
    return started;
  };
  expect(await countHandshakes((connection) => connection.release())).toBe(1_000);
  // The two buckets hold 5 s, which is 1,250 handshakes.
  expect((await countHandshakes(() => {})) + (await countHandshakes(() => {}))).toBe(1_250);
});
