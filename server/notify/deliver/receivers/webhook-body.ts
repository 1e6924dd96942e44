/** Builds the request body of a webhook, from the receiver's `body` template or else as the standard JSON. */

import escapeHtml from 'escape-html';
import { replacePlaceholders } from '../../../../proto/parse/placeholders.ts';
import type { ReceiverOf } from '../../../../proto/schema/notify/receivers.ts';
import { type BodyFormat, bodyFormatOf, templateText } from '../../../../proto/schema/notify/webhook-body.ts';
import type { Notification } from '../../notification.ts';
import { renderText } from '../../word/templates.ts';
import { toJson } from './common/notification-json.ts';

const encoders: Readonly<Record<BodyFormat, (value: string) => string>> = {
  json: (value) => JSON.stringify(value).slice(1, -1),
  form: (value) => new URLSearchParams([['', value]]).toString().slice(1),
  markup: escapeHtml,
  text: (value) => value,
};

/** Returns the request body for a notification. `nowWallMs` is in Unix milliseconds. */
export function webhookBody(
  { body, headers }: ReceiverOf<'webhook'>,
  notification: Notification,
  nowWallMs: number,
): string {
  if (body === undefined) return JSON.stringify(toJson(notification));
  const encode = encoders[bodyFormatOf(headers)];
  return replacePlaceholders(templateText(body), (name) => {
    const isField = name === 'title' || name === 'text' || name === 'key';
    return encode(
      isField ? notification[name] : renderText(notification, { text: `\${${name}}` }, nowWallMs),
    );
  });
}
