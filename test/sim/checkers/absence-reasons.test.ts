import { expect, test } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import { wallStartMs } from '../machine/clock.ts';
import { wrongReason } from './absence-reasons.ts';
import { NodeHistory } from './node-history.ts';

function event(atMs: number, Kind: string, To: string, Evidence: AbsenceEvidence | null = null): HealthEvent {
  const Time = new Date(wallStartMs + atMs).toISOString();
  const From = Kind === 'node.failed' ? 'alive' : 'failed';
  return { Offset: atMs, Kind, Node: 'web', From, To, Time, Evidence } as HealthEvent;
}

test.each<[AbsenceEvidence | null, boolean]>([
  [{ Absence: 'host_crashed', AbsentMs: 63_000 }, true],
  [{ Absence: 'host_crashed', AbsentMs: 52_000 }, false],
  [{ Absence: 'host_crashed', AbsentMs: 80_000 }, false],
  [{ Absence: 'agent_killed', AbsentMs: 63_000 }, false],
  [{ Absence: 'unreachable', AbsentMs: 52_000 }, false],
  [null, false],
])('after a power cut of a minute, the evidence %j is right: %s', (evidence, isRight) => {
  const history = new NodeHistory('web');
  history.left('kill', 100_000);
  history.booted();
  history.returned(160_000);
  const events = [
    event(108_000, 'node.failed', 'failed'),
    event(160_200, 'node.recovered', 'alive', evidence),
  ];
  expect(wrongReason(history, events) === '').toBe(isRight);
});

test.each([
  ['agent_restarted', true],
  ['unreachable', false],
] as const)('after a failure that became a leave, the reason %s is right: %s', (Absence, isRight) => {
  const history = new NodeHistory('web');
  history.left('stop', 100_000);
  history.returned(120_000);
  const events = [
    event(108_000, 'node.failed', 'failed'),
    event(150_000, 'node.left', 'left'),
    event(150_100, 'node.joined', 'alive', { Absence, AbsentMs: 20_000 }),
  ];
  expect(wrongReason(history, events) === '').toBe(isRight);
});

test.each([
  ['join', null, true],
  ['join', { Absence: 'agent_killed', AbsentMs: 60_000 }, false],
  ['reap', { Absence: 'agent_killed', AbsentMs: 60_000 }, true],
  ['reap', null, false],
] as const)('after a removal with the cause %s, the evidence %j is right: %s', (Cause, evidence, isRight) => {
  const history = new NodeHistory('web');
  history.left('kill', 100_000);
  history.returned(160_000);
  const events = [
    event(108_000, 'node.failed', 'failed'),
    { ...event(150_000, 'node.reaped', ''), Cause },
    event(160_200, 'node.joined', 'alive', evidence),
  ];
  expect(wrongReason(history, events) === '').toBe(isRight);
});

test.each([
  [52_000, true],
  [20_000, false],
  [80_000, false],
])('a node that was unreachable for 52 s has the duration %i ms: %s', (AbsentMs, isRight) => {
  const events = [
    event(108_000, 'node.failed', 'failed'),
    event(160_000, 'node.recovered', 'alive', { Absence: 'unreachable', AbsentMs }),
  ];
  expect(wrongReason(new NodeHistory('web'), events) === '').toBe(isRight);
});

test.each<[boolean, AbsenceEvidence, boolean]>([
  [true, { AbsentMs: 62_000 }, true],
  [true, { AbsentMs: 80_000 }, false],
  [true, { Absence: 'agent_killed', AbsentMs: 62_000 }, false],
  [false, { AbsentMs: 62_000 }, false],
])(
  'after a power cut of a host that was cut off (%s), the evidence %j is right: %s',
  (isCutOff, evidence, isRight) => {
    const history = new NodeHistory('web');
    history.cutOff.set(isCutOff, 95_000);
    history.left('kill', 100_000);
    history.cutOff.set(false, 120_000);
    history.booted();
    history.returned(160_000);
    const events = [
      event(99_000, 'node.failed', 'failed'),
      event(160_200, 'node.recovered', 'alive', evidence),
    ];
    expect(wrongReason(history, events) === '').toBe(isRight);
  },
);
