import { beforeEach, expect, test } from 'vitest';
import { openRunFile, type SavedRun } from '../../../../agent/link/servers/run-file.ts';
import { RunHistory, type RunHistoryOptions } from '../../../../agent/link/servers/run-history.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { MemoryDisk } from '../../../../proto/runtime/disk/memory-disk.ts';
import type { Downtime } from '../../../../proto/schema/rpc/liveness.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { VirtualProcess } from '../../../sim/machine/process.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

let clock: VirtualClock;
let disk: SimDisk;
let process: VirtualProcess;
let hasLeader: boolean;
let leaderAheadMs: number;
let leaderSteps: number;
let sent: Downtime[];
let memory: MemoryDisk | undefined;

beforeEach(() => {
  clock = new VirtualClock();
  disk = new SimDisk({ random: new SeededRandom(1) });
  hasLeader = true;
  leaderAheadMs = 0;
  leaderSteps = 0;
  sent = [];
  memory = undefined;
});

/** With `bootId`, the host has just booted, so its monotonic clock starts at 0. */
async function start(options: Partial<RunHistoryOptions> = {}, wallAheadMs = 0): Promise<RunHistory> {
  const own = new VirtualProcess(clock);
  process = own;
  own.wallAheadMs = wallAheadMs;
  const bootMs = options.bootId === undefined ? 0 : clock.nowMs();
  const history = new RunHistory({
    clock: { nowMs: () => own.nowMs() - bootMs, wallMs: () => own.wallMs(), after: own.after.bind(own) },
    file: await openRunFile(
      disk,
      'local',
      memory && { disk: memory, path: 'run', bootId: options.bootId ?? 'first' },
    ),
    ...{ node: 'web', nodeId: 'id', bootId: 'first', previousKill: null, ...options },
  });
  const call = async (_method: string, { gaps = [] }: { gaps?: Downtime[] }) => {
    if (!hasLeader) throw new ExpectedError('NO_LEADER');
    sent.push(...gaps);
    return { wallMs: clock.wallMs() + leaderAheadMs, steps: leaderSteps };
  };
  history.startReports({ call } as unknown as Rpc, () => hasLeader);
  await clock.settleFor(22_000);
  return history;
}

async function stayDown(durationMs: number): Promise<void> {
  process.stop();
  await clock.settleFor(durationMs);
}

const summaryOf = (downtime: Downtime) =>
  `${downtime.state} ${downtime.reason} ${downtime.fromAgoMs - downtime.untilAgoMs}`;

test.each([
  ['after the last save', 1_000, 60_800],
  ['before the last save', 10_000, 62_000],
  ['long after the next save, by another clock', -30_000, 62_000],
])('a crash is dated after the last change of a check %s', async (_, beforeCrashMs, lengthMs) => {
  await start();
  const lastChangeWallMs = clock.wallMs() - beforeCrashMs;
  await stayDown(60_000);
  await start({ lastChangeWallMs });
  expect(sent.map(summaryOf)).toEqual([`failed agent_killed ${lengthMs}`]);
});

test.each([
  [null, {}, 'failed agent_killed 62000'],
  [null, { bootId: 'second' }, 'failed host_crashed 62000'],
  ['left', {}, 'left agent_restarted 60000'],
  ['left', { bootId: 'second' }, 'left host_rebooted 60000'],
  ['stopped', {}, 'failed agent_restarted 60000'],
  ['error', {}, 'failed agent_killed 60000'],
  ['error', { bootId: 'second' }, 'failed null 60000'],
  ['left', { bootId: null }, 'left null 60000'],
] as const)('after the end %s and a start with %j, the agent reports "%s"', async (end, next, summary) => {
  const history = await start();
  if (end !== null) await history.end(end);
  await stayDown(60_000);
  await start(next);
  expect(sent.map(summaryOf)).toEqual([summary]);
});

test.each([
  ['a kill', true, 'failed agent_killed 62000', undefined],
  ['a power cut', true, 'failed host_crashed 377000', 600_000],
  ['a power cut', false, 'failed host_crashed 62000', undefined],
])('after %s of an idle agent (leader: %s), it reports "%s"', async (end, isLed, summary, startWithinMs) => {
  memory = new MemoryDisk();
  await start();
  hasLeader = isLed;
  await clock.settleFor(900_000);
  await stayDown(60_000);
  hasLeader = true;
  await start(end === 'a kill' ? {} : { bootId: 'second' });
  expect(sent.map(summaryOf)).toEqual([summary]);
  expect([sent[0]!.startWithinMs, sent[0]!.isStartKnown]).toEqual([startWithinMs, !startWithinMs]);
});

