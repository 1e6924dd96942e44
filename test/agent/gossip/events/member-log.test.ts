import { expect, test } from 'vitest';
import type { Member, MembershipChange } from '../../../../agent/gossip/core/membership.ts';
import { logMemberChanges } from '../../../../agent/gossip/events/member-log.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

test('repeated changes of a member are summarized, and do not hide its failure', () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const onChange = (listener: (change: MembershipChange) => void) => {
    const member = { name: 'web' } as Member;
    for (let i = 0; i < 100; i++) listener({ kind: 'updated', member, evidence: null });
    listener({ kind: 'failed', member, evidence: null });
    return () => {};
  };
  logMemberChanges({ onChange }, clock, { info: (text) => void lines.push(text) });
  clock.runFor(60_000);
  expect(lines.slice(5)).toEqual([
    'member web failed',
    'did not log 95 more changes of members in the last minute; the last one: member web updated',
  ]);
});

test('500 changes of different members are logged per minute, and one line counts the others', () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const onChange = (listener: (change: MembershipChange) => void) => {
    const join = (name: string) => listener({ kind: 'joined', member: { name } as Member, evidence: null });
    for (let i = 0; i < 600; i++) join(`x${i}`);
    clock.after(61_000, () => join('web'));
    return () => {};
  };
  logMemberChanges({ onChange }, clock, { info: (text) => void lines.push(text) });
  clock.runFor(61_000);
  expect(lines.slice(500)).toEqual([expect.stringContaining('did not log 100 more'), 'member web joined']);
});
