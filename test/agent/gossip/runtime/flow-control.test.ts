import { expect, test } from 'vitest';
import type { Member, MembershipChange } from '../../../../agent/gossip/core/membership.ts';
import { acknowledgingListener, Outbox } from '../../../../agent/gossip/runtime/flow-control.ts';
import type { FromThread } from '../../../../agent/gossip/runtime/thread-messages.ts';

/**
 * Connects both sides. The main thread needs 1 ms for each message, and gets further turns only in `drain`.
 */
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
  expect(handled.filter((message) => 'userEvent' in message).length).toBe(256 + 512);
  expect(handled.filter((message) => 'message' in message)).toEqual([{ message: { kind: 'overload' } }]);
});

test('a long backlog keeps the newest state of each member, and the result of a join stays behind it', () => {
  const { handled, outbox, drain } = connect();
  for (let i = 0; i < 4_352; i++) outbox.post(change('updated', 'old'));
  outbox.post(change('joined', 'web'));
  for (let i = 1; i <= 100; i++) {
    outbox.post(change('updated', 'web', i));
    for (const kind of ['joined', 'failed', 'reaped'] as const) outbox.post(change(kind, `invented ${i}`));
  }
  const last = [change('reaped', 'old'), { id: 2, result: null, isUrgent: false }];
  for (const message of [...last, pingResult]) outbox.post(message);
  expect(handled.at(-1)).toBe(pingResult);
  drain();
  expect(handled.slice(4_352 + 1)).toEqual([change('joined', 'web', 100), ...last]);
});

test('4 MiB plus 256 queries wait for the main thread, and leave room for user events', () => {
  const { handled, outbox, drain } = connect();
  const payload = new Uint8Array(7_680);
  for (let query = 0; query < 2_000; query++) outbox.post({ query, name: '', from: '', payload });
  outbox.post({ userEvent: { name: '', payload, ltime: 1, coalesce: false } });
  drain();
  const count = (key: string) => handled.filter((message) => key in message).length;
  expect(['query', 'userEvent', 'message'].map(count)).toEqual([256 + 512, 1, 1]);
});
