/** Which receivers are notified of a problem, and by which route. */
import type { RouteConfig, Severity } from '../../proto/schema/notify/settings.ts';
import { isActive } from './route-hours.ts';
import { matches, type Subject } from './route-match.ts';

/** Deployments often fail a check for a moment. Gossip has confirmed a failed node already, so nodes have no delay. */
export const defaultDelayMs = 3_000;

export interface Recipient {
  readonly receiver: string;
  readonly route: RouteConfig;
  readonly delayMs: number;
  /** Time after the delay in which others can acknowledge the problem; 0 unless the receiver is in `escalate_to`. */
  readonly escalatesAfterMs: number;
}

/** The receivers of all routes that match, at any hour, in the order of the routes. */
export function recipientsOf(
  routes: readonly RouteConfig[],
  subject: Subject,
  severity: Severity,
): Recipient[] {
  const isNode = subject.check === '' && subject.service === '';
  return routes
    .filter(({ match }) => matches(match, subject, severity))
    .flatMap((route) => {
      const delayMs = route.delayMs ?? (isNode ? 0 : defaultDelayMs);
      const recipients = (names: readonly string[] = [], escalatesAfterMs = 0) =>
        names.map((receiver) => ({ receiver, route, delayMs, escalatesAfterMs }));
      return [
        ...recipients(route.receivers),
        ...recipients(route.escalation?.receivers, route.escalation?.afterMs),
      ];
    });
}

/** What applies to the receiver at this time, in Unix milliseconds: the first route that has it as `receiver`, and every escalation to it. */
export function activeRecipients(
  recipients: readonly Recipient[],
  receiver: string,
  wallMs: number,
): Recipient[] {
  const active = recipients.filter(
    (recipient) => recipient.receiver === receiver && isActive(recipient.route.hours, wallMs),
  );
  const direct = active.find(({ escalatesAfterMs }) => escalatesAfterMs === 0);
  return active.filter((recipient) => recipient === direct || recipient.escalatesAfterMs > 0);
}

/** The one of them that notifies first. */
export function activeRecipient(
  recipients: readonly Recipient[],
  receiver: string,
  wallMs: number,
): Recipient | undefined {
  return activeRecipients(recipients, receiver, wallMs).sort((a, b) => waitMsOf(a) - waitMsOf(b))[0];
}

/** How long a problem has to last. */
export function waitMsOf({ delayMs, escalatesAfterMs }: Recipient): number {
  return delayMs + escalatesAfterMs;
}

/** The values of the fields and labels by which problems are grouped, such as `datacenter=dc1 service=web`. */
export function groupOf(names: readonly string[], subject: Subject, severity: Severity): string {
  const { node, check, datacenter, labels } = subject;
  const service = subject.serviceName || subject.service;
  const values = new Map(Object.entries({ ...labels, node, service, check, datacenter, severity }));
  return names.map((name) => `${name}=${values.get(name) ?? ''}`).join(' ');
}
