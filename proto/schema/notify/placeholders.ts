/** Placeholders in `notify.templates`; docs/reference/notifications.md explains them. */
import { findInvalidPlaceholder } from '../../parse/placeholders.ts';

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

/**
 * Prefix of the placeholders for labels. For example, `${labels.team}` is replaced with the check's label
 * `team`.
 */
export const labelPrefix = 'labels.';

/** Returns an error message if the template has an invalid placeholder, and otherwise null. */
export function findTemplateError(template: string): string | null {
  return findInvalidPlaceholder(template, [...notificationPlaceholders, labelPrefix]);
}
