/** The routes that apply to what no written route takes. docs/reference/notifications.md prints them. */
import { formatDuration } from '../../time/duration.ts';
import { builtInChecks } from '../built-in-checks.ts';
import { withheldLabels } from '../refused-check.ts';
import type { NotifyConfig, RouteConfig } from './config.ts';
import type { ReceiverConfig } from './receivers.ts';
import { restOf, routeOf, withReminders, writtenRoutes } from './routes.ts';
import { ms, type Route } from './settings.ts';

/** `chosen` are the names of the receivers that get the default routes. */
export function defaultRoutesTo(
  receivers: readonly ReceiverConfig[],
  chosen: readonly string[],
  written: readonly RouteConfig[] | undefined,
  warningsAfterMs?: number | 'never',
): RouteConfig[] {
  const all = receivers.map(({ name }) => name);
  const hasRest =
    restOf({ routes: written ?? [], ...(warningsAfterMs && { warningsAfterMs }) }) !== undefined;
  const defaults = receivers.filter((each) => each.default ?? (hasRest && chosen.includes(each.name)));
  const ofRest = defaults.flatMap((each) => (written && each.default === undefined ? each.name : []));
  const routes = [
    withReminders(routeOf(criticalRouteTo(all)), receivers),
    ...[...urgentWarningRoutesTo(all), claimedNamesRouteTo(all)].map(routeOf),
    ...lastingWarningRoutesTo(receivers, warningsAfterMs),
  ];
  return routes.map((each) => ({
    ...each,
    receivers: defaults.flatMap(({ name }) => (each.receivers.includes(name) ? name : [])),
    nameable: each.receivers,
    ...(ofRest.length > 0 && { ofRest }),
  }));
}

function lastingWarningRoutesTo(
  receivers: readonly ReceiverConfig[],
  warningsAfterMs: number | 'never' = 15 * 60_000,
): RouteConfig[] {
  if (warningsAfterMs === 'never') return [];
  // Hosts run the same check up to a minute apart. The message waits for them during the last minute of the
  // 15, so that one fault on many hosts is one message.
  const group_wait = warningsAfterMs >= 5 * 60_000 ? '1m' : '5s';
  const delay = formatDuration(Math.max(0, warningsAfterMs - ms(group_wait)));
  const routeTo = (isPager: boolean) => {
    const receiver = receivers.flatMap(({ name, type }) => ((type === 'pagerduty') === isPager ? name : []));
    const match = { severity: 'warning' } as const;
    return routeOf({ receiver, match, delay, group: 'check', group_wait, repeat: '168h' });
  };
  // A warning should wake nobody up, but that is better than one that nobody hears of.
  const toPagers = { ...routeTo(true), isLastResort: true as const };
  return [routeTo(false), ...(toPagers.receivers.length > 0 ? [toPagers] : [])];
}

/** Returns the default routes that send at once. They also decide which problems have `alert.*` events. */
export function alertRoutesTo(all: string[]): RouteConfig[] {
  return [criticalRouteTo(all), ...urgentWarningRoutesTo(all)].map(routeOf);
}

function criticalRouteTo(all: string[]): Route {
  return { receiver: all, match: { severity: 'critical' } };
}

function urgentWarningRoutesTo(all: string[]): Route[] {
  // These warnings mean that failures were lost, are not stored, or arrive late.
  const check = [builtInChecks.data.id, builtInChecks.sizeLimit.id, builtInChecks.rateLimit.id];
  return [
    ...originalWarningRoutesTo(all),
    { receiver: all, match: { check }, group: 'check' },
    // An upgrade or an enrollment can withhold a check, and then nobody reads the warning of `apply`.
    { receiver: all, match: { labels: withheldLabels }, group: 'check' },
  ];
}

/**
 * Returns the routes by which servers compare their configurations. A fixed part of the default routes
 * stands for all of them, so that equal files do not count as different during an upgrade.
 */
export function comparedRoutesOf(config: NotifyConfig): readonly RouteConfig[] {
  const all = config.receivers.map(({ name }) => name);
  if (config.hasDefaultRoutes)
    return [criticalRouteTo(all), ...originalWarningRoutesTo(all), claimedNamesRouteTo(all)].map(routeOf);
  const reminders = config.receivers.flatMap(({ name, repeat = 'never' }) =>
    repeat === 'never' ? [] : [[name, ms(repeat)] as const],
  );
  return writtenRoutes(config.routes).map(({ reminders: _, ...route }) =>
    reminders.length === 0 ? route : { ...route, reminders },
  );
}

/** Returns the default routes for warnings that `comparedRoutesOf` includes. Add new ones to the callers. */
function originalWarningRoutesTo(all: string[]): Route[] {
  return [
    // `_agent_sync` is only a warning, but while an agent cannot sync, the servers do not learn of its
    // critical checks. Group these warnings, because often many hosts are affected at once.
    { receiver: all, match: { check: builtInChecks.sync.id }, group: 'check' },
    // With access control, a name conflict is only a warning. It is notified anyway, because it means that a
    // host is not monitored.
    { receiver: all, match: { check: builtInChecks.nameConflict.id, labels: { source: '!gossip' } } },
    // `_agent_disagreement` means that half of the agents that check a target (a node without an agent) see a
    // failure, which may be real. Group these warnings, because one agent with a bad network causes them for
    // many targets.
    { receiver: all, match: { check: builtInChecks.disagreement.id }, group: 'check' },
    // The checks of a refused service are not monitored. One wrong join token affects many hosts.
    { receiver: all, match: { check: builtInChecks.serviceRefused.id }, group: 'check' },
  ];
}

/**
 * Returns the default route for name conflicts that only gossip reports. Any member can claim the names of
 * all healthy hosts, so these warnings are grouped. The event log cannot group alerts, and therefore lacks
 * this route.
 */
function claimedNamesRouteTo(all: string[]): Route {
  const match = { check: builtInChecks.nameConflict.id, labels: { source: 'gossip' } };
  return { receiver: all, match, group: 'check' };
}
