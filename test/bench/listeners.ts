/**
 * Measures how fast one event reaches 1,000 and 10,000 subscribers. They read server-sent events from one
 * server over plain sockets, in their own process. The clock starts with a write that creates an event, and
 * stops when the last subscriber has it. The memory per subscriber is the growth of the server's resident
 * set, including garbage. Consul's 1,000 blocking queries needed 220 to 860 ms on the machine where this was
 * first measured; this benchmark does not run Consul. Both processes need 10,000 open files (`ulimit -n`).
 *
 *     npm run build && node dist/test/bench/listeners.js [events = 9] [most listeners = 10000]
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { machineLine, median, rssMiB, spread } from './support/figures.ts';
import { type FleetAgent, ServerFleet } from './support/server-fleet.ts';

const fewer = 1_000;
const consulMs = 220;
const consulAtMost = 0.5;
const lastAtMostMs = 1_000;
const kibAtMost = 20;
const connectingAtOnce = 50;
/** Time until the memory of the server is stable. */
const settleMs = 15_000;

interface Received {
  readonly medianMs: number;
  readonly lastMs: number;
}

/** A clock that is the same in all processes of this machine, in milliseconds. */
function sharedMs(): number {
  return performance.timeOrigin + performance.now();
}

/**
 * Runs in the process of the subscribers: opens connections, and reports when all of them have received an
 * event.
 */
function listen(host: string, port: number): void {
  let listeners = 0;
  let timesMs: number[] = [];
  const open = () =>
    new Promise<void>((resolve, reject) => {
      const socket = connect({ host, port });
      socket.write(`GET /v1/events/stream HTTP/1.1\r\nHost: ${host}\r\nAccept: text/event-stream\r\n\r\n`);
      socket.on('error', reject);
      socket.on('data', (chunk) => {
        const text = chunk.toString('latin1');
        if (text.includes('retry:')) resolve();
        if (!text.includes('check.changed')) return;
        timesMs.push(sharedMs());
        if (timesMs.length < listeners) return;
        process.send!({ medianMs: median(timesMs), lastMs: timesMs.at(-1)! } satisfies Received);
        timesMs = [];
      });
    });
  process.on('message', async (wanted: number) => {
    while (listeners < wanted) {
      const now = Math.min(connectingAtOnce, wanted - listeners);
      await Promise.all(Array.from({ length: now }, open));
      listeners += now;
    }
    process.send!('ready');
  });
}

async function change(server: FleetAgent, serial: number): Promise<void> {
  const Status = serial % 2 === 0 ? 'passing' : 'critical';
  await server.put('/v1/catalog/register', {
    Node: 'external',
    Address: '192.0.2.1',
    Check: { CheckID: 'c', Name: 'c', Status },
  });
}

const [first = '9', second = '10000'] = process.argv.slice(2);
if (first === 'listen') {
  listen(second, Number(process.argv[4]));
} else {
  const fleet = await ServerFleet.start(49, 1);
  const server = fleet.servers[0]!;
  const child = fork(fileURLToPath(import.meta.url), ['listen', server.address, `${server.port}`]);
  try {
    console.log(machineLine());
    let serial = 0;
    for (let i = 0; i < 100; i++) await change(server, serial++);
    await pause(settleMs);
    const idleMiB = rssMiB(server.pid);
    for (const listeners of [fewer, Number(second)]) {
      const ready = once(child, 'message');
      child.send(listeners);
      await ready;
      await pause(settleMs);
      const medians: number[] = [];
      const lasts: number[] = [];
      for (let round = 0; round < Number(first); round++) {
        const received = once(child, 'message') as Promise<[Received]>;
        const startMs = sharedMs();
        await change(server, serial++);
        const [{ medianMs, lastMs }] = await received;
        medians.push(medianMs - startMs);
        lasts.push(lastMs - startMs);
        await pause(500);
      }
      const kib = ((rssMiB(server.pid) - idleMiB) * 1024) / listeners;
      console.log(`${listeners} listeners: the median one has the event after ${spread(medians, 'ms')}`);
      console.log(`${listeners} listeners: the last one has the event after ${spread(lasts, 'ms')}`);
      console.log(`${listeners} listeners: ${kib.toFixed(1)} KiB each (at most ${kibAtMost})`);
      if (listeners === fewer) {
        const ratio = (median(lasts) / consulMs).toFixed(2);
        console.log(
          `compared to ${consulMs} ms, measured earlier with Consul: ratio ${ratio} (at most ${consulAtMost})`,
        );
      } else {
        console.log(`last of ${listeners}: ${median(lasts).toFixed(0)} ms (at most ${lastAtMostMs})`);
      }
    }
    console.log(machineLine());
  } finally {
    child.kill();
    await fleet.stop();
  }
}
