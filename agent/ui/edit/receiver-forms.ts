/** The fields of the form for each type of receiver. The servers validate the values. */
import { durationInput, type Field, type Form, list, number } from './forms.ts';

const required = (label: string, key: string, hint: string): Field => ({
  label,
  keys: [key],
  hint,
  isRequired: true,
});
const advanced = (label: string, key: string, hint = ''): Field => ({
  label,
  keys: [key],
  hint,
  isAdvanced: true,
});

const name: Field = {
  ...required('Name', 'name', 'Appears in lists and routes, and cannot be changed later.'),
  parse: (text) => text.replace(/\s+/g, '-'),
};

export const defaultField: Field = {
  label: 'Gets everything',
  keys: ['default'],
  hint: 'With Yes, the receiver is notified of all hosts, checks, websites, devices and cron jobs. You can turn it off in the form of a website, device or cron job. Choose No for a customer.',
  choices: { '': 'Choose …', true: 'Yes', false: 'No, only what is chosen for it' },
  isRequired: true,
  parse: (text) => text === 'true',
};

const repeatField = (type: string): Field => ({
  label: 'Remind every',
  keys: ['repeat'],
  hint: 'A critical problem is sent again until it ends or somebody acknowledges it. Such as 4h, or never.',
  placeholder: ['pagerduty', 'alertmanager', 'webhook', 'exec'].includes(type) ? 'never' : '24h',
  ...durationInput,
});

const authorization = advanced(
  'Authorization header',
  'headers.Authorization',
  'Such as Bearer followed by a token.',
);

const timeout: Field = { ...advanced('Timeout', 'timeout'), placeholder: '10s', ...durationInput };

const connection: readonly Field[] = [
  timeout,
  { ...advanced('Accept an invalid certificate', 'tls_skip_verify'), isCheckbox: true, parse: () => true },
];

/** Mail programs separate addresses with semicolons. */
const addresses = (text: string, stored: unknown) => list(text.replaceAll(';', ','), stored);

/** Discord takes messages in the format of Slack only at this path. */
const withSlackPath = (url: string) =>
  url.replace(
    /^(https:\/\/[\w.]*discord(?:app)?\.com\/api(?:\/v\d+)?\/webhooks\/\d+\/[\w-]+)\/?(?=\?|$)/,
    '$1/slack',
  );

const types: Record<string, { title: string; fields: readonly Field[]; connection?: readonly Field[] }> = {
  slack: {
    title: 'Slack, Discord or Mattermost',
    fields: [
      {
        ...required(
          'Webhook URL',
          'url',
          'In Slack, create an app at api.slack.com/apps, and add an incoming webhook to it. A webhook of Mattermost or Discord works too. Discord needs /slack at the end of the URL, which this form appends.',
        ),
        placeholder: 'https://hooks.slack.com/services/…',
        parse: withSlackPath,
      },
      advanced('Channel', 'channel', 'Instead of the channel of the webhook. New Slack apps ignore it.'),
      advanced('Name of the sender', 'username', 'New Slack apps ignore it.'),
    ],
  },
  email: {
    title: 'E-mail',
    fields: [
      { ...required('To', 'to', 'One address, or several with commas between them.'), parse: addresses },
      required('From', 'from', 'An address from which the mail server lets you send.'),
      required(
        'Mail server',
        'server',
        'Such as smtp.example.com. Append the port, as in :465, unless it is 587.',
      ),
      { label: 'User', keys: ['username'], hint: 'Leave it empty if the mail server needs no login.' },
      { label: 'Password', keys: ['password'], hint: 'Gmail needs an app password.', isPassword: true },
      {
        ...advanced('Encryption', 'tls'),
        choices: {
          '': 'Automatic, by the port',
          starttls: 'STARTTLS (starttls)',
          implicit: 'TLS from the start (implicit)',
          optional: 'STARTTLS if it is offered (optional)',
          off: 'None (off)',
        },
      },
    ],
  },
  teams: {
    title: 'Microsoft Teams',
    fields: [
      required(
        'Workflow URL',
        'url',
        'Of a workflow with the trigger “When a Teams webhook request is received”.',
      ),
    ],
  },
  telegram: {
    title: 'Telegram',
    fields: [
      required('Bot token', 'token', 'Send /newbot to @BotFather to get one.'),
      required(
        'Chat ID',
        'chat_id',
        'A number, or the @name of a channel. Write to your bot, and find the number at https://api.telegram.org/botTOKEN/getUpdates.',
      ),
      { ...advanced('Topic ID', 'message_thread_id', 'If the group has topics.'), parse: number },
      { ...advanced('URL of the Bot API', 'url'), placeholder: 'https://api.telegram.org' },
    ],
  },
  ntfy: {
    title: 'ntfy',
    fields: [
      required('Topic URL', 'url', 'Such as https://ntfy.sh/my-topic. Choose a topic that is hard to guess.'),
      { label: 'Access token', keys: ['token'], hint: 'Only for a protected topic.' },
    ],
  },
  pagerduty: {
    title: 'PagerDuty',
    fields: [
      required('Integration key', 'routing_key', 'Of an integration of the type “Events API v2”.'),
      {
        ...advanced('URL of the Events API', 'url', 'In the EU: https://events.eu.pagerduty.com/v2/enqueue'),
        placeholder: 'https://events.pagerduty.com/v2/enqueue',
      },
    ],
  },
  alertmanager: {
    title: 'Alertmanager',
    fields: [
      {
        ...required(
          'URLs',
          'urls',
          'Such as http://alertmanager-1:9093. List all members of a cluster, with commas.',
        ),
        parse: list,
      },
      authorization,
    ],
  },
  apprise: {
    title: 'Gotify, Pushover, Matrix, SMS and others (Apprise)',
    fields: [
      required(
        'Apprise URL',
        'url',
        'Such as gotifys://push.example.com/TOKEN or pover://USER@TOKEN. The servers need the program apprise, and “apprise --details” lists its URLs.',
      ),
    ],
    connection: [{ ...timeout, placeholder: '30s' }],
  },
  webhook: {
    title: 'Webhook',
    fields: [
      required('URL', 'url', 'Gets each notification as a POST request with JSON.'),
      authorization,
      advanced('Body', 'body', `Replaces the standard JSON, such as {"text": "\${title}"}.`),
      advanced('Signing secret', 'secret', 'As in Standard Webhooks: 24 to 64 bytes in base64.'),
    ],
  },
};

export const typeField: Field = {
  label: 'Type',
  keys: ['type'],
  choices: Object.fromEntries(Object.entries(types).map(([type, { title }]) => [type, title])),
};

/** A new receiver is named after its type. A type that this page does not know gets only the shared fields. */
export function receiverForm(type: string, isNew: boolean): Form {
  const own = types[type]?.fields ?? [];
  const fields = [
    ...own,
    ...(isNew ? [name] : []),
    defaultField,
    repeatField(type),
    ...(types[type]?.connection ?? connection),
  ];
  return { noun: 'receiver', kind: 'receivers', initial: { name: type, type }, fields };
}
