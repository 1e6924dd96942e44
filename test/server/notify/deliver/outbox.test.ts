import { expect, test } from 'vitest';
import { Outbox } from '../../../../server/notify/deliver/outbox.ts';
import type { DeliveryResult } from '../../../../server/notify/notification.ts';
import { summaryLane } from '../../../../server/notify/records/records.ts';
import type { QueuedNotification } from '../../../../server/state/fsm/notify/notifications.ts';

const now = { clusterMs: 0, wallMs: 0 };
const queued = (sequence: number, lane: string, check: string) =>
  ({
    ...{ sequence, lane, kind: 'firing', severity: 'critical', createdWallMs: 0, total: 1 },
    alerts: [{ node: 'web', service: '', check }],
  }) as unknown as QueuedNotification;

test.each([{ kind: 'delivered' }, { kind: 'retry', reason: 'HTTP 500' }])(
  'a failure that is sent again waits for one attempt at the warning before it: $kind',
  (result) => {
    const outbox = new Outbox(() => 0.5, Infinity);
    outbox.addAgain([queued(1, 'warnings', 'disk'), queued(2, 'disk', 'disk'), queued(3, 'load', 'load')]);
    const first = outbox.take(now, 3);
    expect(first.map((each) => each.queued.sequence)).toEqual([1, 3]);
    outbox.settle(first[0]!, result as DeliveryResult, 0);
    expect(outbox.take(now, 3).map((each) => each.queued.sequence)).toEqual([2]);
  },
);

test('a summary that is sent again does not wait for the failure that waits for it', () => {
  const outbox = new Outbox(() => 0.5, 50);
  outbox.addAgain([queued(1, 'disk', 'disk'), queued(2, summaryLane, 'disk')]);
  expect(outbox.take(now, 2).map((each) => each.queued.sequence)).toEqual([2]);
});

test('a failure does not wait for a warning that is stuck behind another notification', () => {
  const outbox = new Outbox(() => 0.5, Infinity);
  outbox.addAgain([queued(1, 'warnings', 'load'), queued(2, 'warnings', 'disk'), queued(3, 'disk', 'disk')]);
  outbox.settle(outbox.take(now, 3)[0]!, { kind: 'retry', reason: 'HTTP 500' }, 0);
  expect(outbox.take(now, 3).map((each) => each.queued.sequence)).toEqual([3]);
});
