/** Converts a route as it is written to a `RouteConfig`, and answers questions about a list of routes. */

import { zoneOf } from '../../time/zone-rule.ts';
import type { NotifyConfig, RouteConfig, RouteMatch, Severity } from './config.ts';
import { parseTimeRange, parseWeekdays, type RouteHours } from './hours.ts';
import { isForPeople, type ReceiverConfig } from './receivers.ts';
import { listOf, ms, type Route } from './settings.ts';

export function routeOf(given: Route): RouteConfig {
  const { match: { labels, meta, ...fields } = {}, escalate_after: after, escalate_to: to } = given;
  const { group } = given;
  return {
    receivers: listOf(given.receiver),
    hours: hoursOf(given),
    match: {
      ...(mapValues(fields) as Omit<RouteMatch, 'labels' | 'meta'>),
      ...(labels !== undefined && { labels: mapValues(labels) }),
      ...(meta !== undefined && { meta: mapValues(meta) }),
    },
    delayMs: given.delay === undefined ? null : ms(given.delay),
    group: group === undefined ? null : listOf(group),
    groupWaitMs: group === undefined ? 0 : ms(given.group_wait ?? '5s'),
    groupIntervalMs: group === undefined ? 0 : ms(given.group_interval ?? '1m'),
    repeatMs: given.repeat === undefined ? null : ms(given.repeat),
    resolved: given.resolved ?? true,
    flapping: given.flapping ?? true,
    escalation:
      after === undefined || to === undefined ? null : { afterMs: ms(after), receivers: listOf(to) },
  };
}

function hoursOf({ hours, weekdays, timezone }: Route): RouteHours | null {
  if (hours === undefined && weekdays === undefined) return null;
  return {
    ranges: listOf(hours ?? '00:00-24:00').map((text) => parseTimeRange(text)!),
    weekdays: listOf(weekdays ?? 'sun-sat').flatMap((text) => parseWeekdays(text)!),
    timezone: zoneOf('route', { written: timezone }),
    ...(timezone === undefined && { isInClusterZone: true }),
  };
}

function mapValues(values: Readonly<Record<string, string | readonly string[] | undefined>>) {
  const pairs = Object.entries(values).flatMap(([key, value]) =>
    value === undefined ? [] : [[key, listOf(value)] as const],
  );
  return Object.fromEntries(pairs);
}

/** Adds the `repeat` of each receiver. Without one, people are reminded daily, and programs never. */
export function withReminders(route: RouteConfig, receivers: readonly ReceiverConfig[]): RouteConfig {
  const names = receiversIn([route]);
  const reminders = receivers.flatMap((each) => {
    const repeat = each.repeat ?? (isForPeople(each) ? '24h' : 'never');
    return repeat === 'never' || !names.includes(each.name) ? [] : [[each.name, ms(repeat)] as const];
  });
  return reminders.length === 0 ? route : { ...route, reminders };
}

/** Returns the routes that are written in `notify.routes`. */
export function writtenRoutes(routes: readonly RouteConfig[]): RouteConfig[] {
  return routes.filter(({ nameable }) => nameable === undefined);
}

/** Whether each problem of this severity matches one of the routes, whatever it is about. */
export function takesAll(routes: readonly RouteConfig[], severity: Severity): boolean {
  const kinds = severity === 'critical' ? ['node', 'check', 'service'] : ['check'];
  return kinds.every((each) =>
    routes.some(
      ({ match: { kind = [each], severity: severities = [severity], ...others } }) =>
        kind.includes(each) && severities.includes(severity) && Object.keys(others).length === 0,
    ),
  );
}

/** Returns the worst severity of which the written routes may leave a problem, or undefined. */
export function restOf({
  routes,
  warningsAfterMs,
}: Pick<NotifyConfig, 'routes' | 'warningsAfterMs'>): Severity | undefined {
  const severities: Severity[] = warningsAfterMs === 'never' ? ['critical'] : ['critical', 'warning'];
  return severities.find((severity) => !takesAll(writtenRoutes(routes), severity));
}

/** Returns the names of the receivers that get the default routes, for everything or for the rest. */
export function defaultReceivers(routes: readonly RouteConfig[]): readonly string[] {
  return routes.find(({ nameable }) => nameable)?.receivers ?? [];
}

/** Returns the names of the receivers that get the default routes only for what no written route takes. */
export function restReceivers(routes: readonly RouteConfig[]): readonly string[] {
  return routes.find(({ nameable }) => nameable)?.ofRest ?? [];
}

/** Returns the names of the receivers that these routes notify, including escalations. */
export function receiversIn(routes: readonly RouteConfig[]): string[] {
  return routes.flatMap((each) => [...each.receivers, ...(each.escalation?.receivers ?? [])]);
}

/**
 * Returns the milliseconds between the reminders of a critical problem to a receiver, whatever the problem is
 * about. That is the `repeat` of its first route that has one, or else its own. Infinity for none.
 */
export function reminderIntervalMs({ routes }: Pick<NotifyConfig, 'routes'>, receiver: string): number {
  const written = writtenRoutes(routes).find(
    ({ receivers, repeatMs, match }) =>
      receivers.includes(receiver) && repeatMs !== null && (match.severity?.includes('critical') ?? true),
  );
  const own = routes.find(({ nameable }) => nameable)?.reminders?.find(([name]) => name === receiver);
  return written?.repeatMs ?? own?.[1] ?? Infinity;
}
