/**
 * Decides when `alert.opened`, `alert.changed` and `alert.resolved` are written. These events have no rules
 * of their own: the event log is one more receiver, with the default routes, and each of its incidents is one
 * alert.
 */
import { defaultRoutesTo } from '../../../proto/schema/notify/settings.ts';
import type { Announcement } from '../../state/fsm/tables/announcements.ts';
import type { Incident } from '../../state/fsm/tables/notify.ts';
import type { Pass } from '../reconcile/pass.ts';
import { affectedBy } from './affected.ts';
import { announcementOf, endOf, endWithoutProblem } from './event-content.ts';

/** The name of the event log as a receiver. No configured receiver can have this name. */
export const eventLogReceiver = '(events)';
export const eventLogRoutes = defaultRoutesTo([eventLogReceiver]);

/** Announces an incident of `eventLogReceiver`, or its end. */
export function alertAnnouncement(pass: Pass, { id, members }: Incident, isEnd: boolean): Announcement {
  const { problem: problemId, severity, alert } = members[0]!;
  const name = `alert ${id}`;
  const problem = pass.problem(problemId);
  if (problem === undefined) return endWithoutProblem(name);
  if (isEnd) return endOf(pass, name, problem, alert);
  const announcement = announcementOf(name, { ...problem, status: alert.status }, severity);
  Object.assign(announcement.subject!.Evidence, affectedBy(pass.input.state, problem, pass.now.wallMs));
  return announcement;
}
