/** Converts Kuma's notifications to receivers, and tells each of them of the same monitors as in Kuma. */

import addressparser from 'nodemailer/lib/addressparser';
import { formatAddress } from '../../../proto/parse/address.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { filesOfApprise } from '../../../proto/schema/notify/applied.ts';
import { receiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { slugOf, uniqueNames } from '../unique-names.ts';
import type { ConvertedMonitor } from './monitors.ts';
import type { Kuma } from './schema.ts';
import {
  basicAuth,
  type Converted,
  headersOf,
  type Keys,
  type Note,
  tryConvert,
  Unconvertible,
  urlOf,
} from './values.ts';

export interface ConvertedReceiver extends Converted {
  readonly id: number;
  readonly isDefault: boolean;
}

/** The settings of a notification as texts. Those that are empty or switched off are missing. */
type Config = Partial<Record<string, string>>;

export function convertReceivers({ notification }: Kuma): ConvertedReceiver[] {
  const names = uniqueNames(
    notification.map(({ id, name }) => ({
      name: slugOf(name.replaceAll('.', ' ')).slice(0, 56) || `notification-${id}`,
    })),
  );
  return notification.map(({ id, name: title, is_default, config }, index) => {
    const name = names[index]!;
    const given = Object.entries(Object(tryParseJson(config))).filter(([, value]) => value || value === 0);
    const texts = Object.fromEntries(given.map(([key, value]) => [key, String(value)]));
    const result = tryConvert((note) => ({ name, ...receiverKeys(texts, note) }), findError);
    return { id, title, name, isDefault: is_default === 1, ...result };
  });
}

/**
 * Adds `default` to the receivers, `receivers` to the monitors, and a note where somebody else is told than in
 * Kuma. Takes the monitors and receivers that are in the file. Returns the names of the default receivers.
 */
export function nameReceivers(
  kuma: Kuma,
  monitors: readonly ConvertedMonitor[],
  receivers: readonly ConvertedReceiver[],
): string[] {
  if (receivers.length === 0) return [];
  const told = monitors.map((monitor) => notificationsOf(monitor, kuma));
  const counts = receivers.map(({ id }) => told.filter((ids) => ids.has(id)).length);
  const toldCount = told.filter((ids) => receivers.some(({ id }) => ids.has(id))).length;
  // A failed host should reach the operator, and must not reach the chat of a customer.
  const ofKuma = receivers.filter(({ isDefault }) => isDefault);
  const defaults = ofKuma.length > 0 ? ofKuma : receivers.filter((_, at) => counts[at]! >= 0.8 * toldCount);
  const defaultNames = defaults.map(({ name }) => name);
  for (const [at, receiver] of receivers.entries()) {
    receiver.keys!.default = defaults.includes(receiver);
    if (counts[at] === 0)
      receiver.notes.push('No converted monitor uses it. If it is not needed, remove it.');
  }
  for (const [at, { kind, keys, notes, withGroups }] of monitors.entries()) {
    const ids = told[at]!;
    if (ids.size === 0) notes.push('As in Kuma, nobody is notified when it is down.');
    else if (withGroups.some(({ resend_interval }) => resend_interval > 0))
      notes.push(
        `"Resend Notification" is left out, so chats and mailboxes are reminded once a day. For more reminders, give the receiver \`repeat: 1h\`, or add a route such as {receiver: NAME, match: {${kind === 'fleet_checks' ? 'check' : 'node'}: ${keys!.id ?? keys!.name}, severity: critical}, repeat: 1h}.`,
      );
    if (ids.size > 0 && !receivers.some(({ id }) => ids.has(id))) {
      notes.push(
        `Its notifications are left out, so its failures go to ${defaultNames.join(', ') || 'nobody'}.`,
      );
      continue;
    }
    const differing = receivers.filter((each) => ids.has(each.id) !== defaults.includes(each));
    if (differing.length > 0)
      keys!.receivers = differing.map(({ id, name }) => (ids.has(id) ? name : `!${name}`));
  }
  return defaultNames;
}

/**
 * Returns the ids of the notifications that hear of a monitor. A group notifies when one of its monitors is down,
 * unless the group is paused. Kuma ignores the column `active` of a notification.
 */
function notificationsOf(
  { withGroups }: ConvertedMonitor,
  { monitor_notification: links }: Kuma,
): Set<number> {
  const end = withGroups.findIndex(({ active }, at) => at > 0 && !active);
  const ids = withGroups.slice(0, end === -1 ? undefined : end).map(({ id }) => id);
  return new Set(
    links.filter(({ monitor_id }) => ids.includes(monitor_id)).map((link) => link.notification_id),
  );
}

function findError(keys: Keys): string | null {
  const issue = receiverConfig.safeParse(keys).error?.issues[0];
  return issue === undefined ? null : `${issue.path.join('.')} ${issue.message}`;
}

function receiverKeys(config: Config, note: Note): Keys {
  if (config.slackchannelnotify || config.discordPrefixMessage)
    note('Messages mention nobody. Turn on notifications for all messages of that channel.');
  switch (config.type) {
    case 'slack':
      return { type: 'slack', url: config.slackwebhookURL, channel: config.slackchannel };
    case 'mattermost':
      return {
        type: 'slack',
        url: config.mattermostWebhookUrl,
        channel: config.mattermostchannel?.toLowerCase(),
      };
    case 'rocket.chat':
      return { type: 'slack', url: config.rocketwebhookURL, channel: config.rocketchannel };
    case 'discord':
      return { type: 'slack', url: discordUrl(config) };
    case 'teams':
      return { type: 'teams', url: config.webhookUrl };
    case 'PagerDuty':
      return {
        type: 'pagerduty',
        routing_key: config.pagerdutyIntegrationKey,
        url: config.pagerdutyIntegrationUrl,
      };
    case 'telegram':
      return {
        type: 'telegram',
        token: config.telegramBotToken,
        chat_id: config.telegramChatID?.trim(),
        message_thread_id: Number(config.telegramMessageThreadID) || undefined,
        url: config.telegramServerUrl,
      };
    case 'ntfy':
      return ntfyKeys(config);
    case 'smtp':
      return emailKeys(config, note);
    case 'webhook':
      note(
        "It gets a POST request with the JSON of rollcall, which differs from Kuma's request. Adapt the endpoint, or set body (docs/reference/receivers.md).",
      );
      return {
        type: 'webhook',
        url: config.webhookURL,
        headers: config.webhookAdditionalHeaders && headersOf(config.webhookAdditionalHeaders),
      };
    default:
      note(
        'It needs the program Apprise. On each server, run "sudo apt-get install apprise" and "sudo rollcall enroll --allow apprise", and restart the agent. That right can give away files of the server (docs/reference/notifications.md#what-a-server-allows).',
      );
      return { type: 'apprise', url: appriseUrl(config, note) };
  }
}

function discordUrl({ discordWebhookUrl = '', discordChannelType, threadId = '' }: Config): string {
  if (discordChannelType === 'createNewForumPost')
    throw new Unconvertible('rollcall creates no forum posts. Add a receiver for a channel or a thread.');
  const url = urlOf(discordWebhookUrl);
  url.pathname = url.pathname.replace(/\/?$/, '/slack');
  if (discordChannelType === 'postToThread') url.searchParams.set('thread_id', threadId);
  return url.href;
}

function ntfyKeys({
  ntfyserverurl = '',
  ntfytopic = '',
  ntfyAuthenticationMethod: method,
  ...config
}: Config): Keys {
  const Authorization = basicAuth(config.ntfyusername ?? '', config.ntfypassword ?? '');
  return {
    type: 'ntfy',
    url: `${ntfyserverurl.replace(/\/$/, '')}/${ntfytopic}`,
    ...(method === 'accessToken' && { token: config.ntfyaccesstoken }),
    ...(method === 'usernamePassword' && { headers: { Authorization } }),
  };
}

function emailKeys(config: Config, note: Note): Keys {
  const addresses = (...lists: Array<string | undefined>) =>
    addressparser(lists.join(','), { flatten: true }).flatMap(
      // The parser returns a malformed entry as a name, although Kuma has delivered to it.
      ({ address, name }) => address || (name.replace(/^.*</, '').match(/[^\s<>"]+@[^\s<>"]+/g) ?? []),
    );
  if (config.smtpBCC)
    note('All recipients see the addresses of BCC. To hide them, give them their own receiver.');
  if (config.smtpDkimDomain) note('rollcall adds no DKIM signature. Let the mail server sign the mail.');
  const upgrade = config.smtpPassword ? 'starttls' : 'optional';
  return {
    type: 'email',
    server: formatAddress({ host: config.smtpHost ?? '', port: Number(config.smtpPort ?? 587) }),
    tls: config.smtpSecure ? 'implicit' : config.smtpIgnoreSTARTTLS ? 'off' : upgrade,
    tls_skip_verify: config.smtpIgnoreTLSError && true,
    username: config.smtpUsername,
    password: config.smtpPassword,
    from: addresses(config.smtpFrom, config.smtpUsername)[0],
    to: addresses(config.smtpTo, config.smtpCC, config.smtpBCC),
  };
}

function appriseUrl(config: Config, note: Note): string | undefined {
  /** Encodes a setting for the path of a URL, with one segment for each item of a list. */
  const part = (key: string) => (config[key]?.match(/[^\s,]+/g) ?? []).map(encodeURIComponent).join('/');
  /** Replaces `http` in the URL of a server, so that `https://host/` becomes `gotifys://host`. */
  const server = (scheme: string, url = '') => urlOf(url).href.replace(/^http/, scheme).replace(/\/$/, '');
  switch (config.type) {
    case 'apprise':
      if (filesOfApprise(config.appriseURL ?? '').length > 0)
        throw new Unconvertible(
          'Its URL names a file, which Apprise would read on the server and may send. If you trust it, add the receiver yourself.',
        );
      return config.appriseURL?.trim();
    case 'gotify':
      return `${server('gotify', config.gotifyserverurl)}/${part('gotifyapplicationToken')}?priority=${part('gotifyPriority') || 8}`;
    case 'pushover':
      // Apprise 1.2 refuses the whole URL if the sound is `vibrate`.
      return `pover://${part('pushoveruserkey')}@${part('pushoverapptoken')}/${part('pushoverdevice')}?priority=${part('pushoverpriority') || 0}&sound=${part('pushoversounds').replace('vibrate', '') || 'pushover'}`;
    case 'pushbullet':
      return `pbul://${part('pushbulletAccessToken')}`;
    case 'signal':
      return `${server('signal', config.signalURL?.replace(/\/v2\/send$/, ''))}/${part('signalNumber')}/${part('signalRecipients')}`;
    case 'GoogleChat':
      return config.googleChatWebhookURL;
    case 'matrix':
      note(
        'Apprise 1.2 of Debian 12 cannot use a token for Matrix. Install a newer one instead (docs/reference/receivers.md).',
      );
      // Apprise 1.2 would take a token before the host for the name of a user.
      return `${server('matrix', config.homeserverUrl)}/${part('internalRoomId')}?token=${part('accessToken')}`;
    default:
      throw new Unconvertible(
        `Notifications of the type ${config.type} are not converted. Add a receiver of the type apprise or webhook (docs/reference/receivers.md).`,
      );
  }
}
