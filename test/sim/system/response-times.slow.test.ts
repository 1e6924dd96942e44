/** The response times of a target, with whole agents in virtual time. */
import { expect, test } from 'vitest';
import { recordsOfPiece } from '../../../proto/runtime/store/snapshot-piece.ts';
import { bucketsOf, byDay } from '../../../server/state/fsm/availability/time-buckets.ts';
import { stateOf } from '../../../server/state/fsm/snapshot.ts';
import { saveSnapshot } from '../../server/snapshots.ts';
import { apply, callLeader, targetOf } from './applying.ts';
import { WholeSystem } from './cluster.ts';

/** A printer that is up until `stopPrinter`, and counts the connections that it accepts. */
async function withPrinter(servers: number, agents: number) {
  const system = await WholeSystem.create({ seed: 'response times', servers, agents });
  const wait = (ms: number) => system.clock.settleFor(ms);
  system.start();
  await wait(10_000);
  const printer = { runs: 0 };
  system.devices.hasRoute = () => ++printer.runs > 0;
  await apply(system, { targets: [targetOf(system, 'printer')] });
  await wait(60_000);
  /** Stops the printer, and returns the number of its runs in a backup. */
  const runsInBackup = async () => {
    system.devices.set('printer', false);
    await wait(20_000);
    const saving = saveSnapshot(system.leader!.api!.rpc);
    await wait(5_000);
    const state = stateOf((await saving).flatMap(recordsOfPiece));
    const buckets = bucketsOf(state.responseTimes.get('printer/port')!.days, [], byDay, state.events.wallMs);
    return buckets.reduce((sum, { count }) => sum + count, 0);
  };
  const periods = async () =>
    (await callLeader(system, 'agent.values', { node: 'printer', check: 'port' })).values[0]!.periods;
  return { system, wait, printer, runsInBackup, periods };
}

test('a single server loses no run in a restart, and failed runs do not count', async () => {
  const { system, wait, printer, runsInBackup, periods } = await withPrinter(1, 0);
  const [server] = system.servers;
  const [firstPoint] = (await periods())[0]!.points;
  // The runs end at different times before the stop, so that some are not reported yet.
  for (const upMs of [31_000, 32_000, 33_000, 34_000]) {
    server!.stop();
    await wait(10_000);
    server!.start();
    await wait(upMs);
  }
  expect(await runsInBackup()).toBe(printer.runs);
  expect((await periods()).map(({ stepMs }) => stepMs / 1_000)).toEqual([60, 600, 3_600, 86_400]);
  expect((await periods())[0]!.points[0]![0]).toBe(firstPoint![0]);
});

test('no run is lost or doubled when the leader changes, is cut off, or stops', async () => {
  const { system, wait, printer, runsInBackup } = await withPrinter(3, 0);
  system.transferLeadership(system.servers.find((server) => !server.isLeader)!);
  await wait(20_000);
  const heal = system.split([system.leader!]);
  await wait(5_000);
  heal();
  await wait(40_000);
  system.leader!.stop();
  await wait(30_000);
  expect(await runsInBackup()).toBe(printer.runs);
});
