import { expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { LeaderContext } from '../../../../server/leader/context.ts';
import { WarningSender } from '../../../../server/leader/self-monitoring/warning-sender.ts';
import { Delivery } from '../../../../server/notify/deliver/delivery.ts';
import type { NotifyTask } from '../../../../server/notify/leader-task.ts';
import type { Notification } from '../../../../server/notify/notification.ts';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { webhook } from '../../notify/receivers.ts';

/** `ops` knows of a warning that has ended, and rejects that end. */
async function withRejectedEnd() {
  const [harness, clock, { signal }] = [new FsmHarness(), new VirtualClock(), new AbortController()];
  let config = notifyConfigOf({ receivers: [webhook('ops')] });
  const sent: string[] = [];
  const send = async ({ kind, key }: Notification) => {
    sent.push(kind);
    if (key === 'hangs') await new Promise(() => {});
    return kind === 'resolved' ? { kind: 'rejected', reason: 'HTTP 400' } : { kind: 'delivered', detail: '' };
  };
  const leader = {
    id: 's1',
    clock,
    events: { logId: 'log-1' },
    notify: { config: () => config, makeReceiver: async () => ({ name: 'ops', send }) },
    state: () => harness.fsm.state,
    clusterMs: () => harness.clusterMs,
    propose: async (body: CommandBody) => harness.commit(body),
  } as unknown as LeaderContext;
  const delivery = new Delivery(leader, { results: new Map() }, () => {});
  const sender = new WarningSender(leader, delivery, {} as NotifyTask, signal);
  const attempt = async (waitMs = 61_000) => {
    sender.run([]);
    await clock.settleFor(waitMs);
  };
  const apply = (fields) => {
    config = notifyConfigOf({ receivers: [{ ...webhook('ops'), ...fields }] });
  };
  const warning = { kind: 'disk' as const, subject: 's1', node: 's1', output: 'full', receivers: ['ops'] };
  harness.commit({ kind: 'warning.begin', warning });
  await attempt();
  harness.commit({ kind: 'warning.end', offset: [...harness.fsm.state.serverWarnings.keys()][0]! });
  await attempt();
  const receiver = await delivery.makeReceiver(config.receivers[0]!);
  return {
    delivery,
    receiver,
    signal,
    attempt,
    apply,
    sent,
    isWaiting: () => harness.fsm.state.serverWarnings.size > 0,
  };
}

test('a rejected end is given up only if the receiver has accepted something else since', async () => {
  const { delivery, receiver, signal, attempt, isWaiting } = await withRejectedEnd();
  delivery.forget('ops');
  await attempt();
  expect(isWaiting()).toBe(true);
  delivery.forget('ops');
  void receiver.send({ kind: 'firing', key: 'hangs' } as Notification, signal);
  await attempt();
  expect(isWaiting()).toBe(true);
  await receiver.send({ kind: 'firing', key: 'other' } as Notification, signal);
  await attempt();
  expect(isWaiting()).toBe(false);
});

test('a corrected receiver gets a rejected warning at once, and an unchanged one after its pause', async () => {
  const { attempt, apply, sent } = await withRejectedEnd();
  await attempt(1_000);
  sent.length = 0;
  apply({});
  await attempt(1_000);
  expect(sent).toEqual([]);
  apply({ url: 'https://example.com/corrected' });
  await attempt(1_000);
  expect(sent).toEqual(['resolved']);
});
