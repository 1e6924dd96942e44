import { expect, test } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Notification } from '../../../server/notify/notification.ts';
import { NotificationsChecker } from './notifications.ts';
import { Violations } from './violations.ts';

/**
 * Compares a receiver whose last notification about `web/disk` has this kind with a log in which the check
 * fails, followed by `later`.
 */
function agrees(kind: 'firing' | 'resolved', later: readonly string[]): boolean {
  const events = ['check.changed', 'problem.opened', ...later].map((Kind, at) => ({
    Offset: at + 1,
    Time: new Date(0).toISOString(),
    Kind,
    Node: 'web',
    Check: Kind.startsWith('node.') ? '' : 'disk',
    To: { 'check.changed': 'critical', 'node.joined': 'alive' }[Kind] ?? '',
    Evidence: { Kind: 'check' },
  }));
  const checker = new NotificationsChecker(new Violations());
  const alerts = [{ node: 'web', check: 'disk', offset: 1 }];
  checker.receive({ receiver: 'pager', kind, alerts } as unknown as Notification, {});
  return checker.difference('pager', events as unknown as HealthEvent[]) === '';
}

test.each([
  [['check.removed'], true],
  [['check.removed', 'problem.resolved'], false],
  [['node.left'], true],
  [['node.left', 'problem.resolved'], true],
  [['node.left', 'node.joined'], true],
  [['node.left', 'node.joined', 'problem.resolved'], false],
  [['node.left', 'node.retired'], false],
])(
  'after the events %j, the receiver must have the problem of a failing check as open: %s',
  (later, isOpen) => {
    expect([agrees('firing', later), agrees('resolved', later)]).toEqual([isOpen, !isOpen]);
  },
);
