import { expect, test } from 'vitest';
import { formatRecord } from '../../../../agent/cli/output/format-event.ts';
import type { EventDraft, HealthEvent } from '../../../../proto/schema/event.ts';
import { draftEvent } from '../../../../proto/schema/event-draft.ts';

function line(fields: Partial<EventDraft> & Pick<EventDraft, 'Kind'>): string {
  const event: HealthEvent = {
    ...draftEvent(fields),
    Schema: 1,
    Offset: 1042,
    Time: '2026-11-22T03:12:00.000Z',
  };
  return formatRecord(event);
}

test('check.changed has the check, both statuses and the output', () => {
  const fields = { Node: 'web-1', Service: 'shop', Check: 'http', From: 'passing', To: 'critical' };
  expect(
    line({ Kind: 'check.changed', ...fields, Cause: 'check', Output: 'HTTP 500\nInternal error\n' }),
  ).toBe(
    '  1042  2026-11-22T03:12:00.000Z  check.changed   web-1/shop/http  passing → critical  HTTP 500 ⏎ Internal error',
  );
});

test('node events have their cause, and evidence refers to its event', () => {
  expect(line({ Kind: 'node.failed', Node: 'web-1', From: 'alive', To: 'failed', Cause: 'probe' })).toBe(
    '  1042  2026-11-22T03:12:00.000Z  node.failed     web-1  alive → failed  (by probe)',
  );
  expect(line({ Kind: 'node.evidence', Node: 'web-1', Ref: 1041, Cause: 'probe' })).toContain(
    '(by probe, see event 1041)',
  );
});

test('added checks are marked as new, removed ones as gone', () => {
  expect(line({ Kind: 'check.added', Node: 'a', Check: 'x', To: 'pending' })).toContain('(new) → pending');
  expect(line({ Kind: 'check.removed', Node: 'a', Check: 'x', From: 'passing' })).toContain(
    'passing → (gone)',
  );
});

test('gaps, positions and errors look different from events', () => {
  expect(formatRecord({ Gap: { From: 3, To: 3, Reason: 'trimmed' } })).toBe(
    '--- gap: event 3 missing (trimmed) ---',
  );
  expect(formatRecord({ Position: 7 })).toBe('--- no matching events up to 7 ---');
  expect(formatRecord({ Error: { Code: 'NO_LEADER', Message: 'No cluster leader' } })).toBe(
    '--- error: No cluster leader (NO_LEADER) ---',
  );
});

test('output is truncated and loses control characters', () => {
  const text = line({
    Kind: 'check.changed',
    Node: 'a',
    Check: 'x',
    Output: `\u001b]0;evil\u0007${'y'.repeat(500)}`,
  });
  expect(text).not.toContain('\u001b');
  expect(text.length).toBeLessThan(220);
  expect(text.endsWith('…')).toBe(true);
});

test('a gossip event has no offset, and the number of omitted changes', () => {
  const draft = draftEvent({
    Kind: 'check.changed',
    Node: 'web-1',
    Check: 'http',
    From: 'passing',
    To: 'critical',
  });
  const local = { ...draft, Schema: 1 as const, Time: '2026-11-22T03:12:00.000Z', Omitted: 3 };
  expect(formatRecord(local)).toBe(
    ' local  2026-11-22T03:12:00.000Z  check.changed   web-1/http  passing → critical  (3 earlier changes omitted)',
  );
  expect(formatRecord({ Gap: { From: 0, To: 0, Reason: '7 local events came too fast' } })).toBe(
    '--- gap: 7 local events came too fast ---',
  );
});

test('a suppressed failure shows the reason', () => {
  const fields = { Node: 'web-1', Check: 'http', From: 'passing', To: 'critical', Output: 'HTTP 500' };
  expect(line({ Kind: 'check.changed', ...fields, Suppressed: 'silence: new disks (ann)' })).toMatch(
    /passing → critical {2}\[silence: new disks \(ann\)\] {2}HTTP 500$/,
  );
});

test('the keys of session.ended are not cut off', () => {
  const Output = `The session "${'x'.repeat(100)}" has ended because its node has failed. It held db/leader.`;
  expect(line({ Kind: 'session.ended', Node: 'web-1', Output })).toContain(`web-1  ${Output}`);
});

test.each([
  ['overflow', 12, '(by overflow)  12 changes were lost since 2026-11-22T03:00:00.000Z.'],
  ['overflow', 1, '(by overflow)  1 change was lost since'],
  ['limit', 3, '(by limit)  Services and checks that were left out: 3'],
] as const)('journal.lost by %s shows the count %i', (Cause, Count, text) => {
  const Evidence = { Count, Since: '2026-11-22T03:00:00.000Z' };
  expect(line({ Kind: 'journal.lost', Node: 'a', Cause, Evidence })).toContain(text);
});
