import { expect, test } from 'vitest';
import type { Member, MembershipChange } from '../../../agent/gossip/membership.ts';
import { logMemberChanges } from '../../../agent/gossip-events/member-log.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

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
