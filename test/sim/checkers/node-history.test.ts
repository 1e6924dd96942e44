import { expect, test } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { wallStartMs } from '../machine/clock.ts';
import { NodeHistory } from './node-history.ts';

function event(atMs: number, Kind: string, [From, To]: [string, string], Check = ''): HealthEvent {
  const Time = new Date(wallStartMs + atMs).toISOString();
  return { Offset: atMs, Kind, Node: 'web', Check, From, To, Time } as HealthEvent;
}

const late = (atMs: number) => ({
  Cause: 'late' as const,
  ObservedAt: new Date(wallStartMs + atMs).toISOString(),
});
const joined = event(1_000, 'node.joined', ['', 'alive']);
const queueAdded = event(2_000, 'check.added', ['', 'passing'], 'queue');
const left = event(31_000, 'node.left', ['alive', 'left']);

function startedHost(): NodeHistory {
  const history = new NodeHistory('web');
  history.returned(0);
  history.ran('queue', 'passing', 500);
  return history;
}

test('a result that is missing in the event log is reported', () => {
  const history = startedHost();
  history.ran('queue', 'critical', 10_000);
  expect(history.compare([joined, queueAdded], 20_000)).toContain('queue was passing, critical');
});

test.each([
  [900, true, true],
  [900, false, false],
  [10_000, true, false],
])(
  'a check that was removed at %i ms, with a saved result: %s, may be missing: %s',
  (atMs, isSaved, isAllowed) => {
    const history = startedHost();
    history.hasSavedResults = isSaved;
    history.ran('shop', 'passing', 500);
    expect(history.compare([joined, queueAdded], 20_000)).toContain('shop was passing');
    history.removed('shop', atMs);
    expect(history.compare([joined, queueAdded], 20_000) === '').toBe(isAllowed);
  },
);

test('a result that was still in the journal when the agent ended may be missing until the host returns', () => {
  const history = startedHost();
  history.left('stop', 30_000);
  history.ran('queue', 'critical', 31_500);
  expect(history.compare([joined, queueAdded, left], 40_000)).toContain('queue was passing, critical');
  history.unsentRecords = 1;
  expect(history.compare([joined, queueAdded, left], 40_000)).toBe('');
  history.returned(50_000);
  expect(history.compare([joined, queueAdded, left], 60_000)).toContain('queue was passing, critical');
});

test('of the results before the first sync, only one that was saved under another name may be missing', () => {
  const history = startedHost();
  history.ran('queue', 'critical', 1_500);
  const added = event(2_000, 'check.added', ['', 'critical'], 'queue');
  expect(history.compare([joined, added], 20_000)).toContain('queue was passing, critical');
  history.hasSavedResults = true;
  expect(history.compare([joined, added], 20_000)).toBe('');
  history.ran('queue', 'passing', 1_800);
  expect(history.compare([joined, queueAdded], 20_000)).toContain('queue was passing, critical, passing');
});

test('an absence that ended before the node joined the catalog may be missing, a later one may not', () => {
  const history = startedHost();
  history.left('stop', 3_000);
  history.returned(20_000);
  const joinedLate = event(21_000, 'node.joined', ['', 'alive']);
  const addedLate = event(22_000, 'check.added', ['', 'passing'], 'queue');
  expect(history.compare([joinedLate, addedLate], 40_000)).toBe('');
  history.left('stop', 50_000);
  history.returned(60_000);
  expect(history.compare([joinedLate, addedLate], 70_000)).toContain('left at 50.000 s');
});

test('an agent that stopped right after it joined must have its own results in the log or in its journal', () => {
  const history = startedHost();
  history.left('kill', 1_300);
  expect(history.compare([joined], 10_000)).toContain('queue was passing');
  history.hasSavedResults = true;
  expect(history.compare([joined], 10_000)).toBe('');
});

test.each([
  [3_000, true],
  [6_000, false],
])(
  'two absences with a return of %i ms between them may be logged as the second one: %s',
  (returnMs, isAllowed) => {
    const history = startedHost();
    history.left('kill', 10_000);
    history.returned(40_000);
    history.left('error', 40_000 + returnMs);
    history.returned(90_000);
    const failed = event(50_000, 'node.failed', ['alive', 'failed']);
    const recovered = event(90_100, 'node.recovered', ['failed', 'alive']);
    expect(history.compare([joined, queueAdded, failed, recovered], 100_000) === '').toBe(isAllowed);
  },
);

test('a reboot that is logged after a later pause counts as the reboot, also if the agent took 2 s to start', () => {
  const history = startedHost();
  history.left('kill', 8_000);
  history.booted();
  history.returned(8_000);
  history.left('pause', 17_000);
  history.returned(18_000);
  const failed = { ...event(24_000, 'node.failed', ['alive', 'failed']), ...late(5_000) };
  const recovered = { ...event(24_001, 'node.recovered', ['failed', 'alive']), ...late(10_000) };
  expect(history.compare([joined, queueAdded, failed, recovered], 40_000)).toBe('');
});

test.each([
  ['unreachable', ''],
  ['host_crashed', 'event 30000 says that web failed, but it did not'],
])(
  'a reboot just before a cut may be logged only once, if the cut ends with the reason %s',
  (Absence, expected) => {
    const history = startedHost();
    history.left('kill', 10_000);
    history.booted();
    history.returned(10_000);
    history.cutOff.set(true, 11_000);
    history.cutOff.set(false, 18_000);
    const events = [
      joined,
      queueAdded,
      event(17_000, 'node.failed', ['alive', 'failed']),
      { ...event(24_000, 'node.recovered', ['failed', 'alive']), Evidence: { Absence } },
      { ...event(30_000, 'node.failed', ['alive', 'failed']), ...late(7_000) },
      { ...event(30_001, 'node.recovered', ['failed', 'alive']), ...late(10_000) },
    ];
    expect(history.compare(events, 40_000)).toBe(expected);
  },
);

test.each([
  [31_001.5, true],
  [31_100, false],
])('a stop at %d ms matches an event of 31,000 ms: %s', (atMs, isMatch) => {
  const history = startedHost();
  history.left('stop', atMs);
  expect(history.compare([joined, queueAdded, left], 60_000) === '').toBe(isMatch);
});
