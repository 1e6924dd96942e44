/** Placeholders in `notify.templates`; docs/notifications.md explains them. */
import { findInvalidPlaceholder } from '../../text/placeholders.ts';

export const notificationPlaceholders = [
  'summary',
  'time',
  'duration',
  'context',
  'output',
  'members',
  'total',
  'kind',
  'severity',
  'status',
  'node',
  'service',
  'check',
  'name',
  'datacenter',
  'incident',
  'url',
  'ack_url',
] as const;

export type NotificationPlaceholder = (typeof notificationPlaceholders)[number];

/** `${labels.team}` is the label `team` of the check. */
export const labelPrefix = 'labels.';

/** What is wrong with a template, or null. */
export function findTemplateError(template: string): string | null {
  return findInvalidPlaceholder(template, [...notificationPlaceholders, labelPrefix]);
}
