/** Publishes to a topic of ntfy, as JSON, because its headers allow no line breaks. */
import type { ReceiverOf } from '../../../proto/schema/notify/receivers.ts';
import { tryParseJson } from '../../../proto/text/try-parse-json.ts';
import type { Notification } from '../notification.ts';
import { type Message, post } from './common/http-post.ts';
import type { Answer } from './common/http-result.ts';
import { truncated, truncatedBytes } from './common/one-line.ts';
import { phaseOf } from './common/phase.ts';
import type { MakeReceiver } from './host.ts';

/** ntfy turns a message of more than 4,096 bytes into an attachment, or rejects it. */
const messageBytesMax = 4_000;
const titleCharsMax = 250;

/** From 1 to 5. 5 ignores "do not disturb" of the phone. */
const priorities = { critical: 5, warning: 4, info: 3 } as const;
/** Names of emojis that ntfy shows before the title. */
const tags = { critical: 'rotating_light', warning: 'warning', info: 'information_source' } as const;

export const ntfy: MakeReceiver<'ntfy'> = (config, ports) => ({
  send: (notification, signal) =>
    post(notification, { config, ports, signal, findError }, (content) => compose(config, content)),
});

function compose(config: ReceiverOf<'ntfy'>, notification: Notification): Message {
  const { title, text, kind, severity, url, ackUrl } = notification;
  const isOver = phaseOf(kind) !== 'firing';
  // JSON is sent to the address of the server, and names the topic.
  const server = new URL(config.url);
  const topic = server.pathname.split('/').at(-1)!;
  server.pathname = server.pathname.slice(0, -topic.length);
  return {
    url: server.href,
    headers: config.token === undefined ? {} : { Authorization: `Bearer ${config.token}` },
    body: {
      topic,
      title: truncated(title, titleCharsMax),
      message: truncatedBytes(text, messageBytesMax),
      priority: isOver ? 3 : priorities[severity],
      tags: [isOver ? 'white_check_mark' : tags[severity]],
      ...(url === '' ? {} : { click: url }),
      ...(ackUrl === '' ? {} : { actions: [acknowledge(ackUrl)] }),
    },
  };
}

function acknowledge(url: string) {
  return { action: 'http', label: 'Acknowledge', url, method: 'POST', clear: true };
}

/** A proxy or another server on this address may also answer with status 200. */
function findError({ body, excerpt }: Answer): string | null {
  const { event } = (tryParseJson(body) ?? {}) as { event?: unknown };
  return event === 'message' ? null : `the answer is not from ntfy: ${excerpt()}`;
}
