/**
 * Kills servers at random, also a majority at once, while clients write and a subscriber reads. Each write
 * has an Idempotency-Key and is retried at any server until it succeeds. `ROLLCALL_KILL_ROUNDS=200` runs 200
 * rounds instead of two.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../agent/api/client/index.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { SeededRandom } from '../../sim/machine/random.ts';
import { type TestAgent, until } from '../agents.ts';
import { RaftCluster } from './raft-harness.ts';

const rounds = Number(process.env.ROLLCALL_KILL_ROUNDS ?? 2);
const writers = 3;
/** Timeout of a round with a restart and an election, on a slow machine. */
const roundMsMax = 120_000;

test('no write is lost or applied twice, and no event is missed, while servers are killed', {
  timeout: 240_000 + rounds * roundMsMax,
}, async () => {
  const seed = process.env.ROLLCALL_KILL_SEED ?? String(Date.now());
  console.log(`kill loop: ROLLCALL_KILL_SEED=${seed} ROLLCALL_KILL_ROUNDS=${rounds}`);
  const random = new SeededRandom(seed);
  const cluster = await RaftCluster.open(3);
  onTestFinished(() => cluster.close());
  const anyServer = () => cluster.servers[random.int(0, cluster.servers.length)] as TestAgent;

  const done: string[] = [];
  let isOver = false;
  const writing = Array.from({ length: writers }, async (_, writer) => {
    for (let n = 1; !isOver; n++) {
      const tag = `writer-${writer}-${n}`;
      while ((await cluster.write(anyServer(), tag)).status !== 200) await pause(50);
      done.push(tag);
    }
  });
  const received: HealthEvent[] = [];
  const abort = new AbortController();
  onTestFinished(() => abort.abort());
  /**
   * Why the subscriber ended before it was aborted. Not a rejection, because nobody awaits it if the test
   * fails earlier.
   */
  let failure: Error | undefined;
  const reading = (async () => {
    const client = connect(
      cluster.servers.map(({ url }) => url),
      { retryMsMax: 500 },
    );
    for await (const record of client.events({ after: 0, signal: abort.signal })) {
      if ('Gap' in record) throw new Error(`events are missing: ${record.Gap.Reason}`);
      received.push(record);
    }
  })().catch((error: Error) => {
    failure = error;
  });

  for (let round = 1; round <= rounds; round++) {
    const before = done.length;
    const leader = await cluster.leaderAmong();
    const victims = cluster.servers.filter((server) => server === leader || random.unit() < 0.4);
    await Promise.all(victims.map((server) => server.process.kill()));
    await pause(random.int(0, 1_500));
    for (const server of victims) server.restart();
    const enough = () => {
      for (const server of victims) if (lostItsPort(server)) server.restart();
      return done.length >= before + 2 * writers;
    };
    await until(`round ${round}: writes succeed again`, enough, roundMsMax).catch(async (error: Error) => {
      throw new Error(`${error.message}\n${await cluster.describe()}`);
    });
  }
  isOver = true;
  await Promise.all(writing);
  await cluster.converge();
  const events = await cluster.events(cluster.servers[0]!);
  const last = events.at(-1)!.Offset;
  await until('the subscriber has all events', () => {
    if (failure !== undefined) throw failure;
    return (received.at(-1)?.Offset ?? 0) >= last;
  });
  abort.abort();
  await reading;

  expect(received.map(({ Offset }) => Offset)).toEqual(received.map((_, at) => at + 1));
  expect(received.slice(0, last)).toEqual(events);
  const counts = new Map<string, number>();
  for (const { Kind, Check } of events) {
    if (Kind === 'check.added' && Check.startsWith('writer-'))
      counts.set(Check, (counts.get(Check) ?? 0) + 1);
  }
  expect([...counts.keys()].sort()).toEqual([...done].sort());
  expect([...counts.values()].every((count) => count === 1)).toBe(true);
});

/** Another process has used one of its ports while the server was down. */
function lostItsPort({ process }: TestAgent): boolean {
  return !process.running && process.lines.some((line) => line.includes('cannot listen'));
}
