/** The content of a notification about some members of an incident. */

import type { SavedMember } from '../../fsm/tables/notify.ts';
import { alertsMax, type NotificationKind } from '../notification.ts';
import type { Notice } from '../records.ts';
import type { Member } from './member.ts';

export type Draft = Pick<Notice, 'kind' | 'severity' | 'alerts' | 'total' | 'note' | 'context'>;

const groupedOutputLengthMax = 200;

export function draftOf(kind: NotificationKind, members: readonly Member[]): Draft {
  const alerts = savedMembers(members.slice(0, alertsMax)).map(({ alert }) => alert);
  // Not the current severity: the end of a problem has the same one as its start.
  const isCritical = members.some(({ notified, severity }) => (notified ?? severity) === 'critical');
  return { kind, severity: isCritical ? 'critical' : 'warning', alerts, total: members.length };
}

/** Without the outputs that no notification shows, so that the record of a large group stays small. */
export function savedMembers(members: readonly Member[]): SavedMember[] {
  return members.map(({ alert, notified, severity }, index) => {
    const output = alert.output.slice(0, index < alertsMax ? groupedOutputLengthMax : 0);
    return { alert: members.length === 1 ? alert : { ...alert, output }, severity: notified ?? severity };
  });
}
