/**
 * Publishes notifications to an ntfy topic. It uses ntfy's JSON format, because the header-based format
 * allows no line breaks.
 */

import type { ReceiverOf } from '../../../../proto/schema/notify/receivers.ts';
import type { DeliveryResult, Notification } from '../../notification.ts';
import { phaseOf } from '../../notification.ts';
import { type Message, post } from './common/http-post.ts';
import { type Answer, fieldsOf, retryAfterMsMax, unconfirmed } from './common/http-result.ts';
import { truncated, truncatedBytes } from './common/one-line.ts';
import type { MakeReceiver } from './host.ts';

/** ntfy turns a message of more than 4,095 bytes into an attachment, or rejects it. */
const messageBytesMax = 4_000;
const titleCharsMax = 250;

/** The ntfy priority (1 to 5) for each severity. */
const priorities = { critical: 5, warning: 4, info: 3 } as const;
/** Names of emojis that ntfy shows before the title. */
const tags = {
  critical: 'rotating_light',
  warning: 'warning',
  info: 'information_source',
  acknowledged: 'eyes',
  resolved: 'white_check_mark',
} as const;

/**
 * The error codes in ntfy's responses that need special handling. They are the same in ntfy 2.11 and 2.27.
 */
const codes = { invalidTopic: 40009, reservedTopic: 40010, dailyQuota: 42908, tooManyWrongTokens: 42909 };

export const ntfy: MakeReceiver<'ntfy'> = (config, ports) => ({
  send: (notification, signal) =>
    post(notification, { config, ports, signal, interpret }, (content) => compose(config, content)),
});

function compose(config: ReceiverOf<'ntfy'>, notification: Notification): Message {
  const { title, text, kind, severity, url, ackUrl } = notification;
  const phase = phaseOf(kind);
  // ntfy expects JSON at the server's base URL, with the topic in the body instead of in the path.
  const server = new URL(config.url);
  const topic = server.pathname.split('/').at(-1)!;
  server.pathname = server.pathname.slice(0, -topic.length);
  return {
    url: server.href,
    headers: config.token === undefined ? {} : { Authorization: `Bearer ${config.token}` },
    body: {
      topic,
      title: truncated(title, titleCharsMax),
      // ntfy replaces an empty message by "triggered".
      message: truncatedBytes(text || title, messageBytesMax),
      priority: phase === 'firing' ? priorities[severity] : priorities.info,
      tags: [tags[phase === 'firing' ? severity : phase]],
      ...(url === '' ? {} : { click: url }),
      ...(ackUrl === '' ? {} : { actions: [acknowledge(ackUrl)] }),
    },
  };
}

function acknowledge(url: string) {
  return { action: 'http', label: 'Acknowledge', url, method: 'POST', clear: true };
}

function interpret(answer: Answer, result: DeliveryResult): DeliveryResult {
  const { event, code } = fieldsOf(answer);
  // Check that the response really comes from ntfy, because a proxy or another server at this address may
  // also respond with status 200.
  if (result.kind === 'delivered') return event === 'message' ? result : unconfirmed(answer, 'from ntfy');
  // The quota lasts until midnight, and ntfy.sh blocks an address that keeps trying.
  if (code === codes.dailyQuota) {
    const reason = `the daily quota of messages is used up (${result.reason})`;
    return { kind: 'retry', reason, rateLimited: true, afterMs: retryAfterMsMax };
  }
  if (code === codes.tooManyWrongTokens) return { kind: 'retry', reason: result.reason, unauthorized: true };
  if (code !== codes.invalidTopic && code !== codes.reservedTopic) return result;
  return { kind: 'retry', reason: `${result.reason}; set another topic in url`, unauthorized: true };
}
