/** Orders the alerts that share a notification or an incident, and limits their size. */

import type { Problem } from '../../proto/schema/rpc/problems.ts';
import { withOutput } from '../../proto/schema/with-output.ts';
import { withoutMiddle } from '../../proto/text/shorten.ts';
import { causeLength } from '../../proto/wording/check-output.ts';
import { dataSize } from '../state/catalog/data-size.ts';
import { inFairOrder } from '../state/fsm/fair-order.ts';
import type { Incident, ToldAlert } from '../state/fsm/notify/incidents.ts';
import { fittingLabels } from '../state/fsm/problems/subject.ts';
import type { Alert } from './notification.ts';

/**
 * How many alerts with the same host and status a notification lists before those of the next host. The
 * shortest form of a message has five alerts.
 */
export const alertsPerHost = 3;
/** How many alerts the text of a message names. */
export const namedAlertsMax = 10;
/**
 * The size of its alerts from which an incident or a summary takes no more. It is saved as a whole, and must
 * fit into one Raft command.
 */
export const alertBytesMax = 2 * 1024 * 1024;
/** Maximum number of characters in the labels of an alert that shares a notification with other alerts. */
const sharedLabelsLengthMax = 4_096;

/**
 * Returns the host of a problem. For a whole service, that is the host of its first cause, or its only host,
 * or else ''.
 */
export function hostOfProblem({ node, nodes, causes }: Problem): string {
  return node || (causes[0]?.split('/', 1)[0] ?? (nodes?.length === 1 ? nodes[0]! : ''));
}

/**
 * Orders alerts by `rankOf`, lowest first. Within a rank the hosts take turns, so that a message still names
 * the one failure of a host while another host has a thousand.
 */
export function orderedAlerts(alerts: readonly Alert[], rankOf: (alert: Alert) => number): Alert[] {
  if (alerts.length <= 1) return [...alerts];
  return [...Map.groupBy(alerts, rankOf)]
    .sort(([a], [b]) => a - b)
    .flatMap(([, same]) =>
      inFairOrder(same, (alert) => `${alert.status} ${hostOfAlert(alert)}`, alertsPerHost),
    );
}

export function hostOfAlert({ node, host }: Alert): string {
  return host ?? node;
}

/** Returns the labels that an alert keeps when it shares a notification with other alerts. */
export function sharedLabels(labels: Alert['labels']): Alert['labels'] {
  return fittingLabels(Object.entries(labels), sharedLabelsLengthMax);
}

/**
 * Returns how many bytes an alert of an incident counts toward `alertBytesMax`: the texts that its host has
 * chosen, except the short output.
 */
export function alertBytes({
  key,
  alert: { node, service, serviceName = '', check, name, labels },
}: ToldAlert): number {
  return Buffer.byteLength(key + node + service + serviceName + check + name) + dataSize(labels);
}

/**
 * Maximum length of a check's output in each kind of incident. The limit is lower for incidents that can
 * cover many problems, so that they stay small when they are saved in Raft.
 */
const outputLengthMax = { single: 2_000, group: 200, combined: 200 };
const causeLengthMax = 400;

export function shortOutput(output: string, kind: Incident['kind']): string {
  // The status of a response follows a URL and failed assertions, and must stay in the first half.
  const neededLength = 2 * Math.min(causeLength(output), causeLengthMax) + 20;
  return withoutMiddle(output, Math.max(outputLengthMax[kind], neededLength));
}

type Result = Pick<Alert, 'output' | 'resultCause'>;

/** Returns the result of a problem or check as an alert holds it. */
export function shortResult({ output, resultCause }: Result, kind: Incident['kind']): Result {
  return { output: shortOutput(output, kind), ...(resultCause && { resultCause }) };
}

/** Returns the alert with a newer result. */
export function withResult<Shown extends Result>(
  alert: Shown,
  result: Result,
  kind: Incident['kind'],
): Shown {
  return withOutput(alert, shortResult(result, kind));
}
