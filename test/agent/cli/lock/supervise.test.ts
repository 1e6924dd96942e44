/** In virtual time, with the defaults: a lock delay of 20 s and a stop timeout of 5 s. */
import { expect, test } from 'vitest';
import { supervise } from '../../../../agent/cli/lock/supervise.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

type Answer = 'held' | 'lost' | 'refused' | 'hangs' | { readonly heldAfterMs: number };

/** `answerAt` gets the time at which a confirmation is sent. The command ignores SIGTERM. */
function run(answerAt: (sentMs: number) => Answer) {
  const clock = new VirtualClock();
  const log: string[] = [];
  const note = (what: string) => void log.push(`${clock.nowMs()} ${what}`);
  const command = { hasProcesses: true, watchdogMs: 0, exit: (_status: number) => {} };
  const isHeld = () =>
    new Promise<boolean>((resolve, reject) => {
      const answer = answerAt(clock.nowMs());
      if (typeof answer === 'object') clock.after(answer.heldAfterMs, () => resolve(true));
      else if (answer === 'refused') reject(new Error('connection refused'));
      else if (answer !== 'hangs') resolve(answer === 'held');
    });
  const start = () => {
    note('start');
    return {
      exited: new Promise<number>((resolve) => {
        command.exit = resolve;
      }),
      processes: async () => (command.hasProcesses ? ['gzip'] : []),
      signal(name: string) {
        if (command.hasProcesses) note(name);
        if (name !== 'SIGKILL') return;
        command.hasProcesses = false;
        command.exit(137);
      },
      killAfter(delayMs: number) {
        command.watchdogMs = clock.nowMs() + delayMs;
      },
    };
  };
  const times = { lockDelayMs: 20_000, stopTimeoutMs: 5_000 };
  const user = new AbortController();
  const reports = { onLost: note, onRemaining: note, interrupted: user.signal };
  void supervise({ clock, lock: { isHeld }, ...times, start, ...reports }).then((status) =>
    note(`result ${status}`),
  );
  return { clock, log, command, user };
}

test.each([
  ['refused', 'connection refused'],
  ['hangs', 'the agent does not respond'],
] as const)('the command is dead before the lock delay can end (%s)', async (answer, reason) => {
  const { clock, log, command } = run((sentMs) => (sentMs <= 10_000 ? 'held' : answer));
  await clock.settleFor(60_000);
  expect(log).toEqual([
    '0 start',
    '24000 SIGTERM',
    `24000 the lock was not confirmed for 14 s: ${reason}`,
    '29000 SIGKILL',
    '29000 result null',
  ]);
  expect(command.watchdogMs).toBe(29_000);
});

test('a late answer counts from when it was asked for, and does not replace a newer one', async () => {
  const answers: Record<number, Answer> = {
    0: 'held',
    1000: { heldAfterMs: 9_000 },
    2000: { heldAfterMs: 7_000 },
  };
  const { clock, log, command } = run((sentMs) => answers[sentMs] ?? 'hangs');
  await clock.settleFor(60_000);
  expect(log).toContain('21000 SIGKILL');
  expect(command.watchdogMs).toBe(21_000);
});

test.each(['refused', 'hangs'] as const)(
  'an outage of 12 s does not stop the command (%s)',
  async (answer) => {
    const { clock, log } = run((sentMs) => (sentMs > 5_000 && sentMs <= 17_000 ? answer : 'held'));
    await clock.settleFor(60_000);
    expect(log).toEqual(['0 start']);
  },
);

test('a confirmation after SIGTERM does not postpone SIGKILL', async () => {
  const { clock, log, command } = run((sentMs) => (sentMs > 0 && sentMs < 16_000 ? 'refused' : 'held'));
  await clock.settleFor(60_000);
  expect(log.slice(-2)).toEqual(['19000 SIGKILL', '19000 result null']);
  expect(command.watchdogMs).toBe(19_000);
});

test('a lost lock stops the command at once', async () => {
  const { clock, log } = run((sentMs) => (sentMs < 3_000 ? 'held' : 'lost'));
  await clock.settleFor(60_000);
  expect(log).toEqual([
    '0 start',
    '3000 SIGTERM',
    '3000 the lock was lost',
    '8000 SIGKILL',
    '8000 result null',
  ]);
});

test.each(['lost', 'hangs'] as const)(
  'the command does not start without a confirmation (%s)',
  async (answer) => {
    const { clock, log } = run(() => answer);
    await clock.settleFor(60_000);
    expect(log).toEqual([expect.stringContaining('the lock was'), expect.stringContaining('result null')]);
  },
);

test('processes that the command leaves running keep the lock, and get no signal', async () => {
  const { clock, log, command } = run(() => 'held');
  await clock.settleFor(2_000);
  command.exit(3);
  await clock.settleFor(60_000);
  expect(log).toEqual(['0 start', '5550 waiting for']);
  expect(command.watchdogMs).toBeGreaterThan(clock.nowMs());
  command.hasProcesses = false;
  await clock.settleFor(1_000);
  expect(log.slice(2)).toEqual(['62550 result 3']);
});

test('processes that the command leaves running are stopped when the lock is lost', async () => {
  const { clock, log, command } = run((sentMs) => (sentMs < 3_000 ? 'held' : 'lost'));
  await clock.settleFor(2_000);
  command.exit(0);
  await clock.settleFor(60_000);
  expect(log.slice(1)).toEqual([
    '3000 SIGTERM',
    '3000 the lock was lost',
    '8000 SIGKILL',
    '8000 result null',
  ]);
});

test('processes that the command leaves running are stopped with a message after Ctrl-C', async () => {
  const { clock, log, command, user } = run(() => 'held');
  await clock.settleFor(2_000);
  user.abort();
  command.exit(3);
  await clock.settleFor(60_000);
  expect(log.slice(1)).toEqual(['2000 stopping', '2000 SIGTERM', '7000 SIGKILL', '7000 result 3']);
});

test('there is a message also if the signal that was passed on has already ended those processes', async () => {
  const { clock, log, command, user } = run(() => 'held');
  await clock.settleFor(2_000);
  command.exit(0);
  await clock.settleFor(1_000);
  user.abort();
  command.hasProcesses = false;
  await clock.settleFor(2_000);
  expect(log.slice(1)).toEqual([expect.stringContaining('stopping'), expect.stringContaining('result 0')]);
});
