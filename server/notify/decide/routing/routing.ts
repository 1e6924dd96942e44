/**
 * Applies the notification routes to a problem, to find out which receivers are notified and after which
 * delay.
 */

import type { RouteConfig, Severity } from '../../../../proto/schema/notify/config.ts';
import { eventLogReceiver } from '../../notification.ts';
import { never } from '../../now.ts';
import { isActive } from './route-hours.ts';
import { matchingRoutes, type Subject } from './route-match.ts';

/**
 * Default `delay` of a route, which hides the brief check failures that deployments often cause. Failed nodes
 * have no default delay, because gossip has already confirmed their failure.
 */
export const defaultDelayMs = 3_000;

export interface Recipient {
  readonly receiver: string;
  readonly route: RouteConfig;
  readonly delayMs: number;
  /**
   * For a receiver in the route's `escalate_to`, the additional wait after `delayMs` before that receiver is
   * notified. An acknowledgement in this time prevents the escalation. 0 for all other receivers.
   */
  readonly escalatesAfterMs: number;
  /**
   * For a whole service, the instance that the route matches, unless that is the instance whose labels the
   * problem has.
   */
  readonly instance?: Subject;
  /** True if the route selects only something that the problem holds back. See `inherited-recipients.ts`. */
  readonly isInherited?: true;
}

/**
 * Returns the receivers of all matching routes in the order of the routes, ignoring the routes' `hours` and
 * `weekdays`. `named` changes whom the default routes notify.
 */
export function recipientsOf(
  routes: readonly RouteConfig[],
  subject: Subject,
  severity: Severity,
  named = subject.receivers,
): Recipient[] {
  const isNode = subject.check === '' && subject.service === '';
  const found: Recipient[] = [];
  /** Whether a written route has matched, and whether it was one to nobody. */
  let [isTaken, isSilenced] = [false, false];
  for (const route of matchingRoutes(routes, subject, severity)) {
    if (route.isLastResort && found.length > 0) continue;
    const { receivers, nameable, ofRest, escalation } = route;
    const delayMs = route.delayMs ?? (isNode ? 0 : defaultDelayMs);
    const add = (names: readonly string[] = [], escalatesAfterMs = 0) =>
      found.push(...names.map((receiver) => ({ receiver, route, delayMs, escalatesAfterMs })));
    if (nameable) {
      const isDefault = (name: string) => !isSilenced && !(isTaken && ofRest?.includes(name));
      const defaults = receivers.filter((name) => isDefault(name) && !named?.includes(`!${name}`));
      add(named ? nameable.filter((name) => named.includes(name) || defaults.includes(name)) : defaults);
    } else if (!isSilenced || receivers[0] === eventLogReceiver) {
      add(receivers);
      add(escalation?.receivers, escalation?.afterMs);
      isTaken = true;
      // Without a `match`, it takes only the rest, so a receiver that is added for everything gets everything.
      isSilenced ||= receivers.length === 0 && Object.keys(route.match).length > 0;
    }
  }
  return found;
}

/** Returns the routes that send the problem to nobody in so many words. */
export function routesToNobody(
  routes: readonly RouteConfig[],
  subject: Subject,
  severity: Severity,
): RouteConfig[] {
  return matchingRoutes(routes, subject, severity).filter(
    ({ receivers, nameable }) => !nameable && receivers.length === 0,
  );
}

/** Whether the instances of one service can match different routes. */
export function selectsInstances(routes: readonly RouteConfig[]): boolean {
  return routes.some(
    ({ match }) => (match.tag ?? match.labels ?? match.meta ?? match.site ?? match.datacenter) !== undefined,
  );
}

/**
 * Like `recipientsOf`, for the problem of a whole service, which matches a route if any of its `instances`
 * does.
 */
export function serviceRecipientsOf(
  routes: readonly RouteConfig[],
  service: Subject,
  instances: Iterable<Subject>,
): Recipient[] {
  return differentlyRouted(routes, [service, ...instances]).flatMap((instance) =>
    recipientsOf(routes, instance, 'critical', service.receivers).map((each) =>
      instance === service ? each : { ...each, instance },
    ),
  );
}

