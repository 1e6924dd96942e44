/**
 * Receivers of notifications (`notify.receivers` in configuration files), one schema per type. The files in
 * `server/notify/deliver/receivers/` send to them. Parsing changes no value: durations stay text.
 */
import * as z from 'zod';
import { parseAddress } from '../../parse/address.ts';
import { parseDuration } from '../../time/duration.ts';
import { tlsKeys } from '../definitions/fields.ts';
import { bodyFormatOf, findBodyError } from './webhook-body.ts';

/**
 * Returns a string schema with a fixed error message. The message never quotes the value, which may be a
 * secret.
 */
function text(isValid: (value: string) => boolean, message: string) {
  return z.string(message).refine(isValid, message);
}

function isHttpUrl(value: string): boolean {
  return /^https?:\/\//i.test(value) && URL.canParse(value);
}

const url = text(isHttpUrl, 'must be a URL that starts with https:// or http://');
const filled = text((value) => value.trim() !== '', 'must not be empty');

const timeoutMsMin = 100;
const timeout = text((value) => {
  const parsed = parseDuration(value);
  return parsed.ok && parsed.ms >= timeoutMsMin;
}, 'must be a duration of at least 100ms, such as "10s"');

const headers = z.record(
  z.string().regex(/^[A-Za-z0-9!#$%&'*+.^_`|~-]+$/, 'is not a valid header name'),
  text(
    (value) => /^[\t\x20-\x7e\x80-\xff]*$/.test(value),
    'contains a character that is not allowed in a header',
  ),
);

/**
 * Whether a webhook signing secret has the form that Standard Webhooks libraries expect: 24 to 64 bytes in
 * base64, with an optional `whsec_` prefix.
 */
function isSigningSecret(value: string): boolean {
  const encoded = value.replace(/^whsec_/, '');
  const { length } = Buffer.from(encoded, 'base64');
  return /^[A-Za-z0-9+/]+=*$/.test(encoded) && length >= 24 && length <= 64;
}

const mailAddress = text(
  (value) => /^(?:[^<>\r\n]*<[^\s<>@]+@[^\s<>@]+>|[^\s<>@,;]+@[^\s<>@,;]+)$/.test(value.trim()),
  'must be an address such as oncall@example.com or "On call <oncall@example.com>"',
);

const smtpServer = text((value) => {
  try {
    parseAddress(value, 1);
    return true;
  } catch {
    return false;
  }
}, 'must be HOST:PORT, such as smtp.example.com:587');

/** Keys of every receiver. */
const common = {
  name: z
    .string('must be a name in quotes')
    .regex(/^[A-Za-z0-9_-]{1,64}$/, 'must have 1 to 64 of A-Z a-z 0-9 _ -')
    .describe('Name of the receiver, by which routes and definitions refer to it.'),
  default: z
    .boolean('must be true or false')
    .optional()
    .describe(
      'With `true`, the receiver gets every problem. With `false`, it gets only the problems of the routes and definitions that name it. Without this key, your first receiver gets every problem that no route selects. A further receiver needs the key, unless a route or a definition in the same change names it. In that case, it gets only the problems of those that name it. The servers decide this when you add the receiver, and afterwards only this key changes what it gets by default.',
    ),
  repeat: text((value) => {
    const parsed = parseDuration(value);
    return parsed.ok ? parsed.ms >= 60_000 : value === 'never';
  }, 'must be a duration of at least 1m, such as "4h", or never')
    .optional()
    .describe(
      'Interval at which a critical problem is repeated until it ends or is acknowledged, or `never`. The `repeat` of a route wins. Default: 24h, except for the types `pagerduty`, `alertmanager`, `webhook` and `exec`.',
    ),
  timeout: timeout
    .optional()
    .describe(
      'How long one attempt to deliver a notification may take. Default: 10s, and 30s for `apprise`.',
    ),
};

/** Keys of receivers that get HTTP requests. */
const http = {
  ...common,
  ...tlsKeys,
  headers: headers.optional().describe('Headers to add, such as Authorization.'),
};

const webhook = z
  .strictObject({
    ...http,
    type: z.literal('webhook'),
    url: url.describe('URL to which each notification is sent, as a POST request with JSON.'),
    secret: text(isSigningSecret, 'must be 24 to 64 bytes in base64 (`openssl rand -base64 32` makes them)')
      .optional()
      .describe('Secret with which rollcall signs each request, as in the Standard Webhooks specification.'),
    body: z
      .union([z.string(), z.record(z.string(), z.unknown())], 'must be a text or a map')
      .optional()
      .describe(
        'Template for the request body, which replaces the standard JSON. rollcall escapes the inserted values to suit the Content-Type in `headers`, or for JSON if you set no Content-Type.',
      ),
  })
  .superRefine((value, context) => {
    const message = value.body === undefined ? null : findBodyError(value.body, bodyFormatOf(value.headers));
    if (message !== null) context.addIssue({ code: 'custom', message, path: ['body'] });
  });

const alertmanager = z.strictObject({
  ...http,
  type: z.literal('alertmanager'),
  urls: z
    .array(
      text(
        (value) => isHttpUrl(value) && !/\/api\/v\d/.test(value),
        'must be the base URL, such as http://alertmanager-1:9093',
      ),
      'must be a list of URLs',
    )
    .min(1, 'must name at least one URL')
    .describe(
      'Base URLs of the Alertmanagers. List every member of an Alertmanager cluster, because the members do not pass alerts on to each other.',
    ),
  labels: z
    .record(
      z.string().regex(/^[a-zA-Z_][a-zA-Z0-9_]*$/, 'a label name has only letters, digits and _'),
      z.string(),
    )
    .optional()
    .describe('Labels to add to every alert.'),
});

const slack = z.strictObject({
  ...http,
  type: z.literal('slack'),
  url: url.describe(
    'URL of an incoming webhook of Slack, Mattermost or Rocket.Chat. For Discord, append /slack to the URL of its webhook.',
  ),
  channel: filled
    .optional()
    .describe(
      'Channel to post in, instead of the default channel of the webhook. New Slack apps ignore this key.',
    ),
  username: filled.optional().describe('Name of the sender. New Slack apps ignore it.'),
});

const email = z
  .strictObject({
    ...common,
    ...tlsKeys,
    type: z.literal('email'),
    server: smtpServer.describe('SMTP server, HOST:PORT. Default port: 587.'),
    from: mailAddress.describe('Address of the sender.'),
    to: z
      .array(mailAddress, 'must be a list of addresses')
      .min(1, 'must name at least one address')
      .describe('Addresses of the recipients.'),
    hello: text(
      (value) => /^(?:[A-Za-z0-9][A-Za-z0-9.-]{0,252}|\[[\w.:]+\])$/.test(value),
      'must be a host name such as mon-1.example.com',
    )
      .optional()
      .describe(
        'Name with which rollcall greets the SMTP server (EHLO). Default: the host name. If the host name has no dot, the domain of `from` is appended.',
      ),
    username: filled.optional().describe('User name for the SMTP server.'),
    password: filled.optional().describe('Password for the SMTP server.'),
    tls: z
      .enum(['starttls', 'implicit', 'optional', 'off'])
      .optional()
      .describe(
        'How the connection is encrypted. `starttls` requires STARTTLS, `implicit` uses TLS from the start, and `optional` uses STARTTLS only if the server offers it. Default: `implicit` for port 465, `optional` for port 25 without a password, and otherwise `starttls`.',
      ),
  })
  .superRefine((value, context) => {
    if ((value.username === undefined) === (value.password === undefined)) return;
    const missing = value.username === undefined ? 'username' : 'password';
    context.addIssue({
      code: 'custom',
      message: `needs ${missing} as well`,
      path: [missing === 'username' ? 'password' : 'username'],
    });
  });

const pagerduty = z.strictObject({
  ...http,
  type: z.literal('pagerduty'),
  routing_key: text(
    (value) => /^[A-Za-z0-9]{32}$/.test(value),
    'must be the 32 characters of an Events API v2 integration',
  ).describe('Integration key of an "Events API v2" integration.'),
  url: url.optional().describe('URL of the Events API. Default: https://events.pagerduty.com/v2/enqueue'),
});

const ntfy = z.strictObject({
  ...http,
  type: z.literal('ntfy'),
  url: text(
    (value) => isHttpUrl(value) && /^\/(?:.*\/)?[-_A-Za-z0-9]{1,64}$/.test(new URL(value).pathname),
    'must be the URL of a topic, such as https://ntfy.sh/my-topic',
  ).describe('URL of the topic.'),
  token: filled.optional().describe('Access token.'),
});

const chatIdMessage = 'must be the number of a chat, such as -1001234567890, or "@channel"';

const telegram = z.strictObject({
  ...http,
  type: z.literal('telegram'),
  token: text(
    (value) => /^\d+:[\w-]+$/.test(value),
    'must be the token of a bot: digits, a colon and the key',
  ).describe('Token of the bot, from @BotFather.'),
  chat_id: z
    .union([z.number().int(), text((value) => /^(?:-?\d+|@\w+)$/.test(value), chatIdMessage)], chatIdMessage)
    .describe('Number of the chat, or @name of a channel.'),
  message_thread_id: z
    .number()
    .int()
    .min(1)
    .optional()
    .describe('Id of the topic to post in, if the Telegram group has topics.'),
  url: url.optional().describe('URL of the Bot API. Default: https://api.telegram.org'),
});

const teams = z.strictObject({
  ...http,
  type: z.literal('teams'),
  url: url.describe('URL of a workflow with the trigger "When a Teams webhook request is received".'),
});

const apprise = z.strictObject({
  ...common,
  type: z.literal('apprise'),
  // With several URLs, Apprise reports success even if it does not understand one of them.
  url: text(
    (value) => /^[a-z\d]+:\/\//i.test(value) && !/\p{Cc}|[\s,][a-z\d]+:\/\//iu.test(value),
    'must be one Apprise URL, such as gotifys://push.example.com/TOKEN; each further URL needs its own receiver',
  ).describe('One URL in the format of Apprise, such as gotifys://push.example.com/TOKEN.'),
});

const exec = z.strictObject({
  ...common,
  type: z.literal('exec'),
  args: z
    .array(z.string(), 'must be a list: the program and its arguments')
    .min(1, 'must name a program')
    .describe(
      'The program to run for each notification, and its arguments. The program reads the notification as JSON from standard input.',
    ),
  env: z
    .record(z.string().regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'is not a valid name of a variable'), z.string())
    .optional()
    .describe('Environment variables to set.'),
});

const types = [webhook, alertmanager, slack, email, pagerduty, ntfy, telegram, teams, apprise, exec] as const;

export const receiverTypes = types.map((type) => type.shape.type.value);

/** What to write for the chats that have no type of their own. */
const adviceByType = new Map([
  ['discord', '. For Discord, use `slack`, and append /slack to the URL'],
  ['mattermost', '. For Mattermost, use `slack`'],
]);

export const receiverConfig = z.discriminatedUnion('type', types, {
  error: ({ code, input }) => {
    if (code !== 'invalid_union') return undefined;
    const { type } = Object(input);
    const advice = typeof type === 'string' ? adviceByType.get(type.toLowerCase()) : undefined;
    return `must be one of ${receiverTypes.join(', ')}${advice ?? ''}`;
  },
});

/** A valid receiver as in the file, with references to secrets resolved. */
export type ReceiverConfig = z.output<typeof receiverConfig>;
export type ReceiverType = ReceiverConfig['type'];
export type ReceiverOf<Type extends ReceiverType> = Extract<ReceiverConfig, { type: Type }>;

/** Whether people read the messages of this receiver. The other types pass them to a program. */
export function isForPeople({ type }: Pick<ReceiverConfig, 'type'>): boolean {
  return !['pagerduty', 'alertmanager', 'webhook', 'exec'].includes(type);
}
