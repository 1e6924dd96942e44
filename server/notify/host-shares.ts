/**
 * Shares the room in notifications and incidents among the hosts, so that the failure of one host is still reported while another host
 * has thousands of failures, or very large ones. `lane-order.ts` does the same for the queue of a receiver.
 */

import type { Problem } from '../../proto/schema/rpc/problems.ts';
import { dataSize } from '../catalog/data-size.ts';
import { inFairOrder } from '../fsm/fair-order.ts';
import { fittingLabels } from '../fsm/problems/subject.ts';
import type { Member } from '../fsm/tables/notify.ts';
import type { Alert } from './notification.ts';
import { groupBy } from './reconcile/multi-map.ts';

/** How many alerts of one host a notification lists before those of the next host. The shortest form of a message has five alerts. */
export const alertsPerHost = 3;
/** How many alerts the text of a message names. */
export const namedAlertsMax = 10;
/** How many of the named alerts are reserved for further hosts, if one host has most of the others. */
const reservedAlerts = 2;
/** The size of its alerts from which an incident or a summary takes no more. It is saved as a whole, and must fit into one Raft command. */
export const alertBytesMax = 2 * 1024 * 1024;
/** Maximum number of characters in the labels of an alert that shares a notification with other alerts. */
const sharedLabelsLengthMax = 4_096;

/**
 * Returns the host to whose share a problem counts. A host can invent services, so a whole service counts to the host of its first cause,
 * or to its only host. Otherwise the result is '', which must not count as a further host: any instance can have raised `min_passing`.
 */
export function hostOfProblem({ node, nodes, causes }: Problem): string {
  return node || (causes[0]?.split('/', 1)[0] ?? (nodes?.length === 1 ? nodes[0]! : ''));
}

/**
 * Orders failures for a list that may be cut off. The hosts take turns within each severity. A warning overtakes critical failures only
 * to get one of the `reservedAlerts`.
 */
export function inListOrder<Item>(
  items: readonly Item[],
  hostOf: (item: Item) => string,
  isWarning: (item: Item) => boolean,
): Item[] {
  if (items.length <= alertsPerHost) return [...items];
  const critical = inFairOrder(
    items.filter((item) => !isWarning(item)),
    hostOf,
    alertsPerHost,
  ).reverse();
  const warnings = groupBy(items.filter(isWarning), hostOf);
  const excess = new Set([...warnings.values()].flatMap((same) => same.slice(alertsPerHost)));
  // The first warnings of each host keep their places, because an update lists its new failures first.
  const ordered = items
    .filter((item) => !excess.has(item))
    .map((item) => (isWarning(item) ? item : critical.pop()!))
    .concat(inFairOrder(excess, hostOf, alertsPerHost));
  const first = ordered.slice(0, namedAlertsMax - reservedAlerts);
  const named = groupBy(first, hostOf);
  if ([...named.values()].every((same) => same.length <= first.length / 2)) return ordered;
  const unnamed = inFairOrder(
    ordered.filter((item) => !named.has(hostOf(item))),
    hostOf,
  );
  return [...new Set([...first, ...unnamed.slice(0, reservedAlerts), ...ordered])];
}

/** Orders alerts by `rankOf`, lowest first, and those with the same rank by `inListOrder`. */
export function orderedAlerts(alerts: readonly Alert[], rankOf: (alert: Alert) => number): Alert[] {
  if (alerts.length <= 1) return [...alerts];
  return [...groupBy(alerts, rankOf)]
    .sort(([a], [b]) => a - b)
    .flatMap(([, same]) => inListOrder(same, hostOfAlert, ({ status }) => status === 'warning'));
}

export function hostOfAlert({ node, host }: Alert): string {
  return host ?? node;
}

/** Returns the labels that an alert keeps when it shares a notification with other alerts. */
export function sharedLabels(labels: Alert['labels']): Alert['labels'] {
  return fittingLabels(Object.entries(labels), sharedLabelsLengthMax);
}

/** Returns how many bytes a member of an incident counts toward `alertBytesMax`: the texts that its host has chosen, except the short output. */
export function memberBytes({
  key,
  alert: { node, service, serviceName = '', check, name, labels },
}: Member): number {
  return Buffer.byteLength(key + node + service + serviceName + check + name) + dataSize(labels);
}
