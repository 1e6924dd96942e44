/** Sends notifications as mail over SMTP. All mails about one incident form one thread in the mail client. */

import { domainToASCII } from 'node:url';
import type { NodemailerError, SendMailOptions } from 'nodemailer';
import { parseAddress } from '../../../../proto/parse/address.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { tlsNameOptions } from '../../../../proto/runtime/network/tls-name.ts';
import { recipientsIn } from '../../../../proto/schema/notify/mail-addresses.ts';
import type { ReceiverOf } from '../../../../proto/schema/notify/receivers.ts';
import type { DeliveryResult, Notification } from '../../notification.ts';
import { connectionReason } from './common/connection-reason.ts';
import { oneLine, truncated } from './common/one-line.ts';
import { timeoutMsOf, timeoutTextOf, tlsSettingsOf } from './common/settings.ts';
import { shortened } from './common/shortened.ts';
import { mailBody } from './email-body.ts';
import type { MakeReceiver, ReceiverContext } from './host.ts';

const loadNodemailer = lazyImport(() => import('nodemailer'));

export const submissionPort = 587;
const implicitTlsPort = 465;
const relayPort = 25;
/** SMTP reply code for a message that exceeds the server's size limit. */
const tooLarge = 552;
/**
 * Maximum length of the subject. A long word in a header cannot be folded, and Exim 4.96 does not forward a
 * mail that has a line of more than 998 bytes.
 */
const subjectCharsMax = 250;
const refusalCharsMax = 500;

/** The OpenSSL error codes that occur when the mail server does not speak TLS on this port. */
const notTls = /^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;

const noStartTls = 'the server offers no STARTTLS: set `tls: off` to send without encryption';

/** The codes for size and content (RFC 3463), and the words of filters, which use the general code 5.7.1. */
const aboutContent = /^552|^\d+[ -]5\.(?:6\.\d+|3\.4|2\.3)\b|spam\b|virus|malware|content|too (?:big|large)/i;
const aboutAccount = /^\d+[ -]5\.(?:2\.2|4\.5)\b|quota|(?:daily|hourly|rate|sending) limit|verif/i;

type Config = ReceiverOf<'email'>;

export const email: MakeReceiver<'email'> = (config, ports) => ({
  async send(notification, signal) {
    // Nodemailer has a timeout for each step of the SMTP dialog, but none for the whole delivery.
    const timeout = AbortSignal.timeout(timeoutMsOf(config));
    const options = { config, ports, signal: AbortSignal.any([signal, timeout]) };
    try {
      return await sendMail(notification, options).catch((error: NodemailerError) => {
        if (error.responseCode !== tooLarge) throw error;
        return sendMail(shortened(notification), options);
      });
    } catch (error) {
      if (timeout.aborted) return { kind: 'retry', reason: `no answer within ${timeoutTextOf(config)}` };
      const { rejectedErrors = [] } = error as NodemailerError;
      if (rejectedErrors.length > 0) return refusalResult(rejectedErrors, notification.accepted ?? [], ports);
      return failure(error as NodemailerError, ports);
    }
  },
});

interface Options {
  readonly config: Config;
  readonly ports: ReceiverContext;
  readonly signal: AbortSignal;
}

