/**
 * Sends notifications to incoming webhooks of Slack, and of programs that accept the same format: Mattermost,
 * Rocket.Chat, and Discord with `/slack` at the end of the URL.
 */

import type { ReceiverOf } from '../../../../proto/schema/notify/receivers.ts';
import { withoutMiddle } from '../../../../proto/text/shorten.ts';
import type { DeliveryResult, Notification } from '../../notification.ts';
import { phaseOf } from '../../notification.ts';
import { type Message, post } from './common/http-post.ts';
import { type Answer, fieldsOf, isPage, unconfirmed } from './common/http-result.ts';
import { linksOf } from './common/links.ts';
import { truncated } from './common/one-line.ts';
import type { MakeReceiver } from './host.ts';
import { escapedForSlack } from './slack-markup.ts';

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
  const body = escapedForSlack(
    withoutMiddle(text, textCharsMax - links.length - 1, (part) => escapedForSlack(part).length),
  );
  // Discord may notify everybody even for a mention in code, but never for one in an attachment.
  const isInAttachment = /\/slack\/?(?:\?|$)/.test(url) && /@(?:everyone|here)/.test(heading);
  return {
    url,
    body: {
      text: isInAttachment ? '' : heading,
      ...(channel === undefined ? {} : { channel }),
      ...(username === undefined ? {} : { username }),
      attachments: [
        {
          // Plain text for chat clients that cannot show attachments.
          fallback: heading,
          color: phaseOf(kind) === 'resolved' ? resolvedColor : colors[severity],
          text: [isInAttachment ? heading : '', body, links].filter((part) => part !== '').join('\n'),
        },
      ],
    },
  };
}

/** Cuts the text before it is escaped, because half of an escape would not work. */
function fitted(text: string, charsMax: number): string {
  let length = charsMax;
  while (escapedForSlack(truncated(text, length)).length > charsMax) length--;
  return escapedForSlack(truncated(text, length));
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
