/**
 * Sends notifications to incoming webhooks of Slack, and of programs that accept the same format: Mattermost,
 * Rocket.Chat, and Discord with `/slack` at the end of the URL.
 */

import type { ReceiverOf } from '../../../../proto/schema/notify/receivers.ts';
import { withoutMiddle } from '../../../../proto/text/shorten.ts';
import { titleBreak } from '../../../../proto/wording/node-title.ts';
import type { DeliveryResult, Notification } from '../../notification.ts';
import { phaseOf } from '../../notification.ts';
import { type Message, post } from './common/http-post.ts';
import { type Answer, fieldsOf, isPage, unconfirmed } from './common/http-result.ts';
import { linksOf } from './common/links.ts';
import { truncated } from './common/one-line.ts';
import type { MakeReceiver } from './host.ts';

/** Length limits for the parts of a message. Discord rejects messages that exceed them. */
const titleCharsMax = 250;
const textCharsMax = 3_500;
const linkCharsMax = 1_000;

const colors = { critical: '#d00000', warning: '#e8a317', info: '#4a7ebb' } as const;
const resolvedColor = '#2e9e44';

export const slack: MakeReceiver<'slack'> = (config, ports) => ({
  send: (notification, signal) =>
    post(notification, { config, ports, signal, interpret }, (content) => compose(config, content)),
});

function compose({ url, channel, username }: ReceiverOf<'slack'>, notification: Notification): Message {
  const { title, text, kind, severity } = notification;
  const links = linksOf(notification)
    .map((link) => `<${link.url}|${link.label}>`)
    .filter(({ length }) => length <= linkCharsMax)
    .join('  ');
  const heading = fitted(title, titleCharsMax);
  const body = escaped(withoutMiddle(text, textCharsMax - links.length - 1, (part) => escaped(part).length));
  return {
    url,
    body: {
      text: heading,
      ...(channel === undefined ? {} : { channel }),
      ...(username === undefined ? {} : { username }),
      attachments: [
        {
          // Plain text for chat clients that cannot show attachments.
          fallback: heading,
          color: phaseOf(kind) === 'resolved' ? resolvedColor : colors[severity],
          text: [body, links].filter((part) => part !== '').join('\n'),
        },
      ],
    },
  };
}

const lookalikes: Readonly<Record<string, string>> = { '*': '∗', _: 'ˍ', '~': '∼', '`': 'ˋ', '|': '∣' };
const markupOfTitle = new RegExp(`[${Object.keys(lookalikes).join('')}]${titleBreak}`, 'g');

/**
 * Escapes text, so that it cannot turn into a mention, or into a link that hides its address. The chats other
 * than Slack read Markdown, but Slack would show a backslash. So a zero-width space breaks `@name`,
 * `[text](URL)` and `[text]: URL`. Mail addresses and `[::1]:80` stay as they are, because people copy them.
 * A zero-width space does not stop `*bold*`, so the title of a node gets characters that only look the same.
 */
function escaped(text: string): string {
  return text
    .replace(markupOfTitle, (found) => lookalikes[found.charAt(0)]!)
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replace(/(?<![a-z\d])@(?=\w)|@(?=(?:all|channel|everyone|here)\b)/gi, '@\u200b')
    .replace(/\](?=\(|:(?!\d))/g, ']\u200b');
}

/** Escapes the text and then cuts it to `charsMax`, without splitting an entity such as `&amp;`. */
function fitted(text: string, charsMax: number): string {
  return truncated(escaped(text), charsMax).replace(/&[a-z]*…$/, '…');
}

/**
 * Checks that a successful response contains a confirmation. Slack responds with `ok`, Teams' connectors with
 * `1`, Rocket.Chat with `success`, and older versions of Zulip with `result`.
 */
function interpret(answer: Answer, result: DeliveryResult): DeliveryResult {
  if (result.kind !== 'delivered' || /^(?:ok|1|)$/i.test(answer.body.trim())) return result;
  const fields = fieldsOf(answer);
  if (fields.ok === true || fields.success === true || fields.result === 'success') return result;
  const failure = unconfirmed(answer, '"ok"');
  if (failure.kind === 'retry' || isPage(answer)) return failure;
  // Count an unknown response as delivered, because many programs accept Slack's format and each confirms in
  // its own way.
  return { kind: 'delivered', detail: failure.reason, warning: failure.reason };
}