test('a quick restart is recorded with its signal, but not reported, even if the wall clock was set', async () => {
  await start();
  await stayDown(2_000);
  const kill = { signal: 'SIGKILL', outOfMemory: true };
  const history = await start({ previousKill: kill }, 3_600_000);
  expect(history.report().gaps).toMatchObject([{ fromAgoMs: 26_000, untilAgoMs: 22_000, kill }]);
  expect(sent).toEqual([]);
});

test.each([
  ['makes the start of the downtime unknown if the clock of the servers was set too', 1, false],
  ['does not matter while the clock of the servers has run on', 0, true],
])('a clock that is behind after a boot %s', async (_, steps, isStartKnown) => {
  await start();
  await stayDown(60_000);
  leaderSteps = steps;
  await start({ bootId: 'second' }, -3_600_000);
  expect(sent).toMatchObject([{ isStartKnown }]);
});

test('a stop that could not be saved is not taken for a kill, and the next stop has a reason again', async () => {
  const first = await start();
  disk.isFull = true;
  await first.end('left');
  await stayDown(60_000);
  disk.isFull = false;
  await (await start()).end('left');
  await stayDown(60_000);
  await start();
  expect(sent).toMatchObject([
    { reason: null, isStartKnown: false },
    { reason: 'agent_restarted', isStartKnown: true },
  ]);
});

test('a downtime is kept across restarts and many short pauses until a leader accepts it', async () => {
  hasLeader = false;
  const first = await start();
  first.notePause(20_000);
  for (let count = 0; count < 100; count++) first.notePause(2_500);
  await first.end('left');
  await stayDown(1_000);
  hasLeader = true;
  const second = await start();
  expect(sent.map(summaryOf)).toEqual(['failed paused 20000']);
  expect(second.report().gaps).toHaveLength(32);
});

test.each([{ node: 'renamed' }, { nodeId: 'copy' }])(
  'with %j, the earlier runs do not count',
  async (other) => {
    await start();
    await stayDown(60_000);
    expect((await start(other)).report()).toEqual({ recordedForMs: 22_000, gaps: [] });
  },
);

test('a host that boots with an old time reports its whole absence once NTP has set the clock', async () => {
  const offMs = 3 * 3_600_000;
  await start();
  await stayDown(offMs);
  hasLeader = false;
  await start({ bootId: 'second' }, 20_000 - offMs);
  process.wallAheadMs = 0;
  hasLeader = true;
  await clock.settleFor(10_000);
  expect(sent.map(summaryOf)).toEqual([`failed host_crashed ${offMs + 2_000}`]);
});

test('a slow save does not delay the next save', async () => {
  const savedMs: number[] = [];
  const save = (run: SavedRun) => {
    savedMs.push(run.savedMs);
    return new Promise<void>((resolve) => clock.after(1_400, resolve));
  };
  hasLeader = false;
  await start({ file: { found: null, save } });
  expect(savedMs).toEqual([0, 5_000, 10_000, 15_000, 20_000]);
});

test.each([
  ['is set back, and is right after the boot', [0, -60_000, 0, 0]],
  ['is set forward, and is right after the boot', [0, 60_000, 0, 0]],
  ['is wrong until the boot', [-60_000, -60_000, 0, 0]],
  ['is wrong until NTP sets it after the boot', [-60_000, -60_000, -60_000, 0]],
  ['is set back, and stays wrong', [0, -60_000, -60_000, -60_000]],
  ['is corrected before the power cut', [-60_000, 0, 0, 0]],
  ['is set forward after the boot', [0, 0, 0, 60_000]],
] as const)(
  'a power cut has its real length if the clock %s',
  async (_, [atStart, atCut, atBoot, atReport]) => {
    await start({}, atStart);
    hasLeader = false;
    process.wallAheadMs = atCut;
    await clock.settleFor(4_000);
    await stayDown(30_000);
    await start({ bootId: 'second' }, atBoot);
    process.wallAheadMs = atReport;
    hasLeader = true;
    await clock.settleFor(10_000);
    expect(sent).toMatchObject([{ isStartKnown: true }]);
    expect(sent.map(summaryOf)).toEqual(['failed host_crashed 31000']);
  },
);

test('a power cut has its real length if the clock of the servers was corrected before', async () => {
  leaderAheadMs = -60_000;
  await start();
  leaderAheadMs = 0;
  await clock.settleFor(30_000);
  await stayDown(30_000);
  await start({ bootId: 'second' });
  expect(sent.map(summaryOf)).toEqual(['failed host_crashed 32000']);
});
