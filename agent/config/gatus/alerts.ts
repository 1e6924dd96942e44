/**
 * Translates the `alerts` of a Gatus endpoint. Gatus has settings for each alert. Rollcall has one status for
 * each check, and decides in the routes of the servers who is notified and how often.
 */
import { type Skip, withoutVariable } from './request.ts';
import type { Alert } from './schema.ts';

/** The `default-alert` of each provider in `alerting`. */
export type DefaultAlerts = ReadonlyMap<string, Alert>;

export interface Alerting {
  /** The value of `meta.alerts`: the providers, such as `email,slack`, or `none`. */
  readonly providers: string;
  readonly description: string | undefined;
  /** Number of failed results in a row after which Gatus sends the first alert. */
  readonly failures: number;
  /** Number of good results in a row after which Gatus resolves the first alert. */
  readonly successes: number;
}

/** Combines the enabled alerts of an endpoint, and calls `skip` for each setting that is lost on the way. */
export function alertingOf(given: readonly Alert[], defaultAlerts: DefaultAlerts, skip: Skip): Alerting {
  const alerts = given
    .map((alert): Alert => {
      // Gatus treats a threshold of 0 as not set. Drop such values, so that the default of the provider
      // applies.
      const own = Object.entries(alert).filter(([, value]) => value !== 0);
      return { ...defaultAlerts.get(alert.type ?? ''), ...Object.fromEntries(own) };
    })
    .filter(({ enabled }) => enabled !== false);
  const lose = (reason: string) => skip(['alerts'], reason);
  for (const [isLost, reason] of losses) if (alerts.some(isLost)) lose(reason);

  const lowest = (key: 'failure-threshold' | 'success-threshold', gatusDefault: number) => {
    const values = new Set(alerts.map((alert) => Math.max(0, alert[key] ?? 0) || gatusDefault));
    if (values.size > 1)
      lose(`the alerts differ in ${key}; the lowest, ${Math.min(...values)}, applies to all`);
    return values.size === 0 ? gatusDefault : Math.min(...values);
  };
  const descriptions = [...new Set(alerts.flatMap(({ description }) => description || []))];
  if (descriptions.length > 1) lose('the alerts differ in their description; only the first is kept');
  // If an alert's type is a variable, write "unknown" into `meta.alerts`. Writing "none" would be unsafe,
  // because notification routes may be set up to ignore endpoints with "none".
  const types = alerts.map(
    ({ type = '' }) => withoutVariable(type, ['alerts'], skip, 'the type is "unknown"') ?? 'unknown',
  );
  return {
    providers: [...new Set(types)].sort().join(',') || 'none',
    description: withoutVariable(descriptions[0], ['alerts'], skip, 'the description is omitted'),
    failures: lowest('failure-threshold', 3),
    successes: lowest('success-threshold', 2),
  };
}

/**
 * The settings of Gatus alerts that have no equivalent in a rollcall target or cron job, each with the
 * message that tells the user what to do instead.
 */
const losses: ReadonlyArray<readonly [isLost: (alert: Alert) => boolean, reason: string]> = [
  [
    ({ enabled }) => typeof enabled === 'string',
    'a variable cannot switch an alert off; it counts as enabled',
  ],
  [
    (alert) => (alert['send-on-resolved'] ?? true) !== true,
    'send-on-resolved: recoveries are notified unless the route has "resolved: false"',
  ],
  [
    (alert) => /[1-9$]/.test(alert['minimum-reminder-interval'] ?? ''),
    'minimum-reminder-interval: set "repeat" in a route',
  ],
  [
    (alert) => Object.keys(alert['provider-override'] ?? {}).length > 0,
    'provider-override: add a receiver with these settings, and a route that matches this node',
  ],
];