/**
 * The routes that each instance matches. When one of thousands of instances changes, only that one is
 * compared again.
 */
const matchedRoutes = new WeakMap<readonly RouteConfig[], WeakMap<Subject, string>>();

/** Leaves out each instance of one service that has the same routes and `receivers` as an earlier one. */
export function differentlyRouted(routes: readonly RouteConfig[], instances: Iterable<Subject>): Subject[] {
  const known = matchedRoutes.getOrInsertComputed(routes, () => new WeakMap());
  const first = new Map<string, Subject>();
  for (const instance of instances) {
    const matched =
      known.get(instance) ??
      `${matchingRoutes(routes, instance, 'critical').map((route) => routes.indexOf(route))} ${instance.receivers}`;
    known.set(instance, matched);
    if (!first.has(matched)) first.set(matched, instance);
  }
  return [...first.values()];
}

/** Returns the routes by which the receiver is notified at `wallMs` (Unix milliseconds). */
export function activeRecipients(
  recipients: readonly Recipient[],
  receiver: string,
  wallMs: number,
): Recipient[] {
  return recipientsWhile(recipients, receiver, ({ hours }) => isActive(hours, wallMs));
}

/**
 * Returns the routes by which the receiver is notified while the routes of `isWithinHours` are within their
 * hours. These are the first such route that names the receiver directly, and every one that escalates to the
 * receiver. Each instance of a service has its own first route, so that one instance cannot delay the
 * notification by matching an earlier, slower route.
 */
export function recipientsWhile(
  recipients: readonly Recipient[],
  receiver: string,
  isWithinHours: (route: RouteConfig) => boolean,
): Recipient[] {
  const active = recipients.filter((each) => each.receiver === receiver && isWithinHours(each.route));
  const directOf = ({ instance }: Recipient) =>
    active.find((each) => each.escalatesAfterMs === 0 && each.instance === instance);
  return active.filter((recipient) => recipient === directOf(recipient) || recipient.escalatesAfterMs > 0);
}

/**
 * Returns the route that notifies the receiver soonest at `wallMs`, or undefined if no route is within its
 * hours.
 */
export function activeRecipient(
  recipients: readonly Recipient[],
  receiver: string,
  wallMs: number,
): Recipient | undefined {
  return soonestOf(activeRecipients(recipients, receiver, wallMs));
}

export function soonestOf(active: readonly Recipient[]): Recipient | undefined {
  return [...active].sort((a, b) => waitMsOf(a) - waitMsOf(b))[0];
}

/**
 * Returns the interval of reminders for a receiver with these `activeRecipients`; `never` if it gets none.
 */
export function reminderMsOf(active: readonly Recipient[], severity: Severity): number {
  const msOf = ({ route, receiver }: Recipient) =>
    route.repeatMs ??
    (severity === 'critical' ? route.reminders?.find(([name]) => name === receiver)?.[1] : undefined) ??
    never;
  const direct = active.find(({ escalatesAfterMs }) => escalatesAfterMs === 0);
  return Math.min(...[direct, soonestOf(active)].map((each) => (each ? msOf(each) : never)));
}

/** Returns how long a problem must last before this recipient is notified. */
export function waitMsOf({ delayMs, escalatesAfterMs }: Recipient): number {
  return delayMs + escalatesAfterMs;
}

/**
 * Returns the name of the notification group that a problem belongs to. The name consists of the problem's
 * values for the fields and labels in `names`, such as `datacenter=dc1 service=web`.
 */
export function groupOf(names: readonly string[], subject: Subject, severity: Severity): string {
  const { node, check, datacenter, labels } = subject;
  const service = subject.serviceName || subject.service;
  const values = new Map(Object.entries({ ...labels, node, service, check, datacenter, severity }));
  return names.map((name) => `${name}=${values.get(name) ?? ''}`).join(' ');
}
