/** Sends mail over SMTP. All mail about one incident is one thread. */
import type { NodemailerError, SendMailOptions } from 'nodemailer';
import { lazyImport } from '../../../proto/lazy-import.ts';
import type { ReceiverOf } from '../../../proto/schema/notify/receivers.ts';
import { parseAddress } from '../../../proto/text/address.ts';
import type { DeliveryResult, Notification } from '../notification.ts';
import { connectionReason } from './common/connection-reason.ts';
import { oneLine } from './common/one-line.ts';
import { timeoutMsOf, timeoutTextOf, tlsSettingsOf } from './common/settings.ts';
import { shortened } from './common/shortened.ts';
import { mailBody } from './email-body.ts';
import type { MakeReceiver, ReceiverContext } from './host.ts';

const loadNodemailer = lazyImport(() => import('nodemailer'));

const submissionPort = 587;
const implicitTlsPort = 465;
const relayPort = 25;
/** The server does not accept a message of this size. */
const tooLarge = 552;

/** Errors of OpenSSL when the other side does not speak TLS. */
const notTls = /^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;

type Config = ReceiverOf<'email'>;

export const email: MakeReceiver<'email'> = (config, ports) => ({
  async send(notification, signal) {
    // The library has limits for each step, but none for all of them.
    const timeout = AbortSignal.timeout(timeoutMsOf(config));
    const options = { config, ports, signal: AbortSignal.any([signal, timeout]) };
    try {
      return await sendMail(notification, options).catch((error: NodemailerError) => {
        if (error.responseCode !== tooLarge) throw error;
        return sendMail(shortened(notification), options);
      });
    } catch (error) {
      if (timeout.aborted) return { kind: 'retry', reason: `no answer within ${timeoutTextOf(config)}` };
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
  const { createTransport } = await loadNodemailer();
  const server = parseAddress(config.server, submissionPort);
  const mode = config.tls ?? defaultTls(server.port, config);
  const tls = tlsSettingsOf(config);
  const secureContext = await ports.secureContext(tls);
  const connection = await ports.connect(server, signal);
  const close = () => connection.destroy();
  signal.addEventListener('abort', close, { once: true });
  try {
    const transport = createTransport({
      ...server,
      connection,
      secure: mode === 'implicit',
      requireTLS: mode === 'starttls',
      ignoreTLS: mode === 'off',
      // Postfix offers STARTTLS also when it cannot read its key, and then refuses the command.
      opportunisticTLS: mode === 'optional',
      tls: {
        secureContext,
        // Without a required encryption, a wrong certificate is better than none. Many local relays have a self-signed one.
        rejectUnauthorized: !tls.skipVerify && (mode !== 'optional' || tls.caFile !== ''),
        ...(tls.serverName === '' ? {} : { servername: tls.serverName }),
      },
      ...(config.username === undefined
        ? {}
        : { auth: { user: config.username, pass: config.password ?? '' } }),
      disableFileAccess: true,
      disableUrlAccess: true,
    });
    const { response, rejectedErrors = [] } = await transport.sendMail(composeMail(config, notification));
    const refused = rejectedErrors.map(
      ({ response: reason = '' }) => `; one recipient was rejected: ${oneLine(ports.redact(reason))}`,
    );
    return { kind: 'delivered', detail: `${oneLine(ports.redact(response))}${refused.join('')}` };
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}

function defaultTls(port: number, { password }: Config): NonNullable<Config['tls']> {
  if (port === implicitTlsPort) return 'implicit';
  return port === relayPort && password === undefined ? 'optional' : 'starttls';
}

function composeMail(config: Config, notification: Notification): SendMailOptions {
  const { number, title, severity, kind } = notification;
  const first = messageId(config, notification, 1);
  return {
    from: config.from,
    to: [...config.to],
    subject: title,
    ...mailBody(notification),
    // A second attempt has the same id, so that mailboxes can drop a copy.
    messageId: messageId(config, notification, number),
    ...(number > 1 ? { inReplyTo: first, references: first } : {}),
    ...(severity === 'critical' && kind !== 'resolved' ? { priority: 'high' } : {}),
    // Prevents replies such as "out of office".
    headers: { 'Auto-Submitted': 'auto-generated', 'X-Auto-Response-Suppress': 'All' },
  };
}

function messageId({ from, name }: Config, { incident }: Notification, number: number): string {
  const domain = /@([^\s>@]+)>?\s*$/.exec(from)?.[1] ?? 'rollcall';
  return `<${incident}.${number}.${name}@${domain}>`;
}

/** Only an error about the content is final: a wrong password or recipient can be corrected. */
function failure(error: NodemailerError, ports: ReceiverContext): DeliveryResult {
  const { message, response, responseCode = 0, command, code = '', originalCode = code } = error;
  if (response !== undefined) {
    const isFinal = command === 'DATA' && responseCode >= 500;
    return { kind: isFinal ? 'rejected' : 'retry', reason: oneLine(ports.redact(response)) };
  }
  const reason = notTls.test(originalCode)
    ? 'the server does not begin with TLS on this port; set tls: starttls'
    : connectionReason(originalCode, oneLine(ports.redact(message)));
  return { kind: 'retry', reason };
}
