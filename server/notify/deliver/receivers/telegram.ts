/**
 * Sends notifications with `sendMessage` of Telegram's Bot API. Messages are plain text, so that check output
 * cannot cause a markup error.
 */

import type { ReceiverOf } from '../../../../proto/schema/notify/receivers.ts';
import { withoutMiddle } from '../../../../proto/text/shorten.ts';
import type { DeliveryResult, Notification } from '../../notification.ts';
import { type Message, post } from './common/http-post.ts';
import { type Answer, fieldsOf, retryAfterMsMax, unconfirmed } from './common/http-result.ts';
import { linksOf } from './common/links.ts';
import { truncated } from './common/one-line.ts';
import type { MakeReceiver } from './host.ts';

export const defaultUrl = 'https://api.telegram.org';
/** Maximum length of a message in Telegram's API. */
const messageCharsMax = 4_096;
const titleCharsMax = 250;
const linkCharsMax = 1_000;
const entitiesMax = 100;

export const telegram: MakeReceiver<'telegram'> = (config, ports) => ({
  send: (notification, signal) =>
    post(notification, { config, ports, signal, interpret }, (content) => compose(config, content)),
});

function compose(config: ReceiverOf<'telegram'>, notification: Notification): Message {
  const links = linksOf(notification)
    .map(({ label, url }) => `\n${label}: ${url}`)
    .filter(({ length }) => length <= linkCharsMax)
    .join('');
  const whole = `${truncated(notification.title, titleCharsMax)}\n${notification.text}`;
  const text = withoutMiddle(whole, messageCharsMax - links.length);
  const entities = codeEntitiesOf(text);
  return {
    url: `${(config.url ?? defaultUrl).replace(/\/+$/, '')}/bot${config.token}/sendMessage`,
    body: {
      chat_id: config.chat_id,
      message_thread_id: config.message_thread_id,
      text: `${text}${links}`,
      ...(entities.length > 0 && { entities }),
      // Turn off link previews, because Telegram would request the links to build them.
      link_preview_options: { is_disabled: true },
    },
  };
}

/**
 * Telegram finds `@name` and `/command` even in plain text, unless they are marked as code. It finds none in a
 * URL, a mail address or a path with several parts.
 */
function codeEntitiesOf(text: string) {
  const active = /\bhttps?:\/\/[\w.-]+[\w:/.?=&%#@~+-]*|((?<!\w)@\w+|(?<![\w/<>])\/\w+(?![\w/<>]))/g;
  const found = [...text.matchAll(active)].filter((each) => each[1] !== undefined);
  const endOf = (each: RegExpExecArray) => each.index + each[0].length;
  // The last entity that Telegram accepts covers all the rest.
  return found.slice(0, entitiesMax).map((each, at) => ({
    type: 'code',
    offset: each.index,
    length: endOf(at === entitiesMax - 1 ? found.at(-1)! : each) - each.index,
  }));
}

function interpret(answer: Answer, result: DeliveryResult): DeliveryResult {
  const { ok, description, parameters } = fieldsOf(answer);
  if (result.kind === 'delivered')
    return ok === true ? result : unconfirmed(answer, 'a confirmation of Telegram');
  const { retry_after: seconds, migrate_to_chat_id: newId } = (parameters ?? {}) as Record<string, unknown>;
  const { reason } = result;
  if (typeof seconds === 'number') {
    return { kind: 'retry', reason, rateLimited: true, afterMs: Math.min(seconds * 1_000, retryAfterMsMax) };
  }
  if (typeof newId === 'number')
    return { kind: 'retry', reason: `the group has a new id; set chat_id: ${newId}` };
  // Telegram also responds with 400 to errors that an operator can correct, such as a wrong chat id. Retry
  // those.
  const isAboutChat = answer.status === 400 && /chat|thread|topic|rights|peer/i.test(String(description));
  return isAboutChat ? { kind: 'retry', reason } : result;
}
