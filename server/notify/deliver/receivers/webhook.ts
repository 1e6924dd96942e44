/**
 * Posts notifications to a URL. If a secret is configured, requests are signed according to the Standard
 * Webhooks specification, for which most languages have a library (https://www.standardwebhooks.com).
 */
import { createHmac } from 'node:crypto';
import type { ReceiverOf } from '../../../../proto/schema/notify/receivers.ts';
import type { Notification } from '../../notification.ts';
import { type Message, post } from './common/http-post.ts';
import type { MakeReceiver } from './host.ts';
import { webhookBody } from './webhook-body.ts';

export const webhook: MakeReceiver<'webhook'> = (config, ports) => ({
  send: (notification, signal) =>
    post(notification, { config, ports, signal }, (content) =>
      compose(config, content, ports.clock.wallMs()),
    ),
});

function compose(config: ReceiverOf<'webhook'>, notification: Notification, nowWallMs: number): Message {
  const { url, secret } = config;
  const { key } = notification;
  const body = webhookBody(config, notification, nowWallMs);
  const timestamp = `${Math.floor(nowWallMs / 1_000)}`;
  const headers = { 'Idempotency-Key': key, 'webhook-id': key, 'webhook-timestamp': timestamp };
  if (secret === undefined) return { url, headers, body };
  return {
    url,
    headers: { ...headers, 'webhook-signature': `v1,${sign(secret, `${key}.${timestamp}.${body}`)}` },
    body,
  };
}

/** Returns the HMAC-SHA256 of `text`. The secret is encoded in base64 and may begin with `whsec_`. */
function sign(secret: string, text: string): string {
  const key = Buffer.from(secret.replace(/^whsec_/, ''), 'base64');
  return createHmac('sha256', key).update(text).digest('base64');
}
