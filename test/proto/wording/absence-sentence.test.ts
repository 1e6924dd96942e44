import { expect, test } from 'vitest';
import { absenceReasons } from '../../../proto/schema/absence.ts';
import { absenceSentence } from '../../../proto/wording/absence-sentence.ts';

test('the sentence has the real duration and the reason', () => {
  expect(absenceSentence({ Absence: 'host_crashed', AbsentMs: 725_000 })).toBe(
    'Gone for 12 min: the host lost power or crashed, and has booted again.',
  );
  expect(absenceSentence({ Absence: 'unreachable' })).toMatch(/^Was gone: .*network.*virtual machine/);
});

test('a killed agent has its signal, unless memory ran out', () => {
  const killed = { Absence: 'agent_killed', AbsentMs: 3_000, Signal: 'SIGKILL' } as const;
  expect(absenceSentence(killed)).toBe('Gone for 3 s: the agent was killed by the signal SIGKILL.');
  expect(absenceSentence({ ...killed, OutOfMemory: true })).toContain('because memory ran out');
  expect(absenceSentence({ ...killed, Absence: 'host_crashed' })).not.toContain('SIGKILL');
});

test('without a reason, nothing is claimed', () => {
  for (const evidence of [null, {}, { AbsentMs: 5_000, Signal: 'SIGKILL' }])
    expect(absenceSentence(evidence)).toBe('');
});

test.each(absenceReasons)(
  'the sentence for %s fits into its line in a notification about a group',
  (Absence) => {
    expect(absenceSentence({ Absence, AbsentMs: 86_399_000 }).length).toBeLessThanOrEqual(100);
  },
);
