/** A single server spares its disk, and still says truly when it was gone. */
import { expect, test } from 'vitest';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import { WholeSystem } from './cluster.ts';

/** Starts a server and a client agent, and lets both be idle for `idleMs`. */
async function start(idleMs: number) {
  const system = await WholeSystem.create({
    seed: 'single',
    servers: 1,
    agents: 1,
    settings: { notify: null },
  });
  system.start();
  await system.clock.settleFor(idleMs);
  const evidenceOf = (node: string) =>
    system.referenceLog.events.findLast(({ Node, To }) => Node === node && To === 'alive')!
      .Evidence as AbsenceEvidence;
  return { system, clock: system.clock, server: system.servers[0]!, evidenceOf };
}

test('an idle server writes to each of two files about once a minute, and to no other', async () => {
  const { clock, server } = await start(120_000);
  const writes: Record<string, number> = {};
  server.host.disk.onOperation = ({ name, path }) => {
    const file = path.split('/').at(-1)!;
    if (name === 'write') writes[file] = (writes[file] ?? 0) + 1;
  };
  await clock.settleFor(600_000);
  const once = expect.toBeOneOf([10, 11]);
  expect(writes).toEqual({ 'last-leader.json': once, 'run-history.json': once });
});

const idleTimesMs = [130_000, 150_000, 170_000];

test.each(idleTimesMs)('a kill after %i ms is dated within 5 s', async (idleMs) => {
  const { clock, server, evidenceOf } = await start(idleMs);
  server.end('kill');
  await clock.settleFor(90_000);
  server.start();
  await clock.settleFor(60_000);
  const { Absence, AbsentMs } = evidenceOf(server.name);
  expect(Absence).toBe('agent_killed');
  expect(AbsentMs! - 90_000).toSatisfy((earlyMs) => earlyMs >= 0 && earlyMs <= 6_000);
});

test.each(idleTimesMs.flatMap((idleMs) => [3_000, 1_200_000].map((offMs) => [idleMs, offMs] as const)))(
  'a power cut of both hosts after %i ms, for %i ms, is dated at most a minute early',
  async (idleMs, offMs) => {
    const { system, clock, evidenceOf } = await start(idleMs);
    for (const host of system.hosts) host.end('power');
    await clock.settleFor(offMs);
    for (const host of system.hosts) host.start();
    await clock.settleFor(240_000);
    for (const { name } of system.hosts) {
      const { Absence, AbsentMs } = evidenceOf(name);
      expect(Absence).toBe('host_crashed');
      expect(AbsentMs! - offMs).toSatisfy((earlyMs) => earlyMs >= 0 && earlyMs <= 61_000);
    }
  },
);

test('a server without a battery for its clock knows how long it was off, once NTP has set the clock', async () => {
  const { clock, server, evidenceOf } = await start(120_000);
  server.end('power');
  await clock.settleFor(40_000);
  server.host.shiftWallClock(-3_600_000);
  server.start();
  await clock.settleFor(20_000);
  server.host.shiftWallClock(3_600_000);
  await clock.settleFor(240_000);
  const { Absence, AbsentMs } = evidenceOf(server.name);
  expect(Absence).toBe('host_crashed');
  expect(AbsentMs! - 40_000).toSatisfy((earlyMs) => earlyMs >= 0 && earlyMs <= 61_000);
});
