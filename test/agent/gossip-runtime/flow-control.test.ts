import { expect, test } from 'vitest';
import type { Member, MembershipChange } from '../../../agent/gossip/membership.ts';
import { acknowledgingListener, inFlightMax, Outbox } from '../../../agent/gossip-runtime/flow-control.ts';
import { unmergedMax } from '../../../agent/gossip-runtime/member-backlog.ts';
import type { FromThread } from '../../../agent/gossip-runtime/thread-messages.ts';

/** Connects both sides. The main thread needs 1 ms for each message, and gets further turns only in `drain`. */
function connect() {
  const handled: FromThread[] = [];
  const turns: Array<() => void> = [];
  const outbox: Outbox = new Outbox(
    acknowledgingListener(
      { nowMs: () => handled.length },
      (message) => handled.push(message),
      (ack) => turns.push(() => outbox.acknowledge(ack)),
      (run) => turns.push(run),
    ),
  );
  const drain = () => {
    while (turns.length > 0) turns.shift()!();
  };
  return { handled, outbox, drain };
}

const change = (kind: MembershipChange['kind'], name: string, incarnation = 1): FromThread => ({
  change: { kind, member: { name, incarnation } as Member, evidence: null },
});
const pingResult = { id: 1, result: 'answered', isUrgent: true };

test('a flood of user events is limited and reported, and does not hold up pings or failures', () => {
  const { handled, outbox, drain } = connect();
  const userEvent = { name: '', payload: new Uint8Array(7_680), ltime: 1, coalesce: false };
  for (let i = 0; i < 2_000; i++) outbox.post({ userEvent });
  outbox.post(pingResult);
  outbox.post(change('failed', 'web'));
  expect(handled.slice(-2)).toEqual([pingResult, change('failed', 'web')]);
  drain();
  expect(handled.filter((message) => 'userEvent' in message).length).toBe(inFlightMax + 512);
  expect(handled.filter((message) => 'message' in message)).toEqual([{ message: { kind: 'overload' } }]);
});

test('a long backlog keeps the newest state of each member, and the result of a join stays behind it', () => {
  const { handled, outbox, drain } = connect();
  for (let i = 0; i < inFlightMax + unmergedMax; i++) outbox.post(change('updated', 'old'));
  outbox.post(change('joined', 'web'));
  for (let i = 1; i <= 100; i++) {
    outbox.post(change('updated', 'web', i));
    for (const kind of ['joined', 'failed', 'reaped'] as const) outbox.post(change(kind, `invented ${i}`));
  }
  const last = [change('reaped', 'old'), { id: 2, result: null, isUrgent: false }];
  for (const message of [...last, pingResult]) outbox.post(message);
  expect(handled.at(-1)).toBe(pingResult);
  drain();
  expect(handled.slice(inFlightMax + unmergedMax + 1)).toEqual([change('joined', 'web', 100), ...last]);
});