async function sendMail(
  notification: Notification,
  { config, ports, signal }: Options,
): Promise<DeliveryResult> {
  const { accepted = [] } = notification;
  const recipients = config.to
    .flatMap(recipientsIn)
    .map(addressOf)
    .filter((address) => !accepted.includes(address));
  if (recipients.length === 0) return { kind: 'delivered', detail: 'accepted in an earlier attempt' };
  const { createTransport } = await loadNodemailer();
  const server = parseAddress(config.server, submissionPort);
  const mode = config.tls ?? defaultTls(server.port, config);
  const tls = tlsSettingsOf(config);
  const tlsName = tls.serverName || server.host;
  const secureContext = await ports.secureContext(tls);
  // Open a new connection for each mail. Exim 4.96 delivers only ten mails per connection immediately, and
  // leaves the rest for its next queue run.
  const connection = await ports.connect(server, signal);
  const close = () => connection.destroy();
  signal.addEventListener('abort', close, { once: true });
  try {
    const transport = createTransport({
      // The connection is open already, so Nodemailer uses `host` only as the name for TLS.
      host: tlsName,
      port: server.port,
      connection,
      name: config.hello ?? helloName(ports.hostname, config),
      secure: mode === 'implicit',
      requireTLS: mode === 'starttls',
      ignoreTLS: mode === 'off',
      // With `tls: optional`, continue unencrypted if STARTTLS fails. Postfix, for example, offers STARTTLS
      // even when it cannot read its private key, and then refuses the command.
      opportunisticTLS: mode === 'optional',
      tls: {
        secureContext,
        // If TLS is optional and no CA file is set, accept any certificate, which is still better than no
        // encryption. Many local relays use a self-signed certificate.
        rejectUnauthorized: !tls.skipVerify && (mode !== 'optional' || tls.caFile !== ''),
        ...tlsNameOptions(tlsName),
      },
      ...(config.username === undefined
        ? {}
        : { auth: { user: config.username, pass: config.password ?? '' } }),
      disableFileAccess: true,
      disableUrlAccess: true,
    });
    const sent = await transport.sendMail(composeMail(config, notification, recipients));
    const { response, rejectedErrors = [] } = sent;
    if (rejectedErrors.length === 0) return { kind: 'delivered', detail: oneLine(ports.redact(response)) };
    return refusalResult(rejectedErrors, [...accepted, ...sent.accepted.map(addressOf)], ports);
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}

function defaultTls(port: number, { password }: Config): NonNullable<Config['tls']> {
  if (port === implicitTlsPort) return 'implicit';
  return port === relayPort && password === undefined ? 'optional' : 'starttls';
}

function composeMail(
  config: Config,
  notification: Notification,
  recipients: readonly string[],
): SendMailOptions {
  const { number, title, severity, kind } = notification;
  const first = messageId(config, notification, 1);
  return {
    from: partsOf(config.from),
    to: config.to.flatMap(recipientsIn).map(partsOf),
    envelope: { from: addressOf(config.from), to: [...recipients] },
    subject: truncated(title, subjectCharsMax),
    ...mailBody(notification),
    // A retry uses the same Message-ID, so that mailboxes can drop the duplicate. After a restore the number
    // can repeat, unlike the end of the key. Mail programs hide a message whose id they know.
    messageId: number === 1 ? first : messageId(config, notification, notification.key.split('/').at(-1)!),
    ...(number > 1 ? { inReplyTo: first, references: first } : {}),
    ...(severity === 'critical' && kind !== 'resolved' ? { priority: 'high' } : {}),
    // Prevents replies such as "out of office".
    headers: { 'Auto-Submitted': 'auto-generated', 'X-Auto-Response-Suppress': 'All' },
  };
}

function messageId({ from, name }: Config, { incident }: Notification, number: number | string): string {
  return `<${incident}.${number}.${name}@${domainOf(from)}>`;
}

/** Returns the domain of a mail address, in lower case and converted to ASCII. */
function domainOf(mailbox: string): string {
  const domain = /@([^\s>@]+)>?\s*$/.exec(mailbox)?.[1] ?? '';
  return domainToASCII(domain) || domain;
}

/**
 * Returns a mail address without its display name and with a normalized domain, so that addresses can be
 * compared.
 */
function addressOf(text: string): string {
  const mailbox = unquoted(text);
  const user = mailbox.slice(mailbox.lastIndexOf('<') + 1, mailbox.lastIndexOf('@')).trim();
  return `${user}@${domainOf(mailbox)}`;
}

/** As one text, Nodemailer would refuse a display name that looks like another address. */
function partsOf(mailbox: string): { name: string; address: string } {
  const name = mailbox.slice(0, Math.max(0, mailbox.lastIndexOf('<')));
  return { name: unquoted(name), address: addressOf(mailbox) };
}

function unquoted(text: string): string {
  return text.trim().replace(/^"((?:[^"\\]|\\.)*)"$/, (_, inner: string) => inner.replace(/\\(.)/g, '$1'));
}

/**
 * Returns the host name to send in EHLO. Strict relays refuse a name without a dot, and also refuse
 * `[127.0.0.1]`, which Nodemailer would send in place of such a name.
 */
function helloName(hostname: string, { from }: Config): string {
  const name = hostname.replace(/[^A-Za-z0-9.-]/g, '-');
  return name.includes('.') ? name : `${name}.${domainOf(from)}`;
}

/**
 * Returns the delivery result for a mail whose recipients were refused, all or in part. The mail is retried if a
 * refusal was temporary (4xx), or if the server has accepted no recipient. If some have received it, the mail
 * otherwise counts as delivered, with a warning.
 */
function refusalResult(
  refusals: readonly NodemailerError[],
  accepted: readonly string[],
  { redact }: ReceiverContext,
): DeliveryResult {
  const answers = refusals.map(({ recipient, response, message }) => `${recipient}: ${response ?? message}`);
  const reason = oneLine(redact(`not accepted for ${answers.join('; ')}`), refusalCharsMax);
  // Nodemailer refuses a malformed address itself, so there is no response, and no later attempt can succeed.
  const ofServer = refusals.filter(({ response }) => response !== undefined);
  const isTemporary = ofServer.some(({ responseCode = 0 }) => responseCode < 500);
  if (accepted.length === 0 && ofServer.length === 0) return { kind: 'rejected', reason };
  if (accepted.length === 0) return { kind: 'retry', reason, ...(!isTemporary && { unauthorized: true }) };
  if (isTemporary) return { kind: 'retry', reason, accepted };
  return { kind: 'delivered', detail: reason, warning: reason };
}

/**
 * Maps an SMTP or connection error to a delivery result. Only an error about the mail's content is final,
 * because a quota passes, and an operator can correct a wrong password, sender or recipient.
 */
function failure(error: NodemailerError, ports: ReceiverContext): DeliveryResult {
  const { message, response, responseCode = 0, command, code = '', originalCode = code } = error;
  if (response !== undefined) {
    const reason = oneLine(ports.redact(response));
    // Nodemailer sends STARTTLS also if the server has not offered it. An old server refuses even EHLO.
    if (
      responseCode >= 500 &&
      (command === 'STARTTLS' || (command === 'EHLO' && message.includes('STARTTLS')))
    )
      return { kind: 'retry', reason: `${noStartTls} (${reason})`, unauthorized: true };
    if (responseCode < 500) return { kind: 'retry', reason };
    // Nodemailer has the code EMESSAGE only for the answer to the content, and not to the command DATA itself.
    const isFinal =
      command === 'DATA' &&
      code === 'EMESSAGE' &&
      aboutContent.test(response) &&
      !aboutAccount.test(response);
    return isFinal ? { kind: 'rejected', reason } : { kind: 'retry', reason, unauthorized: true };
  }
  const reason = notTls.test(originalCode)
    ? 'the server does not begin with TLS on this port; set tls: starttls'
    : connectionReason(originalCode, oneLine(ports.redact(message)));
  return { kind: 'retry', reason };
}
