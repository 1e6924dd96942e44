/**
 * Decides when `alert.opened`, `alert.changed` and `alert.resolved` are written. These events have no rules
 * of their own: the event log is one more receiver, with the default routes, and each of its incidents is one
 * alert.
 */
import { isReservedServiceId } from '../../../proto/schema/built-in-checks.ts';
import { affectsDiscovery } from '../../../proto/schema/check-labels.ts';
import { defaultRoutesTo } from '../../../proto/schema/notify/settings.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { State } from '../../state/fsm/state.ts';
import type { Announcement } from '../../state/fsm/tables/announcements.ts';
import type { Incident } from '../../state/fsm/tables/notify.ts';
import type { Pass } from '../reconcile/pass.ts';
import { announcementOf, endOf, endWithoutProblem } from './event-content.ts';

/** The name of the event log as a receiver. No configured receiver can have this name. */
export const eventLogReceiver = '(events)';
export const eventLogRoutes = defaultRoutesTo([eventLogReceiver]);

const servicesMax = 100;

/** Announces an incident of `eventLogReceiver`, or its end. */
export function alertAnnouncement(pass: Pass, { id, members }: Incident, isEnd: boolean): Announcement {
  const { problem: problemId, severity, alert } = members[0]!;
  const name = `alert ${id}`;
  const problem = pass.problem(problemId);
  if (problem === undefined) return endWithoutProblem(name);
  if (isEnd) return endOf(pass, name, problem, alert);
  const announcement = announcementOf(name, { ...problem, status: alert.status }, severity);
  const services = servicesTakenDown(pass.input.state, problem);
  if (services.length > 0) announcement.subject!.Evidence.Services = services;
  return announcement;
}

/**
 * Returns the services that lose an instance through the failure of a host or of a host's check. These
 * services get no alert of their own, so a subscriber that filters by service needs the alert of the host.
 */
function servicesTakenDown(
  { catalog, absentNodes }: Readonly<State>,
  { node, service, check }: Problem,
): string[] {
  const row = catalog.check(node, check);
  if (service !== '' || (row !== undefined && !affectsDiscovery(row))) return [];
  const names = absentNodes.get(node)?.services ?? catalog.servicesOf(node).map(({ name }) => name);
  return [...new Set(names)].filter((name) => !isReservedServiceId(name)).slice(0, servicesMax);
}
