/** Posts an Adaptive Card to a webhook of the Workflows app of Microsoft Teams. */

import type { DeliveryResult, Notification } from '../../notification.ts';
import { phaseOf } from '../../notification.ts';
import { post } from './common/http-post.ts';
import { type Answer, fieldsOf, isPage, unconfirmed } from './common/http-result.ts';
import { linksOf } from './common/links.ts';
import { truncated, truncatedBytes } from './common/one-line.ts';
import type { MakeReceiver } from './host.ts';

/**
 * Maximum size of the card's text. It is far below Teams' limit of 28 KB, because Teams measures a card as
 * larger than the bytes that were sent. An oversized card also fails unnoticed, after the workflow has
 * already accepted the request.
 */
const textBytesMax = 4_000;
const titleCharsMax = 250;
const linesMax = 40;

const colors = {
  critical: 'Attention',
  warning: 'Warning',
  info: 'Default',
  acknowledged: 'Accent',
  resolved: 'Good',
} as const;

export const teams: MakeReceiver<'teams'> = (config, ports) => ({
  send: (notification, signal) =>
    post(notification, { config, ports, signal, interpret }, (content) => ({
      url: config.url,
      body: {
        type: 'message',
        attachments: [
          {
            contentType: 'application/vnd.microsoft.card.adaptive',
            contentUrl: null,
            content: cardOf(content),
          },
        ],
      },
    })),
});

function cardOf(notification: Notification) {
  const { title, text, kind, severity } = notification;
  const phase = phaseOf(kind);
  const color = colors[phase === 'firing' ? severity : phase];
  const lines = truncatedBytes(text, textBytesMax)
    .split('\n')
    .filter((line) => line !== '');
  const shown =
    lines.length > linesMax ? [...lines.slice(0, linesMax / 2), '…', ...lines.slice(-linesMax / 2)] : lines;
  return {
    $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
    type: 'AdaptiveCard',
    version: '1.2',
    msteams: { width: 'Full' },
    body: [
      plainLine(truncated(title, titleCharsMax), { weight: 'Bolder', color }),
      ...shown.map((line) => plainLine(line)),
    ],
    actions: linksOf(notification).map(({ label, url }) => ({ type: 'Action.OpenUrl', title: label, url })),
  };
}

/**
 * Builds one line of the card as a RichTextBlock, because a TextBlock would interpret check output as
 * Markdown.
 */
function plainLine(text: string, style: Readonly<Record<string, string>> = {}) {
  return { type: 'RichTextBlock', spacing: 'None', inlines: [{ type: 'TextRun', text, ...style }] };
}

function interpret(answer: Answer, result: DeliveryResult): DeliveryResult {
  if (result.kind === 'delivered') {
    const failure = unconfirmed(answer, 'a confirmation of a workflow');
    return failure.kind === 'retry' || isPage(answer) ? failure : result;
  }
  // Retry if the workflow is turned off or the URL is incomplete, because an operator can correct that.
  const { code } = (fieldsOf(answer).error ?? {}) as { code?: unknown };
  const isAboutWorkflow = answer.status === 400 && /Workflow|ApiVersion/.test(String(code));
  return isAboutWorkflow ? { kind: 'retry', reason: result.reason } : result;
}
