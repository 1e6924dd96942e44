/**
 * Shares the room in notifications and incidents among the hosts, so that the failure of one host is still reported while another host
 * has thousands of failures, or very large ones. `lane-order.ts` does the same for the queue of a receiver.
 */

import type { Problem } from '../../proto/schema/rpc/problems.ts';
import { dataSize } from '../catalog/data-size.ts';
import { fittingLabels } from '../fsm/problems/subject.ts';
import type { Member } from '../fsm/tables/notify.ts';
import type { Alert } from './notification.ts';

/** How many alerts of one host a notification lists before those of the next host. The shortest form of a message has five alerts. */
export const alertsPerHost = 3;
/** The size of its alerts from which an incident or a summary takes no more. It is saved as a whole, and must fit into one Raft command. */
export const alertBytesMax = 2 * 1024 * 1024;
/** Maximum number of characters in the labels of an alert that shares a notification with other alerts. */
const sharedLabelsLengthMax = 4_096;

/** Returns the host to whose share a problem counts. For a whole service, that is one of its hosts, because a host can invent services. */
export function hostOfProblem({ node, nodes, causes }: Problem): string {
  return node || (nodes?.[0] ?? causes[0]?.split('/', 1)[0] ?? '');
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
