/**
 * Incoming webhooks of Slack and of programs with the same format: Mattermost, Rocket.Chat, and Discord with `/slack` at the end of the
 * URL.
 */
import type { ReceiverOf } from '../../../proto/schema/notify/receivers.ts';
import { tryParseJson } from '../../../proto/text/try-parse-json.ts';
import type { Notification } from '../notification.ts';
import { type Message, post } from './common/http-post.ts';
import type { Answer } from './common/http-result.ts';
import { truncated } from './common/one-line.ts';
import { phaseOf } from './common/phase.ts';
import type { MakeReceiver } from './host.ts';

/** Discord rejects messages with longer parts. */
const titleCharsMax = 250;
const textCharsMax = 3_500;

const colors = { critical: '#d00000', warning: '#e8a317', info: '#4a7ebb' } as const;
const resolvedColor = '#2e9e44';

export const slack: MakeReceiver<'slack'> = (config, ports) => ({
  send: (notification, signal) =>
    post(notification, { config, ports, signal, findError }, (content) => compose(config, content)),
});

function compose(
  { url, channel, username }: ReceiverOf<'slack'>,
  { title, text, kind, severity, url: page, ackUrl }: Notification,
): Message {
  const links = [page === '' ? '' : `<${page}|Open>`, ackUrl === '' ? '' : `<${ackUrl}|Acknowledge>`];
  const heading = escaped(truncated(title, titleCharsMax));
  const body = escaped(truncated(text, textCharsMax));
  return {
    url,
    body: {
      text: heading,
      ...(channel === undefined ? {} : { channel }),
      ...(username === undefined ? {} : { username }),
      attachments: [
        {
          // For clients that show no attachments.
          fallback: heading,
          color: phaseOf(kind) === 'resolved' ? resolvedColor : colors[severity],
          text: [body, links.filter((link) => link !== '').join('  ')]
            .filter((part) => part !== '')
            .join('\n'),
        },
      ],
    },
  };
}

/** Output of checks must not become a link, or a mention that alerts a whole channel. */
function escaped(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replace(/@(?=(?:all|channel|everyone|here)\b)/g, '@\u200b');
}

/** Some errors have status 200, and so does the login page of a proxy. */
function findError({ body, excerpt }: Answer): string | null {
  const answer = body.trim();
  if (answer === '' || answer === 'ok') return null;
  const { ok, success } = (tryParseJson(answer) ?? {}) as { ok?: unknown; success?: unknown };
  return ok === true || success === true ? null : `the answer is not "ok": ${excerpt()}`;
}
